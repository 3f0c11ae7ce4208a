package docs_test

import (
	"testing"

	"github.com/mqedge/mqedge/internal/test/testselect"
)

func TestMain(m *testing.M) { testselect.Of(m, "TestEveryCommandOfTheDocsRuns").Run() }
