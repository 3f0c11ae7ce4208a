//go:build unix

package upgrade

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// closeOnExec prevents that child processes inherit a file.
func closeOnExec(fd int) { syscall.CloseOnExec(fd) }

// Duplicate returns another descriptor of a socket. With a file from the File methods of package net, os/exec would switch to blocking
// mode. All descriptors of a socket share that mode, so this process's Accept would block its thread forever.
func Duplicate(c syscall.Conn) (*os.File, error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return nil, err
	}
	var fd int
	var failed error
	if err := raw.Control(func(own uintptr) { fd, failed = unix.FcntlInt(own, unix.F_DUPFD_CLOEXEC, 0) }); err != nil {
		return nil, err
	}
	if failed != nil {
		return nil, os.NewSyscallError("fcntl", failed)
	}
	return os.NewFile(uintptr(fd), "socket"), nil
}
