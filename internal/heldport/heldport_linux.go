package heldport

import (
	"fmt"
	"net/netip"
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

// Hold holds the port of addr, or a free one if that is 0. It fails if the port is in use or already held.
//
// It binds a socket that never listens. A server that asks for the port by its number gets it with SO_REUSEADDR, which servers set.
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
	release := sync.OnceFunc(func() { _ = unix.Close(fd) }) // Nothing was written.
	if port, err = bindAlone(fd, address); err != nil {
		release()
		return Port{}, fmt.Errorf("hold %v: %w", addr, err)
	}
	return Port{netip.AddrPortFrom(ip, uint16(port)), release}, nil
}

// bindAlone sets SO_REUSEADDR only after the bind, so that two holders cannot have the same port.
func bindAlone(fd int, address unix.Sockaddr) (port int, err error) {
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

// Close also shuts the socket down, which ends the listening for all copies of it. It does that last and through a copy of its own, so
// that Accept returns net.ErrClosed.
func (l listener) Close() error {
	copied, err := l.File()
	if err != nil { // The listener is closed already, or the process has no file descriptor left.
		return l.TCPListener.Close()
	}
	defer copied.Close()
	err = l.TCPListener.Close()
	_ = unix.Shutdown(int(copied.Fd()), unix.SHUT_RD) // It fails only if a concurrent Close was first.
	return err
}
