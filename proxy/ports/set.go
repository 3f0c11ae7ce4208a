package ports

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"
)

var (
	// ErrNone is returned if no source address has a port left for an endpoint.
	ErrNone = errors.New("no source address has a port left for this endpoint")
	// ErrFamily is returned for an IPv6 endpoint if all sources are IPv4, and vice versa.
	ErrFamily = errors.New("no source address is of this endpoint's family")
)

// failedPause is how long a [pair] is not used after the kernel has found no port for it. Such a failure is expensive, because the kernel
// tries all ports of the range, some 30,000.
const failedPause = time.Second

// Set spreads an upstream's connections over several source addresses, so that they do not run out of ports. It counts the ports that each
// source address uses for each endpoint. Its methods, and those of [Use], may be called concurrently.
type Set struct {
	mu        sync.Mutex
	sources   []netip.Addr
	ports     int // how many ports each pair may use
	endpoints map[netip.AddrPort]*endpoint
}

type endpoint struct {
	pairs   []*pair // the configured sources, in order; then removed ones that are still in use
	dialled bool    // it was dialled since the last sweep
}

// pair counts the connections from one source address to one endpoint. Each pair can use the host's whole range of ports.
type pair struct {
	set         *Set
	source      netip.Addr
	endpoint    netip.AddrPort
	used        int
	configured  bool  // false if the source is not among the set's sources, but still has connections
	lastErr     error // from the latest [Use.Failed]
	failedUntil time.Time
}

// New returns a set without addresses.
func New() *Set { return &Set{endpoints: make(map[netip.AddrPort]*endpoint)} }

// Configure sets the sources, and how many ports each has for each endpoint. Ports in use stay counted.
func (s *Set) Configure(sources []netip.Addr, ports int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sources, s.ports = slices.Clone(sources), ports
	for to, e := range s.endpoints {
		s.rebuildPairs(e, to)
	}
}

// rebuildPairs gives e, the endpoint with the address to, one pair for each configured source. It keeps other pairs that are in use.
func (s *Set) rebuildPairs(e *endpoint, to netip.AddrPort) {
	old := e.pairs
	e.pairs = make([]*pair, 0, len(s.sources))
	for _, source := range s.sources {
		p := &pair{set: s, source: source, endpoint: to}
		if i := slices.IndexFunc(old, func(p *pair) bool { return p.source == source }); i >= 0 {
			p = old[i]
		}
		p.configured = true
		e.pairs = append(e.pairs, p)
	}
	for _, p := range old {
		if !slices.Contains(e.pairs, p) && p.used > 0 {
			p.configured = false
			e.pairs = append(e.pairs, p)
		}
	}
}

// Use is one connection's reservation of a port at a source address. The zero Use reserves nothing. Call Release on one copy only.
type Use struct{ pair *pair }

// Take reserves a port for a connection to an endpoint. Among the sources of the same IP version, it chooses the one with the fewest
// connections to that endpoint. If the set has no sources, it returns the zero Use, and the kernel chooses. The error is ErrFamily, or
// ErrNone, which wraps the latest error of the kernel if there was one.
func (s *Set) Take(to netip.AddrPort, now time.Time) (Use, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.sources) == 0 {
		return Use{}, nil
	}
	e := s.endpoint(to)
	var best *pair
	var lastErr error
	familyMatches := false
	for _, p := range e.pairs {
		if !p.configured || p.source.Is4() != to.Addr().Is4() {
			continue
		}
		familyMatches = true
		switch {
		case now.Before(p.failedUntil):
			lastErr = p.lastErr
		case p.used < s.ports && (best == nil || p.used < best.used):
			best = p
		}
	}
	switch {
	case best != nil:
		best.used++
		return Use{best}, nil
	case !familyMatches:
		return Use{}, ErrFamily
	case lastErr != nil:
		return Use{}, fmt.Errorf("%w: %w", ErrNone, lastErr)
	}
	return Use{}, ErrNone
}

// endpoint finds or creates the entry for an address. s.mu is held.
func (s *Set) endpoint(to netip.AddrPort) *endpoint {
	e := s.endpoints[to]
	if e == nil {
		s.sweep()
		e = new(endpoint)
		s.rebuildPairs(e, to)
		s.endpoints[to] = e
	}
	e.dialled = true
	return e
}

// Adopt counts the port of a connection that the previous process has handed over, even if source is not in the set.
func (s *Set) Adopt(source netip.Addr, to netip.AddrPort) Use {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.endpoint(to)
	i := slices.IndexFunc(e.pairs, func(p *pair) bool { return p.source == source })
	if i < 0 {
		i = len(e.pairs)
		e.pairs = append(e.pairs, &pair{set: s, source: source, endpoint: to})
	}
	e.pairs[i].used++
	return Use{e.pairs[i]}
}

// Source returns the address to bind to; it is zero for the zero Use.
func (u *Use) Source() netip.Addr {
	if u.pair == nil {
		return netip.Addr{}
	}
	return u.pair.source
}

// Endpoint returns the address of the endpoint that the port was taken for; it is zero for the zero Use.
func (u *Use) Endpoint() netip.AddrPort {
	if u.pair == nil {
		return netip.AddrPort{}
	}
	return u.pair.endpoint
}

// Release releases the port when the connection is closed. Calling it again on the same variable does nothing.
func (u *Use) Release() {
	if u.pair == nil {
		return
	}
	s := u.pair.set
	s.mu.Lock()
	u.pair.used--
	s.mu.Unlock()
	u.pair = nil
}

// Failed is called instead of Release if the kernel had no free port, or lacks the address. Take then skips this source for this endpoint
// for a second.
func (u *Use) Failed(err error, now time.Time) {
	if u.pair == nil {
		return
	}
	s := u.pair.set
	s.mu.Lock()
	u.pair.lastErr, u.pair.failedUntil = err, now.Add(failedPause)
	s.mu.Unlock()
	u.Release()
}

// Pair says how many ports one source address uses for one endpoint.
type Pair struct {
	Source   netip.Addr
	Endpoint netip.AddrPort
	Used     int
}

// Pairs returns the pairs of the endpoints that have connections or were dialled recently. The set forgets the other endpoints.
func (s *Set) Pairs() []Pair {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sweep()
	var out []Pair
	for to, e := range s.endpoints {
		for _, p := range e.pairs {
			usable := p.configured && p.source.Is4() == to.Addr().Is4()
			if usable || p.used > 0 {
				out = append(out, Pair{p.source, to, p.used})
			}
		}
	}
	slices.SortFunc(out, func(a, b Pair) int {
		return cmp.Or(a.Endpoint.Compare(b.Endpoint), a.Source.Compare(b.Source))
	})
	return out
}

// sweep removes the endpoints that have no connections and were not dialled since the last sweep. It also runs before an endpoint is added,
// so that the map does not keep growing when host names resolve to new addresses.
func (s *Set) sweep() {
	for to, e := range s.endpoints {
		if !e.dialled && !slices.ContainsFunc(e.pairs, func(p *pair) bool { return p.used > 0 }) {
			delete(s.endpoints, to)
		}
		e.dialled = false
	}
}

// Ports returns how many ports each source has for each endpoint; 0 without sources.
func (s *Set) Ports() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.sources) == 0 {
		return 0
	}
	return s.ports
}
