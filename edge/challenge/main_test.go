package challenge_test

import (
	"testing"

	"github.com/mqedge/mqedge/internal/test/testrace"
)

func TestMain(m *testing.M) {
	testrace.UseOneProcessor()
	m.Run()
}
