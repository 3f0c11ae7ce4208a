package exhook_test

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/mqedge/mqedge/internal/test/testselect"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(testselect.Of(m, "TestUnderLoad"))
}
