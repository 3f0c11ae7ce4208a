package doctor

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/configs"
)

func TestAMissingStateDirectoryIsFound(t *testing.T) {
	look := func(dir string) []Finding {
		t.Setenv("STATE_DIRECTORY", dir)
		config := &configs.Config{}
		return findings("state file", config, Read(t.Context(), Options{Config: config, Root: t.TempDir(), Offline: true}))
	}
	if found := look(t.TempDir()); len(found) > 0 {
		t.Errorf("a writable directory: %+v", found)
	}
	missing := filepath.Join(t.TempDir(), "missing")
	if found := look(missing); len(found) != 1 || found[0].Severity != Error || !strings.Contains(found[0].What, missing) {
		t.Errorf("a missing directory: %+v", found)
	}
}
