package relay

import (
	"os"

	"golang.org/x/sys/unix"
)

// yieldToNetpoller returns after Go has polled the network, and so has found the quiet loops that have events. runtime.Gosched would not
// do, because the scheduler polls only when nothing is runnable. Without a free descriptor, it returns at once.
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
	raw.Read(func(uintptr) (done bool) { // Read forgets earlier events, so the event must come from here.
		if signalled {
			return true
		}
		signalled = true
		rawSignal(fd)
		return false
	})
}
