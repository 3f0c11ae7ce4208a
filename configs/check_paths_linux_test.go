package configs

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
)

// giveUpRoot makes access(2) judge the process as it would judge an ordinary user, until the test ends. Only the real user id changes. The
// test must not be parallel.
func giveUpRoot(t *testing.T) {
	if os.Getuid() != 0 {
		return
	}
	const nobody = 65534
	must.Succeed(t, unix.Setresuid(nobody, 0, 0))
	t.Cleanup(func() { must.Succeed(t, unix.Setresuid(0, 0, 0)) })
}

func TestAPathWithoutWritePermissionIsAWarning(t *testing.T) {
	dir := t.TempDir()
	fixtures(t, dir)
	must.Succeed(t, os.Chmod(filepath.Dir(dir), 0o755))
	must.Succeed(t, os.Chmod(dir, 0o777))
	must.Succeed(t, os.Mkdir(filepath.Join(dir, "closed"), 0o555))
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "read-only"), []byte(secretLine(32)), 0o444))
	giveUpRoot(t)
	for key := range writtenPaths {
		wantPathWarning(t, dir, key, "closed/new", "permission denied")
	}
	wantPathWarning(t, dir, "access_log.path", "read-only", "permission denied")
	wantPathWarning(t, dir, "access_log.path", "read-only", "repeat that as mqedge's user")
	wantPathWarning(t, dir, "gossip.state_file", "read-only", "")
	wantPathWarning(t, dir, "tls.ticket_keys_file", "read-only", "")
	if closed := filepath.Join(dir, "closed"); !isLeftToSystemd(closed+"/log", []string{closed}) {
		t.Error("a unit's directory that belongs to another user is not left to systemd")
	}
}
