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

// Bind is an address that the other program listens on.
type Bind struct {
	Address string // host:port
	At      Place
	Only6   bool   // [::] without IPv4
	Else    string // an alternative if the address is taken; may be empty
}

// Claim returns the addresses of binds that no listener uses yet. In mqedge, [::] includes IPv4.
func (d *Draft) Claim(binds []Bind) []string {
	type claimed struct {
		Bind
		host, port string
	}
	both := map[string]bool{}
	var claims []claimed
	for _, b := range binds {
		host, port, _ := net.SplitHostPort(b.Address)
		claims = append(claims, claimed{b, host, port})
		both[b.Address] = true
	}
	// Addresses that include others come first, so that only the included ones are omitted.
	slices.SortStableFunc(claims, func(a, b claimed) int { return cmp.Compare(breadth(b.host), breadth(a.host)) })
	var mine []string
	for _, b := range claims {
		if b.host == "0.0.0.0" && both["[::]:"+b.port] {
			continue // included in the other
		}
		taken, at := d.conflict(b.Address)
		switch {
		case taken == nil:
			if d.taken[b.port] == nil {
				d.taken[b.port] = map[string]claim{}
			}
			d.taken[b.port][SameHost(b.host)] = claim{b.Address, b.At}
			mine = append(mine, b.Address)
			if b.host == "::" && b.Only6 && !both["0.0.0.0:"+b.port] {
				d.Note(b.At, "in mqedge, %s also accepts IPv4 clients: to prevent that, bind to the host's own IPv6 address", b.Address)
			}
		case slices.Contains(mine, at):
			if at != b.Address {
				d.Detail(b.At, "%s is covered by %s in mqedge, so only the latter address is in bind", b.Address, at)
			}
		default:
			d.Stricter(b.At, "%s is left out, because it conflicts with %s at %v and mqedge allows only one listener per address%s",
				b.Address, at, taken, b.Else)
		}
	}
	for _, b := range binds {
		if _, at := d.conflict(b.Address); slices.Contains(mine, at) {
			d.granted[claim{b.Address, b.At}] = at
		}
	}
	return mine
}

// breadth is greater for a host that includes others.
func breadth(host string) int {
	switch host {
	case "::":
		return 2
	case "0.0.0.0":
		return 1
	}
	return 0
}

// claim is an address that a listener uses, and where that is written.
type claim struct {
	address string
	at      Place
}

// conflict returns the place and the address of a listener that conflicts with bind.
func (d *Draft) conflict(bind string) (*Place, string) {
	host, port, _ := net.SplitHostPort(bind)
	host = SameHost(host)
	here := d.taken[port]
	including := []string{host, "::"}
	if !strings.Contains(host, ":") {
		including = append(including, "0.0.0.0")
	}
	for _, h := range including {
		if c, is := here[h]; is {
			return &c.at, c.address
		}
	}
	if breadth(host) == 0 {
		return nil, ""
	}
	for _, h := range slices.Sorted(maps.Keys(here)) { // which bind would include
		if host == "::" || !strings.Contains(h, ":") {
			c := here[h]
			return &c.at, c.address
		}
	}
	return nil, ""
}

// SameHost returns the normal form of a host.
func SameHost(host string) string {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap().String()
	}
	if host = strings.ToLower(host); host == "localhost" {
		return "127.0.0.1"
	}
	return host
}

// SameAddress returns the normal form of host:port.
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
