package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestARepeatedImportReplacesTheOperatorsFileIfItHasAResult(t *testing.T) {
	for _, test := range []struct{ name, earlierOutput, importDoes, want string }{
		{"first repetition", "mqedge.yaml", "printf new", "new"},
		{"second repetition", "mqedge.yaml.importing", "printf new", "new"},
		{"a listener is left out", "mqedge.yaml", "printf new; exit 1", "new"},
		{"the password file is missing", "mqedge.yaml", "exit 2", "old"},
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, "mqedge.yaml")
		must.Succeed(t, os.WriteFile(file, []byte("old"), 0o600))
		shell := exec.Command("sh", "-c", "("+test.importDoes+") "+replaceIfWritten(test.earlierOutput))
		shell.Dir = dir
		err := shell.Run()
		if got := string(must.Value(os.ReadFile(file))(t)); got != test.want {
			t.Errorf("%s: the file contains %q, want %q; the shell ended with: %v", test.name, got, test.want, err)
		}
	}
}
