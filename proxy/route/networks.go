package route

import "net/netip"

// Networks matches addresses. The zero value matches nothing. It looks up an address once for each length of a prefix, because lists can be long.
type Networks struct {
	prefixes hashes
	lengths  [2][]int // of IPv4 and of IPv6
}

// NewNetworks returns a matcher for a list of ranges, which have no bits beyond their masks.
func NewNetworks(list []netip.Prefix) *Networks {
	n := new(Networks)
	for _, p := range list {
		n.Add(p)
	}
	return n
}

// Grow makes capacity for so many ranges in all.
func (n *Networks) Grow(ranges int) { n.prefixes.grow(ranges) }

// Add adds a range. It must not be called while n is in use.
func (n *Networks) Add(p netip.Prefix) {
	address, lengths := p.Addr().As16(), &n.lengths[family(p.Addr())]
	n.prefixes.add(kindOf(p), string(address[:]))
	*lengths = withLength(*lengths, p.Bits())
}

// Match reports whether one of the ranges has the address.
func (n *Networks) Match(a netip.Addr) bool {
	return a.IsValid() && n.Covers(netip.PrefixFrom(a.WithZone(""), a.BitLen())) // prefixes have no zone
}

// Covers reports whether one of the ranges has all addresses of p.
func (n *Networks) Covers(p netip.Prefix) bool {
	for _, bits := range n.lengths[family(p.Addr())] {
		wider, err := p.Addr().Prefix(bits)
		if address := wider.Addr().As16(); err == nil && bits <= p.Bits() && n.prefixes.has(kindOf(wider), string(address[:])) {
			return true
		}
	}
	return false
}

// kindOf tells ranges apart whose addresses have the same 16 bytes.
func kindOf(p netip.Prefix) uint64 { return uint64(2*p.Bits() + family(p.Addr())) }

func family(a netip.Addr) int {
	if a.Is4() {
		return 0
	}
	return 1
}
