//go:build !linux

package testport

import (
	"net"
	"net/netip"
	"testing"
)

// hold only finds a free port. Other systems do not let a server listen on a port that another socket holds.
func hold(_ testing.TB, ip netip.Addr) (port uint16, err error) {
	l, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(netip.AddrPortFrom(ip, 0)))
	if err != nil {
		return 0, err
	}
	return l.Addr().(*net.TCPAddr).AddrPort().Port(), l.Close()
}
