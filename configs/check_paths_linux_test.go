package configs

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
)

// giveUpRoot makes access(2) judge the calling test as it would judge an ordinary user. Only the real user id of the test's thread changes,
// and that thread ends with the test, because it stays locked.
func giveUpRoot(t *testing.T) {
	if os.Getuid() != 0 {
		return
	}
	const nobody = 65534
	runtime.LockOSThread()
	if _, _, errno := unix.RawSyscall(unix.SYS_SETRESUID, nobody, 0, 0); errno != 0 {
		t.Fatalf("setresuid: %v", errno)
	}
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
