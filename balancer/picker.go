package balancer

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"
)

// picker is a policy over a fixed set of candidates. pick reserves a connection on the endpoint that it returns, and returns nil only if no
// candidate is available. The query is passed by value, since a pointer would be an allocation behind an interface.
type picker interface {
	pick(query) *endpointState
}

type candidate struct {
	endpoint *endpointState
	weight   uint32
	seed     uint64 // for Hash
}

// newPicker returns a picker for candidates. The count of turns outlives the pool's snapshots.
type newPicker func(candidates []candidate, turns *atomic.Uint64) picker

// constructor is the only list of policies. It returns nil for an unknown one.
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
	own             *endpointState // It has the connection that the query is about, so it has capacity for it.
	ignoreSlowStart bool
	ignoreBackoff   bool // Silence is then ignored as well.
	ignoreHealth    bool
	avoidRefusing   bool          // Endpoints that lose their turn for refused logins are skipped.
	avoidProbation  bool          // Endpoints on probation are skipped.
	at              time.Duration // the time of this query, read when first needed
}

// now reads the clock at most once. Only queries that meet an endpoint in backoff or slow start need it.
func (q *query) now() time.Duration {
	if q.at == 0 {
		q.at = q.pool.now()
	}
	return q.at
}

// isRetry reports whether the connection has already failed at another endpoint.
func (q *query) isRetry() bool { return len(q.Avoid) > 0 }

// available reports whether the endpoint, with that many connections, may be picked: it has capacity, none of its restrictions applies to
// this query, it is not skipped for refused logins or a probation, and the caller has not ruled it out. It reserves nothing.
func (q *query) available(e *endpointState, active int64) bool {
	if e.full(active) && e != q.own {
		return false
	}
	if !e.unrestricted() && q.isRestricted(e) {
		return false
	}
	if q.avoidRefusing && e.refusals.losesTurn(q.Key) {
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
	return !q.healthy(e) || q.avoidsBackoff(e) || q.avoidsSilent(e) || q.paced(e)
}

// healthy reports whether the endpoint's health allows it for this query.
func (q *query) healthy(e *endpointState) bool { return q.ignoreHealth || !e.unhealthy() }

// take reserves a connection on an available endpoint. It fails if another pick took the last one.
func (q *query) take(e *endpointState) bool {
	if !e.acquire() {
		return false
	}
	return q.keep(e)
}

// keep completes a reservation on an endpoint that may be in slow start. If it fails, the reservation is undone.
func (q *query) keep(e *endpointState) bool {
	if q.spend(e) {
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
