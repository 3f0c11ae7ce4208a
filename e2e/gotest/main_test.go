package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testlog"
)

// outputOf runs a shell script in place of go test, with TMPDIR set to a directory.
func outputOf(t *testing.T, script, temporary string, wantCode int) string {
	t.Helper()
	bin := t.TempDir()
	must.Succeed(t, os.WriteFile(filepath.Join(bin, "go"), []byte("#!/bin/sh\n"+script), 0o755))
	t.Setenv("PATH", bin)
	t.Setenv("TMPDIR", temporary)
	var out testlog.Buffer
	if code := runAndKeep(&out, nil); code != wantCode {
		t.Errorf("the exit code is %d, want %d", code, wantCode)
	}
	return out.String()
}

func TestAFailedRunEndsWithTheFileThatHasItsWholeOutput(t *testing.T) {
	out := outputOf(t, "echo a result; echo an error >&2; exit 2", t.TempDir(), 2)
	_, file, _ := strings.Cut(out, "The whole output is in ")
	kept := string(must.Value(os.ReadFile(strings.TrimSpace(file)))(t))
	for _, want := range []string{"a result", "an error", "FAILED"} {
		if !strings.Contains(kept, want) {
			t.Errorf("the file lacks %q:\n%s", want, kept)
		}
	}
}

func TestARunThatPassesLeavesNoFile(t *testing.T) {
	temporary := t.TempDir()
	outputOf(t, "echo a result", temporary, 0)
	if left := must.Value(os.ReadDir(temporary))(t); len(left) > 0 {
		t.Errorf("these files are left: %v", left)
	}
}

func TestAFailedRunSaysWhenItsOutputCannotBeKept(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing")
	if out := outputOf(t, "exit 1", missing, 1); !strings.Contains(out, "could not be kept: open "+missing) {
		t.Errorf("the output does not name the directory:\n%s", out)
	}
}
