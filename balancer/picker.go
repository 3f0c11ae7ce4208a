package balancer

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"
)

// picker chooses an endpoint from a fixed set of candidates, by one load-balancing [Policy]. pick reserves a connection on the endpoint
// that it returns, and returns nil only if no candidate is available. The query is passed by value, because a pointer would escape to the
// heap.
type picker interface {
	pick(query) *endpointState
}

type candidate struct {
	endpoint *endpointState
	weight   uint32
	seed     uint64 // for Hash
}

// newPicker returns a picker for candidates. turns is the round-robin counter, which the pool keeps when it replaces its pickers.
type newPicker func(candidates []candidate, turns *atomic.Uint64) picker

// constructor returns the function that makes the policy's picker, or nil for an unknown policy. It is the only list of policies.
func (p Policy) constructor() newPicker {
	switch p {
	case RoundRobin:
		return func(c []candidate, turns *atomic.Uint64) picker { return newRoundRobin(c, turns) }
	case LeastConn:
		return func(c []candidate, turns *atomic.Uint64) picker { return &leastConn{c, turns} }
	case RandomTwo:
		return func(c []candidate, _ *atomic.Uint64) picker { return newRandomTwo(c) }
	case Hash:
		return func(c []candidate, _ *atomic.Uint64) picker { return newRendezvous(c) }
	case First:
		return func(c []candidate, _ *atomic.Uint64) picker { return inOrder(c) }
	}
	return nil
}

// query is the state of one Pick.
type query struct {
	PickInfo
	pool            *Pool
	snapshot        *snapshot
	clientEndpoint  *endpointState // Only for [Lease.Misplaced]: the client's present endpoint, which never counts as full.
	ignoreSlowStart bool
	ignoreBackoff   bool // Allow endpoints that have just failed (backoff), or have not answered a SYN (silence).
	ignoreHealth    bool
	avoidRefusing   bool          // Skip endpoints that have refused logins; see [refusals].
	avoidProbation  bool          // Skip endpoints in a crash loop; see [outages].
	at              time.Duration // Caches now.
}

// now returns [Pool.now], and reads that clock at most once. Most picks never need it.
func (q *query) now() time.Duration {
	if q.at == 0 {
		q.at = q.pool.now()
	}
	return q.at
}

// isRetry reports whether the connection has already failed at another endpoint.
func (q *query) isRetry() bool { return len(q.Avoid) > 0 }

// available reports whether this query may pick the endpoint. active is its number of connections. It reserves nothing.
func (q *query) available(e *endpointState, active int64) bool {
	if e.full(active) && e != q.clientEndpoint {
		return false
	}
	if !e.unrestricted() && q.isRestricted(e) {
		return false
	}
	if q.avoidRefusing && e.refusals.penaltyAppliesTo(q.Key) {
		return false
	}
	if q.avoidProbation && e.outages.onProbation(q.now()) {
		return false
	}
	ruledOut := slices.Contains(q.Avoid, e.id) || slices.Contains(q.Unfit, e.id)
	return !ruledOut
}

// isRestricted reports whether health, backoff, silence or slow start keeps this query from the endpoint.
func (q *query) isRestricted(e *endpointState) bool {
	return !q.healthy(e) || q.avoidsBackoff(e) || q.avoidsSilent(e) || q.rateLimited(e)
}

// healthy reports whether the endpoint's health allows it for this query.
func (q *query) healthy(e *endpointState) bool { return q.ignoreHealth || !e.unhealthy() }

// take reserves a connection on an available endpoint. It fails if a concurrent pick has used up its capacity or its slow start rate.
func (q *query) take(e *endpointState) bool {
	if !e.acquire() {
		return false
	}
	return q.confirmOrRelease(e)
}

// confirmOrRelease applies slow start, the rate limit for an endpoint that has just come up, to a reserved connection. If the limit is
// reached, it undoes the reservation and returns false.
func (q *query) confirmOrRelease(e *endpointState) bool {
	if q.takeToken(e) {
		return true
	}
	e.release()
	return false
}

// takeAny reserves a connection on a random available candidate, with a probability according to its weight. Policies use it if drawing a
// few candidates found none that is available.
func (q *query) takeAny(candidates []candidate) *endpointState {
	for {
		var chosen *endpointState
		var total uint64
		for _, c := range candidates {
			if !q.available(c.endpoint, c.endpoint.active.Load()) {
				continue
			}
			total += uint64(c.weight)
			if rand.Uint64N(total) < uint64(c.weight) {
				chosen = c.endpoint
			}
		}
		if chosen == nil {
			return nil
		}
		if q.take(chosen) {
			return chosen
		}
	}
}
