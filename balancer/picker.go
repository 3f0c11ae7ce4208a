package balancer

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"
)

// picker is a policy over a fixed set of candidates. pick reserves a connection on the node that it returns, and returns nil only if no
// candidate is available. The query is passed by value, since a pointer would be an allocation behind an interface.
type picker interface {
	pick(query) *node
}

type candidate struct {
	node   *node
	weight uint32
	seed   uint64 // for Hash
}

func newPicker(policy Policy, candidates []candidate, turns *atomic.Uint64) picker {
	switch policy {
	case RoundRobin:
		return newRoundRobin(candidates, turns)
	case RandomTwo:
		return newRandomTwo(candidates)
	case Hash:
		return newRendezvous(candidates)
	case First:
		return inOrder(candidates)
	default:
		return &leastConn{candidates, turns}
	}
}

// query is the state of one Pick.
type query struct {
	PickInfo
	pool            *Pool
	snapshot        *snapshot
	own             *node // It has the connection that the query is about, so it has capacity for it.
	ignoreSlowStart bool
	ignoreBackoff   bool // and silence
	ignoreHealth    bool
	avoidRefusing   bool
	at              time.Duration // the time of this query, read when first needed
}

// now reads the clock at most once. Only queries that meet an endpoint in backoff or slow start need it.
func (q *query) now() time.Duration {
	if q.at == 0 {
		q.at = q.pool.now()
	}
	return q.at
}

// available reports whether the node, with that many connections, may be picked. It reserves nothing.
func (q *query) available(n *node, active int64) bool {
	return (!n.full(active) || n == q.own) &&
		(n.unrestricted() || q.healthy(n) && q.mayRetry(n) && !q.avoidsSilent(n) && !q.paced(n)) &&
		!(q.avoidRefusing && n.refusals.losesTurn(q.Key)) &&
		!slices.Contains(q.Avoid, n.id) && !slices.Contains(q.Unfit, n.id)
}

// healthy reports whether the node's health allows it for this query.
func (q *query) healthy(n *node) bool { return q.ignoreHealth || !n.unhealthy() }

// take reserves a connection on an available node. It fails if another pick took the last one.
func (q *query) take(n *node) bool {
	if !n.acquire() {
		return false
	}
	return q.keep(n)
}

// keep completes a reservation on a node that may be in slow start. If it fails, the reservation is undone.
func (q *query) keep(n *node) bool {
	if q.spend(n) {
		return true
	}
	n.release()
	return false
}

// takeAny reserves a connection on a random available candidate, with a probability according to its weight. Policies use it if drawing a
// few candidates found none that is available.
func (q *query) takeAny(candidates []candidate) *node {
	for {
		var chosen *node
		var total uint64
		for _, c := range candidates {
			if !q.available(c.node, c.node.active.Load()) {
				continue
			}
			total += uint64(c.weight)
			if rand.Uint64N(total) < uint64(c.weight) {
				chosen = c.node
			}
		}
		if chosen == nil || q.take(chosen) {
			return chosen
		}
	}
}
