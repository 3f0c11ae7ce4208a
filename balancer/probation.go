package balancer

import (
	"cmp"
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// An endpoint in a crash loop has the fewest connections after each restart. A policy that counts connections would refill it just in time
// for the next crash. So an endpoint that fails again soon after its return is put on probation: Pick prefers the other endpoints.

// stableAfter is how long an endpoint must stay up until its outages are forgotten.
const stableAfter = 5 * time.Minute

// outages is the recent history of an endpoint's unplanned outages, which decides whether it is on probation.
// Changes need endpointState.mu.
type outages struct {
	ongoing  bool         // The endpoint is still down.
	repeated atomic.Bool  // The latest outage began before the previous outage was forgotten.
	stableAt atomic.Int64 // When the outages are forgotten (see [Pool.now]); 0 if there are none.
}

func (o *outages) areRecent(now time.Duration) bool { return now < time.Duration(o.stableAt.Load()) }

func (o *outages) onProbation(now time.Duration) bool { return o.repeated.Load() && o.areRecent(now) }

// NoteOutage records an outage that a discovery source has noticed, perhaps before the pool. Call it before removing the endpoint. It does
// nothing if the pool has the address from a different source, because the endpoint then stays in the pool.
func (p *Pool) NoteOutage(down Endpoint) {
	for _, m := range p.current.Load().members {
		if m.Addr == down.Addr && m.Source == down.Source {
			m.state.mu.Lock()
			m.state.beginOutage()
			m.state.mu.Unlock()
		}
	}
}

// beginOutage records that the endpoint has gone down. That does not count if it is drained or has never worked. e.mu is held.
func (e *endpointState) beginOutage() {
	if e.outages.ongoing { // Both the pool and the endpoint's source have noticed it.
		return
	}
	m := e.pool.current.Load().member(e.id)
	if m == nil || m.drainedOrLeaving(e.checkResult()) || !e.hasWorked() {
		return
	}
	now := e.pool.now()
	// A node that boots or is full may pass a probe, and then refuse clients again. That is still the same outage, and not a repeated one.
	servedSinceReturn := e.answeredAt.Load() >= e.upAt.Load()
	stillRefuses := e.ejected() && !e.wasUnreachable() && !servedSinceReturn
	switch {
	case !e.outages.areRecent(now):
		e.outages.repeated.Store(false)
	case !stillRefuses:
		e.outages.repeated.Store(true)
	}
	e.outages.ongoing = true
	e.becomeStableAt(now + stableAfter)
}

// endOutage records that the endpoint is up. e.mu is held.
func (e *endpointState) endOutage() {
	if e.outages.ongoing {
		e.outages.ongoing = false
		e.becomeStableAt(e.pool.now() + stableAfter)
	}
}

// becomeStableAt sets when the outages are forgotten.
func (e *endpointState) becomeStableAt(at time.Duration) {
	e.outages.stableAt.Store(int64(at))
	if e.outages.repeated.Load() {
		e.pool.probationsUntil.Store(int64(e.pool.now() + stableAfter))
	}
}

// forgetOutages is called when the operator takes care of an endpoint, by draining it or by changing a check that it fails.
func (e *endpointState) forgetOutages() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.outages.ongoing = false
	e.outages.repeated.Store(false)
	e.outages.stableAt.Store(0)
}

// adoptOutages restores the history that the previous process has passed on in an upgrade. e.mu is held.
func (e *endpointState) adoptOutages(h HealthState) {
	e.outages.ongoing = h.InOutage && !e.up()
	e.outages.repeated.Store(h.FailedAgain)
	e.becomeStableAt(e.pool.now() + min(max(h.StableIn, 0), stableAfter))
}

// prefersEmpty reports whether the policy prefers endpoints with few connections. Other policies need no probation.
func (s *snapshot) prefersEmpty() bool { return s.Policy == LeastConn || s.Policy == RandomTwo }

// avoidsForProbation reports whether the endpoint is in service, but is picked last because it is on probation.
func (s *snapshot) avoidsForProbation(e *endpointState, now time.Duration) bool {
	if !s.prefersEmpty() || !e.outages.onProbation(now) {
		return false
	}
	s = s.effective()
	m := s.member(e.id)
	return !m.Backup && m.eligible() && s.tiers[0].appliesProbation(now)
}

// appliesProbation reports whether picks in this tier avoid endpoints on probation. Only the primary tier does. To keep a single node from
// getting most of the clients, the healthy endpoints that are not on probation must be the majority, and belong to at least two nodes.
func (t *tier) appliesProbation(now time.Duration) bool {
	if !t.primary {
		return false
	}
	var onProbation, others int
	var firstOther *endpointState
	severalNodes := false
	for _, c := range t.candidates {
		switch {
		case c.endpoint.unhealthy():
		case c.endpoint.outages.onProbation(now):
			onProbation++
		default:
			others++
			firstOther = cmp.Or(firstOther, c.endpoint)
			severalNodes = severalNodes || !c.endpoint.isOnNodeOf(firstOther)
		}
	}
	return severalNodes && onProbation < others
}

// isOnNodeOf reports whether two endpoints belong to one node. An endpoint without a Node is a node by itself.
func (e *endpointState) isOnNodeOf(other *endpointState) bool {
	node := e.labelOrNone().node
	return e == other || node != "" && node == other.labelOrNone().node
}

// anyMayBeOnProbation is a cheap test before appliesProbation. It notes when all probations are over, so that later picks need no clock.
func (q *query) anyMayBeOnProbation() bool {
	until := q.pool.probationsUntil.Load()
	if until == 0 || !q.snapshot.prefersEmpty() {
		return false
	}
	if q.now() < time.Duration(until) {
		return true
	}
	q.pool.probationsUntil.CompareAndSwap(until, 0)
	return false
}

// waivesProbation reports whether this pick ignores probations. It is true at random for a few of the clients that cannot be retried.
// The node on probation may be the only node with capacity, because the others can be at EMQX's max_connections without failing any probe.
// A client that gets a single attempt would otherwise never reach that node.
func (t *tier) waivesProbation(q *query) bool {
	const shareDivisor = 3 // The waived picks are a third of one endpoint's equal share.
	return q.NoRetry && rand.N(shareDivisor*len(t.candidates)) == 0
}

// choose applies the policy, and takes an endpoint on probation only if no other endpoint of the tier is available.
func (t *tier) choose(q query) *endpointState {
	if q.anyMayBeOnProbation() && t.appliesProbation(q.now()) && !t.waivesProbation(&q) {
		limited := q
		limited.avoidProbation = true
		if e := t.picker.pick(limited); e != nil {
			return e
		}
	}
	return t.picker.pick(q)
}
