// Package heldport lets a server of the demo, the benchmark or a test stop, and start again on the same TCP port.
//
// Without this package, such a restart can fail for two reasons. First, the kernel may give a closed port to any other socket at once;
// [Hold] prevents that. Second, a child process has a copy of every socket between its fork and its exec, so a closed listener may keep
// listening for a moment; [Listen] prevents that. Both functions have this effect only on Linux.
package heldport

import (
	"net"
	"net/netip"
)

// Port is a port that the kernel does not choose for any other socket. Connections to it are refused, unless a server listens there.
type Port struct {
	Addr    netip.AddrPort
	Release func() // It may be called more than once.
}

// Listen listens on a TCP address. When Close returns, the address refuses connections, and another server can listen on it. The socket
// must not be passed to another process, because Close shuts it down there too.
func Listen(addr string) (net.Listener, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	return listener{l.(*net.TCPListener)}, nil
}

type listener struct{ *net.TCPListener }
