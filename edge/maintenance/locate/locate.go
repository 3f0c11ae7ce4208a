// Package locate finds out which addresses lead from this host to the same listening socket. For example, on the host 10.0.0.1, the
// addresses 127.0.0.1:1883, localhost:1883 and 10.0.0.1:1883 all reach the same broker if that broker listens on all addresses.
//
// Package intent needs this knowledge, so that the drain of a node also covers an endpoint that reaches the node under a different address.
// [Host.Map] returns a snapshot, and [Map.Socket] tells whether two addresses are the same socket in that snapshot.
//
// The package sends no packets and no DNS queries. It uses only the last known IP addresses of host names, the addresses of this host, and
// on Linux the host's listening sockets.
package locate

import (
	"hash/crc32"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/hostaddr"
)

// hostLifetime is how long the addresses and sockets of this host are used before they are read again.
const hostLifetime = time.Second

// Map says where addresses lead at one moment. It is immutable. The zero value knows only what the addresses themselves say.
type Map struct {
	Names     map[string][]netip.Addr // The addresses of host names, in the order in which they are dialled.
	Own       []netip.Addr            // The addresses of this host.
	Listening map[uint16][]netip.Addr // The addresses to which its listening sockets are bound, by port.
}

// Socket returns a text that is equal for the addresses that are known to reach the same socket. A name with several addresses of its preferred
// family may stand for several servers, so it equals only itself.
func (m Map) Socket(address string) string {
	host, port := split(address)
	ips := m.resolve(host)
	if len(ips) == 0 {
		return address
	}
	socket := m.socketAt(ips[0], port)
	for _, ip := range ips[1:] {
		if ip.Is4() == ips[0].Is4() && m.socketAt(ip, port) != socket {
			return address
		}
	}
	return socket.String()
}

// SameHost reports whether two addresses may lead to the same machine.
func (m Map) SameHost(a, b string) bool {
	hostA, _ := split(a)
	hostB, _ := split(b)
	ipsA, ipsB := m.resolve(hostA), m.resolve(hostB)
	bothAreHere := slices.ContainsFunc(ipsA, m.isOwn) && slices.ContainsFunc(ipsB, m.isOwn)
	shareAnIP := slices.ContainsFunc(ipsA, func(ip netip.Addr) bool { return slices.Contains(ipsB, ip) })
	return hostA == hostB || bothAreHere || shareAnIP
}

// IsLoopback reports whether an address leads to a loopback address, and so means another socket on every host.
func (m Map) IsLoopback(address string) bool {
	host, _ := split(address)
	return slices.ContainsFunc(m.resolve(host), netip.Addr.IsLoopback)
}

// Machine returns a checksum of this host's addresses, which tells it from other hosts. It is 0 if none is known.
func (m Map) Machine() (sum uint32) {
	for _, ip := range m.Own {
		if ip.IsGlobalUnicast() { // Link-local addresses come and go with containers.
			sum += crc32.ChecksumIEEE(ip.AsSlice())
		}
	}
	return sum
}

// HostName returns the host of an address, or "" if that is an IP address.
func HostName(address string) string {
	host, _ := split(address)
	if _, err := netip.ParseAddr(host); err == nil {
		return ""
	}
	return host
}

// SamePort reports whether two addresses have the same port.
func SamePort(a, b string) bool {
	_, portA := split(a)
	_, portB := split(b)
	return portA == portB
}

// socketAt returns the address to which the socket behind an address is bound. The wildcards of both families count as one.
func (m Map) socketAt(ip netip.Addr, port uint16) netip.AddrPort {
	bound := m.Listening[port]
	hasWildcard := slices.ContainsFunc(bound, netip.Addr.IsUnspecified)
	if hasWildcard && m.isOwn(ip) && !slices.Contains(bound, ip) {
		ip = netip.IPv4Unspecified()
	}
	return netip.AddrPortFrom(ip, port)
}

func (m Map) isOwn(ip netip.Addr) bool { return hostaddr.IsOwn(ip, m.Own) }

func (m Map) resolve(host string) []netip.Addr {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip.Unmap()}
	}
	return m.Names[host]
}

// split takes an invalid address as a host name without a port.
func split(address string) (host string, port uint16) {
	host, digits, _ := net.SplitHostPort(address)
	number, err := strconv.ParseUint(digits, 10, 16)
	if err != nil {
		return address, 0
	}
	return host, uint16(number)
}

// Host reads the addresses and sockets of this host. It is safe for concurrent use, and its zero value is ready.
type Host struct {
	mu        sync.Mutex
	read      time.Time
	own       []netip.Addr
	listening map[uint16][]netip.Addr
}

// Map returns the present map. A port on which nothing listens keeps its last sockets, so that a drain holds while its node restarts.
func (h *Host) Map(names map[string][]netip.Addr, now time.Time) Map {
	h.mu.Lock()
	defer h.mu.Unlock()
	if now.Sub(h.read) >= hostLifetime {
		h.read = now
		if own, err := hostaddr.Up(); err == nil {
			h.own = own
		}
		listening := make(map[uint16][]netip.Addr) // Copy, because Maps that were returned still use h.listening.
		maps.Copy(listening, h.listening)
		maps.Copy(listening, listeningSockets())
		h.listening = listening
	}
	return Map{Names: names, Own: h.own, Listening: h.listening}
}
