package convert

import (
	"cmp"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Bind is an address that the imported nginx or HAProxy listens on.
type Bind struct {
	Address string // host:port
	At      Place
	Only6   bool   // The address is [::] without IPv4.
	Else    string // Text to append to the note if the address is taken, or "".
}

// Claim reserves for a new listener the addresses of binds that no listener uses yet, and returns them. It omits an address that a
// wildcard among them covers. In mqedge, [::] also covers IPv4.
func (d *Draft) Claim(binds []Bind) []string {
	type claimed struct {
		Bind
		host, port string
	}
	requested := map[string]bool{}
	var claims []claimed
	for _, b := range binds {
		host, port, _ := net.SplitHostPort(b.Address)
		claims = append(claims, claimed{b, host, port})
		requested[b.Address] = true
	}
	// Wildcards come first, so that the addresses that they cover are the ones omitted.
	slices.SortStableFunc(claims, func(a, b claimed) int { return cmp.Compare(wildcardRank(b.host), wildcardRank(a.host)) })
	var reserved []string
	for _, b := range claims {
		if b.host == "0.0.0.0" && requested["[::]:"+b.port] {
			continue
		}
		takenAt, takenAddress := d.findReservedAddress(b.Address)
		switch {
		case takenAt == nil:
			if d.taken[b.port] == nil {
				d.taken[b.port] = map[string]placedAddress{}
			}
			d.taken[b.port][SameHost(b.host)] = placedAddress{b.Address, b.At}
			reserved = append(reserved, b.Address)
			if b.host == "::" && b.Only6 && !requested["0.0.0.0:"+b.port] {
				d.Note(b.At, "in mqedge, %s also accepts IPv4 clients: to prevent that, bind to the host's own IPv6 address", b.Address)
			}
		case slices.Contains(reserved, takenAddress):
			if takenAddress != b.Address {
				d.Detail(b.At, "%s is covered by %s in mqedge, so only the latter address is in bind", b.Address, takenAddress)
			}
		default:
			d.Stricter(b.At, "%s is left out, because it conflicts with %s at %v and mqedge allows only one listener per address%s",
				b.Address, takenAddress, takenAt, b.Else)
		}
	}
	for _, b := range binds {
		if _, covering := d.findReservedAddress(b.Address); slices.Contains(reserved, covering) {
			d.listenerAddressOf[placedAddress{b.Address, b.At}] = covering
		}
	}
	return reserved
}

// wildcardRank is greater for a host that covers more addresses, and 0 for a specific host.
func wildcardRank(host string) int {
	switch host {
	case "::":
		return 2
	case "0.0.0.0":
		return 1
	}
	return 0
}

// placedAddress is an address that a listener uses, and where that is written.
type placedAddress struct {
	address string
	at      Place
}

// findReservedAddress returns a reserved address that equals bind, covers it or is covered by it, and its place. The place is nil if there
// is none.
func (d *Draft) findReservedAddress(bind string) (*Place, string) {
	host, port, _ := net.SplitHostPort(bind)
	host = SameHost(host)
	claimsOnPort := d.taken[port]
	coveringHosts := []string{host, "::"}
	if !strings.Contains(host, ":") {
		coveringHosts = append(coveringHosts, "0.0.0.0")
	}
	for _, h := range coveringHosts {
		if c, found := claimsOnPort[h]; found {
			return &c.at, c.address
		}
	}
	if wildcardRank(host) == 0 {
		return nil, ""
	}
	for _, h := range slices.Sorted(maps.Keys(claimsOnPort)) { // bind is a wildcard, so look for a claimed host that it covers.
		if host == "::" || !strings.Contains(h, ":") {
			c := claimsOnPort[h]
			return &c.at, c.address
		}
	}
	return nil, ""
}

// SameHost returns the canonical form of a host, so that its different spellings compare equal.
func SameHost(host string) string {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap().String()
	}
	if host = strings.ToLower(host); host == "localhost" {
		return "127.0.0.1"
	}
	return host
}

// SameAddress normalises host:port like [SameHost].
func SameAddress(a string) string {
	host, port, _ := net.SplitHostPort(a)
	return net.JoinHostPort(SameHost(host), port)
}

// maxPorts limits a range of ports, since each becomes an address in the result.
const maxPorts = 256

// PortRange parses a port, or two separated by -, and returns the addresses of a host with these ports. The result is empty if text has
// another form, or there are more than 256 ports.
func PortRange(host, text string) []string {
	first, last, isRange := strings.Cut(text, "-")
	if !isRange {
		last = first
	}
	from, ok1 := Number(first)
	to, ok2 := Number(last)
	if !ok1 || !ok2 || from < 1 || to > 65535 || from > to || to-from >= maxPorts {
		return nil
	}
	var all []string
	for port := from; port <= to; port++ {
		all = append(all, net.JoinHostPort(host, strconv.Itoa(port)))
	}
	return all
}

// Ports returns the ports of addresses, as numbers.
func Ports(addresses []string) []int {
	var ports []int
	for _, a := range addresses {
		_, text, _ := net.SplitHostPort(a)
		port, _ := strconv.Atoi(text)
		ports = append(ports, port)
	}
	return ports
}

// Kinds groups the sockets that differ only in their address, and so become one listener. It keeps their order.
func Kinds[T any](sockets []T, alike func(a, b T) bool) (kinds [][]T) {
	for _, s := range sockets {
		if i := slices.IndexFunc(kinds, func(kind []T) bool { return alike(kind[0], s) }); i >= 0 {
			kinds[i] = append(kinds[i], s)
		} else {
			kinds = append(kinds, []T{s})
		}
	}
	return kinds
}
