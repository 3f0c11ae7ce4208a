package route

import "net/netip"

// Networks matches IP addresses against a list of CIDR ranges. The zero value matches nothing. Lists can be long, so a match takes one hash
// lookup for each distinct prefix length, instead of one comparison for each range.
type Networks struct {
	prefixes hashes
	lengths  [2][]int // the distinct prefix lengths, for IPv4 and for IPv6
}

// NewNetworks returns a matcher for a list of ranges, whose host bits must be zero.
func NewNetworks(list []netip.Prefix) *Networks {
	n := new(Networks)
	for _, p := range list {
		n.Add(p)
	}
	return n
}

// Grow preallocates space for this total number of ranges.
func (n *Networks) Grow(ranges int) { n.prefixes.grow(ranges) }

// Add adds a range. It must not be called while n is in use.
func (n *Networks) Add(p netip.Prefix) {
	address, lengths := p.Addr().As16(), &n.lengths[family(p.Addr())]
	n.prefixes.add(lengthAndFamily(p), string(address[:]))
	*lengths = withLength(*lengths, p.Bits())
}

// Match reports whether one of the ranges contains the address.
func (n *Networks) Match(a netip.Addr) bool {
	return a.IsValid() && n.Covers(netip.PrefixFrom(a.WithZone(""), a.BitLen())) // prefixes have no zone
}

// Covers reports whether one of the ranges contains all addresses of p.
func (n *Networks) Covers(p netip.Prefix) bool {
	for _, bits := range n.lengths[family(p.Addr())] {
		wider, err := p.Addr().Prefix(bits)
		address := wider.Addr().As16()
		containsP := err == nil && bits <= p.Bits()
		if containsP && n.prefixes.has(lengthAndFamily(wider), string(address[:])) {
			return true
		}
	}
	return false
}

// lengthAndFamily encodes the prefix length and the IP version, to distinguish ranges whose addresses have the same 16 bytes.
func lengthAndFamily(p netip.Prefix) uint64 { return uint64(2*p.Bits() + family(p.Addr())) }

func family(a netip.Addr) int {
	if a.Is4() {
		return 0
	}
	return 1
}
