package freebind

import (
	"os"
	"syscall"
)

// Set lets a socket bind an address that the host does not have. It needs no privilege, and IP_FREEBIND also applies to IPv6 sockets.
func Set(fd int) error {
	return os.NewSyscallError("setsockopt IP_FREEBIND", syscall.SetsockoptInt(fd, syscall.IPPROTO_IP, syscall.IP_FREEBIND, 1))
}
