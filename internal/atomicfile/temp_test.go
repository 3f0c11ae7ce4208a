package atomicfile

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

func TestRemoveLeftoversRemovesTheFileOfACrashButNotOfAWriteInProgress(t *testing.T) {
	dir := t.TempDir()
	must.Succeed(t, must.Value(createTemp(dir))(t).Close())
	path := filepath.Join(dir, "state")
	must.Succeed(t, publish(path, []byte("content"), func(temp, path string) error {
		RemoveLeftovers(dir)
		return os.Rename(temp, path)
	}))
	wantOnly(t, path, "content")
}

func TestRemoveLeftoversKeepsAFileThatIsOnlyOpenOrOnlyLocked(t *testing.T) {
	testneed.Linux(t, "file leases")
	dir := t.TempDir()
	notLockedYet := must.Value(os.CreateTemp(dir, tempPrefix))(t)
	defer notLockedYet.Close()
	// The writer of another host shows only in its lock.
	ofOtherHost := must.Value(os.OpenFile(filepath.Join(dir, tempPrefix+"1"), os.O_CREATE|os.O_RDONLY, 0o600))(t)
	defer ofOtherHost.Close()
	must.Succeed(t, lock(ofOtherHost, syscall.LOCK_EX))
	RemoveLeftovers(dir)
	must.Value(os.Stat(notLockedYet.Name()))(t)
	must.Value(os.Stat(ofOtherHost.Name()))(t)
}

func TestRemoveLeftoversKeepsTheFilesOfUsers(t *testing.T) {
	dir := t.TempDir()
	files := map[string]os.FileMode{".mqedge-notes": 0o600, ".mqedge-1.yaml": 0o600, ".mqedge-": 0o600, "123": 0o600, ".mqedge-2026": 0o644}
	for name, mode := range files {
		must.Succeed(t, os.WriteFile(filepath.Join(dir, name), nil, mode))
		must.Succeed(t, os.Chmod(filepath.Join(dir, name), mode))
	}
	must.Succeed(t, os.Mkdir(filepath.Join(dir, ".mqedge-2"), 0o700))
	must.Succeed(t, os.Symlink("123", filepath.Join(dir, ".mqedge-3")))
	RemoveLeftovers(dir)
	if left := must.Value(os.ReadDir(dir))(t); len(left) != len(files)+2 {
		t.Errorf("only %v are left", left)
	}
}
