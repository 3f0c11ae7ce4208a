// Package hostaddr lists the IP addresses of this host, and decides whether a given address belongs to this host.
//
// Listing needs system calls, so [IsOwn] takes a list that its caller can reuse. The lists contain neither IPv6 zones nor IPv4-mapped
// addresses.
package hostaddr

import (
	"net"
	"net/netip"
	"slices"
)

// All returns the addresses of all network interfaces, or nil if they cannot be read.
func All() []netip.Addr {
	all, _ := net.InterfaceAddrs()
	return ipsOf(all)
}

// Networks is like [All], but returns each address with the length of its network's prefix.
func Networks() []netip.Prefix {
	all, _ := net.InterfaceAddrs()
	return prefixesOf(all)
}

// Up is like [All], but leaves out every address of an interface that is down. kube-proxy keeps the addresses of all Services on such an
// interface, although they lead to other hosts.
func Up() ([]netip.Addr, error) {
	all, err := net.InterfaceAddrs()
	if err != nil {
		return nil, err
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	var down []netip.Addr
	for _, i := range interfaces {
		if i.Flags&net.FlagUp == 0 {
			down = append(down, OfInterface(i)...)
		}
	}
	return slices.DeleteFunc(ipsOf(all), func(ip netip.Addr) bool { return slices.Contains(down, ip) }), nil
}

// OfInterface returns the addresses of one interface, or nil if they cannot be read, as when it has just been removed.
func OfInterface(i net.Interface) []netip.Addr {
	addresses, _ := i.Addrs()
	return ipsOf(addresses)
}

// IsOwn reports whether ip is a loopback address or is in own, a list from this package. All loopback addresses count, although an
// interface usually lists only 127.0.0.1 and ::1. The comparison is exact, so a wildcard or an address with a zone is not in the list.
func IsOwn(ip netip.Addr, own []netip.Addr) bool { return ip.IsLoopback() || slices.Contains(own, ip) }

func ipsOf(addresses []net.Addr) (ips []netip.Addr) {
	for _, prefix := range prefixesOf(addresses) {
		ips = append(ips, prefix.Addr().Unmap())
	}
	return ips
}

func prefixesOf(addresses []net.Addr) (prefixes []netip.Prefix) {
	for _, a := range addresses {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			prefixes = append(prefixes, prefix)
		}
	}
	return prefixes
}
