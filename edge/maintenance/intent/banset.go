package intent

import (
	"iter"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/mqedge/mqedge/proxy/group"
)

// Bans is a set of bans, which finds those of a client without visiting all. The zero value is empty.
type Bans struct {
	all map[group.Filter]Ban
	// The different lengths of the prefixes of client ids, and of the networks.
	prefixLengths, networkBits []int
}

// Add adds a ban, unless the set has a longer one for the same clients. It must not be called while the set is in use.
func (s *Bans) Add(b Ban) {
	f := b.Filter()
	if !b.Until.After(s.all[f].Until) {
		return
	}
	if s.all == nil {
		s.all = make(map[group.Filter]Ban)
	}
	s.all[f] = b
	if n := len(f.ClientIDPrefix); n > 0 && !slices.Contains(s.prefixLengths, n) {
		s.prefixLengths = append(s.prefixLengths, n)
	}
	if bits := f.Network.Bits(); f.Network.IsValid() && !slices.Contains(s.networkBits, bits) {
		s.networkBits = append(s.networkBits, bits)
	}
}

// Len returns the number of bans.
func (s *Bans) Len() int { return len(s.all) }

// All returns the bans with their filters, in no particular order.
func (s *Bans) All() iter.Seq2[group.Filter, Ban] { return maps.All(s.all) }

// Of returns the ban that has exactly this filter.
func (s *Bans) Of(f group.Filter) (Ban, bool) {
	b, found := s.all[f]
	return b, found
}

// Until returns when the last ban of a client ends, or the zero time if it has none. Pass zero values for unknown arguments.
func (s *Bans) Until(clientID, username string, address netip.Addr) (until time.Time) {
	if len(s.all) == 0 {
		return until
	}
	find := func(f group.Filter) {
		if b := s.all[f]; b.Until.After(until) {
			until = b.Until
		}
	}
	if clientID != "" {
		find(group.Filter{ClientID: clientID})
	}
	if username != "" {
		find(group.Filter{Username: username})
	}
	for _, n := range s.prefixLengths {
		if n <= len(clientID) {
			find(group.Filter{ClientIDPrefix: clientID[:n]})
		}
	}
	address = address.Unmap()
	for _, bits := range s.networkBits {
		if address.IsValid() && bits <= address.BitLen() {
			network, _ := address.Prefix(bits) // The length suits the address.
			find(group.Filter{Network: network})
		}
	}
	return until
}
