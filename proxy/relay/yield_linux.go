package relay

import (
	"os"

	"golang.org/x/sys/unix"
)

// yieldToNetpoller blocks until Go's netpoller has run. Event loops wait in the netpoller, so a busy goroutine calls this to let them wake.
//
// It signals an eventfd, and then waits for the netpoller to report that event. runtime.Gosched is not enough, because the scheduler polls
// the network only when nothing is runnable. If no file descriptor is free, yieldToNetpoller returns at once.
func yieldToNetpoller() {
	fd, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		return
	}
	file := os.NewFile(uintptr(fd), "eventfd")
	defer file.Close()
	raw, err := file.SyscallConn()
	if err != nil {
		return
	}
	signalled := false
	raw.Read(func(uintptr) (done bool) { // Read discards earlier readiness, so signal from within its callback.
		if signalled {
			return true
		}
		signalled = true
		rawWriteEventfd(fd)
		return false
	})
}
