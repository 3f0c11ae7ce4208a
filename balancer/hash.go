package balancer

import (
	"cmp"
	"math"
	"net/netip"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// Key identifies what [Hash] keeps together: a client id, a user name, an address. 0 means none.
type Key uint64

// KeyOf returns the same key in every process and version. It is 0 only for the empty string. The hash is not secret, so clients could
// choose ids that all lead to one endpoint. BalanceFactor limits the harm.
func KeyOf(s string) Key {
	if s == "" {
		return 0
	}
	return max(Key(xxhash.Sum64String(s)), 1)
}

// KeyOfBytes returns the same as KeyOf(string(b)).
func KeyOfBytes(b []byte) Key {
	if len(b) == 0 {
		return 0
	}
	return max(Key(xxhash.Sum64(b)), 1)
}

// KeyOfNetwork returns the key of the /24 network of an IPv4 address, or of the /64 network of an IPv6 address.
func KeyOfNetwork(a netip.Addr) Key {
	a = a.Unmap()
	bits := 64
	if a.Is4() {
		bits = 24
	}
	return KeyOfAddr(netip.PrefixFrom(a, bits).Masked().Addr())
}

// KeyOfAddr returns the key of an IP address. It is never 0.
func KeyOfAddr(a netip.Addr) Key {
	ip := a.As16()
	return KeyOfBytes(ip[:])
}

// rendezvous is the picker of [Hash]. It uses weighted rendezvous hashing (Thaler and Ravishankar 1998, Schindelhauer and Schomaker 2005).
// The key and each candidate endpoint are hashed to a number u in (0,1), and the lowest -ln(u)/weight wins. Each candidate wins keys in
// proportion to its weight. A key ranks the candidates in the same order in every process.
type rendezvous struct {
	endpoints []*endpointState // sorted by weight and address
	seeds     []uint64         // The seeds of the endpoints are in a separate slice, because a pick mostly reads only them.
	groups    []group
	keyless   *randomTwo // picks for connections without a key
}

// group is the candidates of one weight, endpoints[start:end]. Among them the highest hash wins, so only one of them needs a logarithm.
type group struct {
	weight     float64
	start, end int
}

func newRendezvous(candidates []candidate) *rendezvous {
	sorted := slices.Clone(candidates)
	slices.SortFunc(sorted, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.weight, b.weight), cmp.Compare(a.endpoint.addr, b.endpoint.addr))
	})
	r := &rendezvous{keyless: newRandomTwo(candidates)}
	for i, c := range sorted {
		r.endpoints = append(r.endpoints, c.endpoint)
		r.seeds = append(r.seeds, c.seed)
		beginsGroup := i == 0 || c.weight != sorted[i-1].weight
		if beginsGroup {
			r.groups = append(r.groups, group{weight: float64(c.weight), start: i})
		}
		r.groups[len(r.groups)-1].end = i + 1
	}
	return r
}

// pick takes the first available candidate in the key's order. Unless the pool is strict, it skips overloaded ones while there are others.
func (r *rendezvous) pick(q query) *endpointState {
	if q.Key == 0 {
		return r.keyless.pick(q)
	}
	skipOverloaded := !q.snapshot.Strict
	for {
		e := r.first(&q, skipOverloaded)
		if e == nil {
			e = r.first(&q, dontSkipOverloaded)
		}
		if e == nil {
			return nil
		}
		if q.take(e) {
			return e
		}
	}
}

// first returns the first candidate in the key's order that is available and, with skipOverloaded, not overloaded. To save time, it checks
// that only for a candidate whose hash is the highest of its group so far.
func (r *rendezvous) first(q *query, skipOverloaded bool) *endpointState {
	var best *endpointState
	var bestScore float64      // The lowest score wins.
	var sharePerWeight float64 // r.overloaded fills this in when needed.
	for _, g := range r.groups {
		var winner *endpointState
		var highest uint64
		for i := g.start; i < g.end; i++ {
			h := mix(uint64(q.Key) ^ r.seeds[i])
			if h < highest {
				continue
			}
			e := r.endpoints[i]
			active := e.active.Load()
			if !q.available(e, active) {
				continue
			}
			if skipOverloaded && r.overloaded(q, &sharePerWeight, g.weight, active+1) {
				continue
			}
			winner = e
			highest = h
		}
		if winner == nil {
			continue
		}
		score := -math.Log(toUnitInterval(highest)) / g.weight
		if best == nil || score < bestScore {
			best = winner
			bestScore = score
		}
	}
	return best
}

// An endpoint may exceed its fair share of n connections by at least this many standard deviations (√n each) before it counts as
// overloaded. Chance exceeds 4 deviations only once in 30,000 times.
const deviations = 4

// overloaded reports whether that many connections are more than BalanceFactor allows a candidate of this weight. *sharePerWeight caches
// the result of fairShare, or is 0.
func (r *rendezvous) overloaded(q *query, sharePerWeight *float64, weight float64, connections int64) bool {
	excess := q.snapshot.BalanceFactor - 1
	// The usual margin is excess·n. For n below (4/excess)², that is less than 4√n, so the margin stays at its value for that n.
	// With a factor of 1.25, this minimum margin is 64 connections.
	minMargin := deviations * deviations / excess
	if float64(connections) <= minMargin { // A shortcut that avoids fairShare.
		return false
	}
	if *sharePerWeight == 0 {
		*sharePerWeight = r.fairShare(q)
	}
	fair := *sharePerWeight * weight
	return float64(connections) > fair+max(minMargin, fair*excess)
}

// fairShare returns the average number of connections per unit of weight. It omits candidates that are full, unhealthy or in slow start,
// because the others must carry their load.
func (r *rendezvous) fairShare(q *query) float64 {
	connections := int64(1) // The connection that is being placed.
	weights := 0.0
	for _, g := range r.groups {
		for _, e := range r.endpoints[g.start:g.end] {
			active := e.active.Load()
			if e.full(active) {
				continue
			}
			if !e.unrestricted() && !q.takesFullShare(e) { // The first test is just a fast path.
				continue
			}
			connections += active
			weights += g.weight
		}
	}
	if weights == 0 {
		return math.Inf(1)
	}
	return float64(connections) / weights
}

// takesFullShare reports whether neither health nor slow start keeps connections from the endpoint.
func (q *query) takesFullShare(e *endpointState) bool { return q.healthy(e) && !q.inSlowStart(e) }

// mix is the finalizer of SplitMix64 (Stafford's variant 13): every bit of x changes half of the bits of the result.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// toUnitInterval maps a hash into (0,1), excluding both ends.
func toUnitInterval(h uint64) float64 {
	return (float64(h>>11) + 0.5) / (1 << 53)
}
