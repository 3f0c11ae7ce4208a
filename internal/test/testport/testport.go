// Package testport reserves ports for tests, so that no other process can take them.
//
// The kernel may give a closed port to any process at once, and the tests of several packages run at the same time. So a test that
// expects a closed port to refuse connections, or that listens on it later, has to reserve the port.
//
// A server in the test's own process must use [Listen] or [ListenAt]. A listener from net.Listen can stay open after Close: if another test
// starts a program at that moment, the child process holds a copy of the socket until its exec.
package testport

import (
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/heldport"
	"github.com/mqedge/mqedge/internal/test/must"
)

const (
	// firstEphemeral is the lowest port that Linux chooses for a socket by default.
	firstEphemeral = 32768
	// firstWithUDP is the lowest port of ReserveWithUDP. Tests with a fixed port use a lower one.
	firstWithUDP = 23000
)

// reservations is the set of the netip.AddrPorts that this process has currently reserved.
var reservations sync.Map

// Reserve returns a TCP address on 127.0.0.1 that stays reserved until the end of the test. Connections to it are refused, unless the test
// or a program that it starts listens there.
func Reserve(t testing.TB) string {
	t.Helper()
	return ReserveAt(t, "127.0.0.1").String()
}

// ReserveAt is Reserve for another IP address. With "::", the port is reserved on all addresses of IPv4 and IPv6.
func ReserveAt(t testing.TB, ip string) netip.AddrPort {
	t.Helper()
	anyPort := netip.AddrPortFrom(must.Value(netip.ParseAddr(ip))(t), 0)
	for {
		if addr := must.Value(hold(t, anyPort))(t); !suggestsProtocol(addr.Port()) {
			return addr
		}
	}
}

// ReserveWithUDP is Reserve for a server that uses its port for both TCP and UDP. Only the TCP port can be reserved, which keeps other
// tests away. The port is below the ephemeral range, so that the kernel does not give the UDP port to another socket either.
func ReserveWithUDP(t testing.TB) string {
	t.Helper()
	var err error
	for _, offset := range rand.Perm(firstEphemeral - firstWithUDP) {
		addr := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(firstWithUDP+offset))
		if _, err = hold(t, addr); err != nil {
			continue
		}
		if err = tryUDP(addr); err == nil {
			return addr.String()
		}
	}
	t.Fatalf("no port is free for both TCP and UDP: %v", err)
	return ""
}

// Reserved returns a TCP address that is safe to listen on, replacing port 0 by a reserved port. It fails the test for an ephemeral port
// that no test has reserved, because another socket could have taken that port.
func Reserved(t testing.TB, address string) string {
	t.Helper()
	addr := must.Value(netip.ParseAddrPort(address))(t)
	if addr.Port() == 0 {
		return ReserveAt(t, addr.Addr().String()).String()
	}
	if addr.Port() >= firstEphemeral && !isReserved(addr.Port()) {
		t.Fatalf("the port of %s is not reserved: get it from package testport before its first use", address)
	}
	return address
}

// Listen listens on an address from Reserve, which stays reserved after the listener is closed. The end of the test closes the listener.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	return ListenAt(t, "127.0.0.1:0")
}

// ListenAt is Listen for an address that [Reserved] accepts, such as that of a listener from this package that has been closed.
func ListenAt(t testing.TB, address string) net.Listener {
	t.Helper()
	l := must.Value(heldport.Listen(Reserved(t, address)))(t)
	t.Cleanup(func() { _ = l.Close() }) // The test may have closed it.
	return l
}

// BlackHole returns an address at which attempts to connect get no answer, because its accept queue is full.
func BlackHole(t testing.TB) string { return Silent(t, Reserve(t)) }

// hold holds a port until the end of the test.
func hold(t testing.TB, addr netip.AddrPort) (netip.AddrPort, error) {
	p, err := heldport.Hold(addr)
	if err != nil {
		return netip.AddrPort{}, err
	}
	reservations.Store(p.Addr, true)
	t.Cleanup(func() {
		reservations.Delete(p.Addr)
		p.Release()
	})
	return p.Addr, nil
}

// isReserved ignores the IP address, because some tests need the same port on several addresses of their own.
func isReserved(port uint16) bool {
	for addr := range reservations.Range {
		if addr.(netip.AddrPort).Port() == port {
			return true
		}
	}
	return false
}

// suggestsProtocol reports whether a port ends like an EMQX port, as 41883 does. `mqedge import` would guess a protocol from such a port.
func suggestsProtocol(port uint16) bool {
	return slices.Contains([]uint16{1883, 8883, 8083, 8084}, port%10000)
}

// tryUDP binds a UDP port and frees it. No other test may fork meanwhile, because the child would keep the port until its exec.
func tryUDP(addr netip.AddrPort) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	c, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(addr))
	if err != nil {
		return err
	}
	return c.Close()
}
