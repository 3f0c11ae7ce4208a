//go:build !linux

package heldport

import (
	"net"
	"net/netip"
)

// Hold only finds a free port, or checks that the port of addr is free. It cannot reserve the port, because only Linux lets a server
// listen on a port that another socket holds.
func Hold(addr netip.AddrPort) (Port, error) {
	l, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(addr))
	if err != nil {
		return Port{}, err
	}
	port := l.Addr().(*net.TCPAddr).AddrPort().Port()
	return Port{netip.AddrPortFrom(addr.Addr(), port), func() {}}, l.Close()
}
