package atomicfile

import (
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// tempPrefix begins the name of a temporary file. [os.CreateTemp] appends a random 32-bit number.
const tempPrefix = ".mqedge-"

// RemoveLeftovers removes the temporary files that crashed processes have left in dir. It keeps those that a process is still writing, and
// any file about which it cannot tell.
func RemoveLeftovers(dir string) {
	entries, _ := os.ReadDir(dir) // The next write reports a directory that cannot be used.
	for _, e := range entries {
		if looksLikeTemp(e) {
			removeIfAbandoned(filepath.Join(dir, e.Name()))
		}
	}
}

// createTemp creates a temporary file with mode 0600. It counts as in use until it is closed.
func createTemp(dir string) (*os.File, error) {
	f, err := os.CreateTemp(dir, tempPrefix)
	if err == nil {
		_ = lock(f, syscall.LOCK_EX) // On a file system without locks, removeIfAbandoned fails to lock the file too.
	}
	return f, err
}

// looksLikeTemp reports whether createTemp could have made the file. Group permissions do not count, because Kubernetes adds them to all
// files of a volume.
func looksLikeTemp(e fs.DirEntry) bool {
	number, hasPrefix := strings.CutPrefix(e.Name(), tempPrefix)
	if _, err := strconv.ParseUint(number, 10, 32); !hasPrefix || err != nil {
		return false
	}
	info, err := e.Info()
	const otherUsers = 0o007
	return err == nil && info.Mode().IsRegular() && info.Mode().Perm()&otherUsers == 0
}

// removeIfAbandoned needs two tests. The lock shows a writer on any host that shares the directory. isOpenForWriting shows a writer on this
// host that has not locked its file yet. It also shows a process of commit 021041bf, which takes no lock, and whose write would otherwise
// fail during an upgrade.
func removeIfAbandoned(path string) {
	f, err := os.Open(path)
	if err != nil {
		return
	}
	defer f.Close()
	if !isOpenForWriting(f) && lock(f, syscall.LOCK_SH) == nil {
		_ = os.Remove(path)
	}
}

// lock takes a lock without waiting. The kernel releases it when the file is closed or the process dies.
func lock(f *os.File, kind int) error { return syscall.Flock(int(f.Fd()), kind|syscall.LOCK_NB) }
