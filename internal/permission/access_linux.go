package permission

import (
	"errors"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"
)

// lacks reports whether the kernel denies the account a right to the file itself. It calls access(2) on a thread with the account's ids,
// through /proc/self/fd so that the parent directories do not count. It returns false if it cannot find out.
func (a Account) lacks(path string, right Right) bool {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	denied := make(chan bool)
	go func() {
		runtime.LockOSThread() // Never unlocked, so the thread with the changed ids ends with this goroutine.
		if a.applyToThread() != nil {
			denied <- false
			return
		}
		err := unix.Access("/proc/self/fd/"+strconv.Itoa(fd), uint32(right))
		denied <- errors.Is(err, unix.EACCES)
	}()
	return <-denied
}

// applyToThread gives only this thread the account's groups and real ids, which access(2) checks. unix.Setresuid would change all threads.
func (a Account) applyToThread() error {
	const unchanged = ^uintptr(0)
	if err := unix.Setgroups(a.Groups); err != nil {
		return err
	}
	if _, _, errno := unix.RawSyscall(unix.SYS_SETRESGID, uintptr(a.GID), unchanged, unchanged); errno != 0 {
		return errno
	}
	if _, _, errno := unix.RawSyscall(unix.SYS_SETRESUID, uintptr(a.UID), unchanged, unchanged); errno != 0 {
		return errno
	}
	return nil
}
