package relay

import (
	"os"

	"golang.org/x/sys/unix"
)

// yieldToNetpoller blocks until Go's netpoller has run, which wakes the event loops that wait there and have events. runtime.Gosched would
// not do, because the scheduler polls the network only when nothing is runnable. So this function waits for an eventfd that it signals
// itself. Without a free descriptor, it returns at once.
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
		rawSignal(fd)
		return false
	})
}
