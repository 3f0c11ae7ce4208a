package problems

import (
	"testing"

	"github.com/mqedge/mqedge/internal/test/testselect"
)

func TestMain(m *testing.M) { testselect.Of(m).Run() }
