// Package socketuser asks the kernel which user has opened the other end of a TCP connection within this host. Only Linux can tell.
package socketuser

import (
	"errors"
	"net"
)

var (
	// ErrNotLocal means that no process in this network namespace has the other end: the peer is on another host or in a container with its
	// own network, or it has closed its socket.
	ErrNotLocal = errors.New("the peer is not a process of this host")
	// ErrUnmapped means that this process runs in a user namespace which may not contain the peer's user.
	ErrUnmapped = errors.New("the peer's user may be outside mqedge's user namespace")
)

// Supported reports whether [OfPeer] works here. It does not on macOS, in gVisor, or where netlink sockets are forbidden.
func Supported() bool {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return false
	}
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		return false
	}
	defer client.Close()
	server, err := l.Accept()
	if err != nil {
		return false
	}
	defer server.Close()
	_, err = OfPeer(server.(*net.TCPConn))
	return err == nil
}
