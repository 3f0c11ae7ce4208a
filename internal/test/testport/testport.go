// Package testport gives tests TCP ports that no other process gets.
//
// The kernel may give a closed port to any process at once, and the tests of several packages run at the same time. So a test that
// expects a closed port to refuse connections, or that listens on it later, has to reserve the port.
package testport

import (
	"net"
	"net/netip"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// Reserve returns an address on 127.0.0.1 that stays reserved until the end of the test. Connections to it are refused, unless the test
// or a program that it starts listens there.
func Reserve(t testing.TB) string {
	t.Helper()
	return ReserveAt(t, "127.0.0.1").String()
}

// ReserveAt is Reserve for another IP address. With "::", the port is reserved on all addresses of IPv4 and IPv6.
func ReserveAt(t testing.TB, ip string) netip.AddrPort {
	t.Helper()
	addr := must.Value(netip.ParseAddr(ip))(t)
	port, err := hold(t, addr)
	for err == nil && suggestsProtocol(port) {
		port, err = hold(t, addr)
	}
	if err != nil {
		t.Fatalf("reserve a port of %s: %v", ip, err)
	}
	return netip.AddrPortFrom(addr, port)
}

// suggestsProtocol reports whether a port ends like one of EMQX's. The importers would then guess a protocol from it.
func suggestsProtocol(port uint16) bool {
	return slices.Contains([]uint16{1883, 8883, 8083, 8084}, port%10000)
}

// Listen listens on an address from Reserve, which stays reserved after the listener is closed. The end of the test closes the listener.
func Listen(t testing.TB) *net.TCPListener {
	t.Helper()
	l := must.Value(net.ListenTCP("tcp", net.TCPAddrFromAddrPort(ReserveAt(t, "127.0.0.1"))))(t)
	t.Cleanup(func() { _ = l.Close() }) // the test may have closed it
	return l
}

// BlackHole returns an address at which attempts to connect get no answer, because its accept queue is full.
func BlackHole(t testing.TB) string { return Silent(t, Reserve(t)) }
