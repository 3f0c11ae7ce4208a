package statedir

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	maxOwnerSize = 1 << 20
	// lockTimeout bounds the wait for a directory's lock, which any user who can read the directory may hold.
	lockTimeout  = 2 * time.Second
	lockInterval = 5 * time.Millisecond
)

// entry is an owner file that has been read.
type entry struct {
	owner
	prefix  string // The file's path without ownerSuffix.
	written time.Time
	running bool // A process holds the lock.
}

// lockDirectory keeps other processes from choosing a name in dir. They would mistake the brief lock of isLocked for a running process.
// A start goes on without the lock if it cannot be had, as on some network disks.
func lockDirectory(dir string) (unlock func()) {
	f, err := os.Open(dir)
	if err != nil {
		return func() {}
	}
	for began := time.Now(); isLocked(f) && time.Since(began) < lockTimeout; {
		time.Sleep(lockInterval)
	}
	return func() { f.Close() }
}

// isLocked reports whether a different process has a lock on f. Otherwise the caller gets an exclusive lock, until it closes f.
func isLocked(f *os.File) bool {
	return errors.Is(unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB), unix.EWOULDBLOCK)
}

// hold shows others that this process runs, until f is closed. Without locks, processes are still told apart by their addresses.
func hold(f *os.File) { _ = unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB) }

// openOwnerFile does not follow a link, because the file is written in place. It is private, since any reader could lock it.
func openOwnerFile(prefix string, flags int) (*os.File, error) {
	return os.OpenFile(prefix+ownerSuffix, flags|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0o600)
}

// readEntries returns the valid owner files in dir. The caller has locked dir.
func readEntries(dir string) (all []entry) {
	files, _ := os.ReadDir(dir) // A directory that is missing, or that of another user, has nothing for this process.
	for _, file := range files {
		if name, found := strings.CutSuffix(file.Name(), ownerSuffix); found && file.Type().IsRegular() {
			if e, ok := readEntry(filepath.Join(dir, name)); ok {
				all = append(all, e)
			}
		}
	}
	return all
}

func readEntry(prefix string) (e entry, ok bool) {
	f, err := openOwnerFile(prefix, os.O_RDWR) // On NFS, only a writer can test the lock.
	if err != nil {
		f, err = openOwnerFile(prefix, os.O_RDONLY)
	}
	if err != nil {
		return e, false
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || json.NewDecoder(io.LimitReader(f, maxOwnerSize)).Decode(&e.owner) != nil {
		return e, false
	}
	e.prefix, e.written, e.running = prefix, info.ModTime(), isLocked(f)
	return e, e.ID != ""
}

// writeOwner writes in place, because a new file would not have the lock. readEntry ignores what remains of a longer content.
func writeOwner(f *os.File, o owner) error {
	data, err := json.MarshalIndent(o, "", "  ")
	if err != nil {
		return err
	}
	n, err := f.WriteAt(append(data, '\n'), 0)
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(int64(n)), f.Sync())
}
