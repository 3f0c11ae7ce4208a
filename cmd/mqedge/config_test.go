package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestTheLocalConfigurationComesBeforeTheSystemOne(t *testing.T) {
	dir := t.TempDir()
	file, link, missing := filepath.Join(dir, "file"), filepath.Join(dir, "link"), filepath.Join(dir, "missing")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(missing, link); err != nil {
		t.Fatal(err)
	}
	inaccessible := filepath.Join(file, "below") // unlike a missing permission, this fails for root too
	for _, c := range []struct{ name, local, system, want string }{
		{"both exist", file, link, file},
		{"only the system file exists", missing, file, file},
		{"neither exists", missing, missing, ""},
		{"a broken link is reported, not skipped", link, file, link},
		{"an inaccessible working directory is skipped", inaccessible, file, file},
		{"an inaccessible system directory is reported", missing, inaccessible, inaccessible},
	} {
		if got := firstConfig(c.local, c.system); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
