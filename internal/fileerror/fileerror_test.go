package fileerror

import (
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestOnlyTheErrorOfTheSystemRemains(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing")
	for err, want := range map[error]error{
		os.Remove(missing):                 syscall.ENOENT,
		os.Rename(missing, missing+".new"): syscall.ENOENT,
		io.EOF:                             io.EOF,
	} {
		if got := Cause(err); got != want {
			t.Errorf("%v: got %v, want %v", err, got, want)
		}
	}
}
