package testneed

import (
	"fmt"
	"testing"

	"golang.org/x/sys/unix"
)

// SocketFilters ends a test unless it may attach a packet filter to a TCP socket. Some kernels permit that only with CAP_NET_ADMIN.
func SocketFilters(t testing.TB) {
	t.Helper()
	Feature(t, "socket-filters", func() error {
		fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			return err
		}
		defer unix.Close(fd)
		dropAll := unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}
		err = unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: 1, Filter: &dropAll})
		if err != nil {
			return fmt.Errorf("cannot attach a filter to a TCP socket, which needs root on this kernel: %w", err)
		}
		return nil
	})
}
