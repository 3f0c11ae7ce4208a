package exhook_test

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/mqedge/mqedge/internal/test/testrace"
	"github.com/mqedge/mqedge/internal/test/testselect"
)

func TestMain(m *testing.M) {
	testrace.UseOneProcessor()
	goleak.VerifyTestMain(testselect.Of(m, "TestUnderLoad"))
}
