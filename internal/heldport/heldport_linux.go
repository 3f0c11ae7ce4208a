package heldport

import (
	"fmt"
	"net/netip"
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

// Hold reserves the port of addr, or a free port if that is 0. It fails if the port is in use or already held.
//
// It binds a socket that never listens. A server can still bind the port by its number, because servers set SO_REUSEADDR.
func Hold(addr netip.AddrPort) (Port, error) {
	ip, port := addr.Addr(), int(addr.Port())
	family, address := unix.AF_INET6, unix.Sockaddr(&unix.SockaddrInet6{Addr: ip.As16(), Port: port})
	if ip.Is4() {
		family, address = unix.AF_INET, &unix.SockaddrInet4{Addr: ip.As4(), Port: port}
	}
	fd, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return Port{}, os.NewSyscallError("socket", err)
	}
	release := sync.OnceFunc(func() { _ = unix.Close(fd) })
	if port, err = bindExclusively(fd, address); err != nil {
		release()
		return Port{}, fmt.Errorf("hold %v: %w", addr, err)
	}
	return Port{netip.AddrPortFrom(ip, uint16(port)), release}, nil
}

// bindExclusively sets SO_REUSEADDR only after the bind, so that two holders cannot have the same port.
func bindExclusively(fd int, address unix.Sockaddr) (port int, err error) {
	if err := unix.Bind(fd, address); err != nil {
		return 0, err
	}
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1); err != nil {
		return 0, err
	}
	switch bound, err := unix.Getsockname(fd); bound := bound.(type) {
	case *unix.SockaddrInet4:
		return bound.Port, nil
	case *unix.SockaddrInet6:
		return bound.Port, nil
	default:
		return 0, err
	}
}

// Close stops listening even if a forked child still has a copy of the socket. That takes shutdown(2). The listener is closed first, so
// that a blocked Accept returns net.ErrClosed, and shutdown therefore needs a duplicate descriptor.
func (l listener) Close() error {
	duplicate, err := l.File()
	if err != nil { // The listener is closed already, or the process has no file descriptor left.
		return l.TCPListener.Close()
	}
	defer duplicate.Close()
	err = l.TCPListener.Close()
	_ = unix.Shutdown(int(duplicate.Fd()), unix.SHUT_RD) // It fails only if a concurrent Close was first.
	return err
}
