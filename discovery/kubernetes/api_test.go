package kubernetes

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestAServiceAccountFileAboveTheLimitIsRefused(t *testing.T) {
	c := cluster{accountDir: t.TempDir()}
	must.Succeed(t, os.WriteFile(filepath.Join(c.accountDir, "token"), make([]byte, maxAccountFile+1), 0o600))
	const want = "token: the file is larger than the limit of 1 MiB"
	if _, err := c.read("token"); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("error = %v, want %s", err, want)
	}
}
