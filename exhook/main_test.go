package exhook_test

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/mqedge/mqedge/internal/test/testrace"
)

func TestMain(m *testing.M) {
	testrace.UseOneProcessor()
	goleak.VerifyTestMain(m)
}
