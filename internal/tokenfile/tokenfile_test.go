package tokenfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestATokenFileAboveTheLimitIsRefused(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	must.Succeed(t, os.WriteFile(file, []byte(strings.Repeat("a", MaxSize+1)), 0o600))
	want := file + ": the file is larger than the limit of 64 KiB"
	if _, err := Read(file); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("error = %v, want %s", err, want)
	}
}
