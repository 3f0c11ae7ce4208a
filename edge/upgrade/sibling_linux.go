package upgrade

import (
	"errors"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// startSibling starts a command as a child of this process's parent, because systemd fully supervises only its own children. Only the
// parent learns the exit status, so cmd.Wait does not work. Call wait instead.
func startSibling(cmd *exec.Cmd) (wait func(), err error) {
	handle := -1
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_PARENT, PidFD: &handle}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return func() { awaitEnd(handle, cmd.Process.Pid) }, nil
}

// awaitEnd waits for the end of any process and closes its handle, a pidfd. Without one, as before Linux 5.3, it waits until the
// process id is free.
func awaitEnd(handle, pid int) {
	if handle < 0 {
		for unix.Kill(pid, 0) == nil {
			time.Sleep(100 * time.Millisecond)
		}
		return
	}
	for {
		_, err := unix.Poll([]unix.PollFd{{Fd: int32(handle), Events: unix.POLLIN}}, -1)
		if !errors.Is(err, unix.EINTR) {
			break
		}
	}
	unix.Close(handle)
}
