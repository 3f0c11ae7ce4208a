package balancer

import (
	"cmp"
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// stableAfter is how long an endpoint must stay up until its outages are forgotten.
const stableAfter = 5 * time.Minute

// outages is the recent history of an endpoint's unplanned outages. One that has failed again soon after its return is on probation: it is
// the emptiest after each crash, so a policy that counts connections would refill it for the next one.
//
// Changes need endpointState.mu.
type outages struct {
	ongoing  bool         // The endpoint has not returned from the latest one.
	repeated atomic.Bool  // The latest one began before the endpoint was stable.
	stableAt atomic.Int64 // The pool time at which they are forgotten; 0 if there are none.
}

func (o *outages) areRecent(now time.Duration) bool { return now < time.Duration(o.stableAt.Load()) }

func (o *outages) onProbation(now time.Duration) bool { return o.repeated.Load() && o.areRecent(now) }

// NoteOutage records that a source is about to remove its endpoint for being down, which the pool may not have noticed yet. It does nothing
// if the pool has that address from another source, and so keeps it.
func (p *Pool) NoteOutage(down Endpoint) {
	for _, m := range p.current.Load().members {
		if m.Addr == down.Addr && m.Source == down.Source {
			m.state.mu.Lock()
			m.state.beginOutage()
			m.state.mu.Unlock()
		}
	}
}

// beginOutage records that the endpoint has gone down. That does not count if it is drained or has yet to start. e.mu is held.
func (e *endpointState) beginOutage() {
	if e.outages.ongoing { // Both the pool and the endpoint's source have noticed it.
		return
	}
	m := e.pool.current.Load().member(e.id)
	if m == nil || m.outOnPurpose(e.checkResult()) || !e.hasWorked() {
		return
	}
	now := e.pool.now()
	// A node that boots or is full may pass a probe, and then refuse clients. That is still the same outage.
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

// becomeStableAt sets the end of a probation, and makes picks look for probations until then.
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

// adoptOutages continues with the history of the previous process. e.mu is held.
func (e *endpointState) adoptOutages(h HealthState) {
	e.outages.ongoing = h.InOutage && !e.up()
	e.outages.repeated.Store(h.FailedAgain)
	e.becomeStableAt(e.pool.now() + min(max(h.StableIn, 0), stableAfter))
}

// prefersEmpty reports whether the policy refills an empty endpoint. The others need no probation.
func (s *snapshot) prefersEmpty() bool { return s.Policy == LeastConn || s.Policy == RandomTwo }

// holdsBack reports whether the endpoint is in service, but is used last because of its probation.
func (s *snapshot) holdsBack(e *endpointState, now time.Duration) bool {
	if !s.prefersEmpty() || !e.outages.onProbation(now) {
		return false
	}
	s = s.inUse()
	m := s.member(e.id)
	return !m.Backup && m.hasShare() && s.tiers[0].appliesProbation(now)
}

// appliesProbation reports whether these are the primary endpoints, and those on probation are a minority of the ones in service.
// Otherwise a single stable node could end up with most of the fleet. For the same reason, the ports of one node are no majority.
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

// isOnNodeOf reports whether two endpoints belong to one node. An endpoint without a node is its own.
func (e *endpointState) isOnNodeOf(other *endpointState) bool {
	node := e.labelOrNone().node
	return e == other || node != "" && node == other.labelOrNone().node
}

// mayMeetProbation reports whether any endpoint may be on probation. It notes when all are over, so that later picks need no clock.
func (q *query) mayMeetProbation() bool {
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

// waivesProbation reports whether this pick ignores probations. The stable nodes may be at EMQX's max_connections without failing any
// probe, and a client that is not retried would then never reach the only node with capacity.
func (t *tier) waivesProbation(q *query) bool {
	const shareDivisor = 3 // The waived picks are a third of one endpoint's equal share.
	return q.NoRetry && rand.N(shareDivisor*len(t.candidates)) == 0
}

// choose applies the policy. An endpoint that a probation holds back takes part only if the tier has no other one to offer.
func (t *tier) choose(q query) *endpointState {
	if q.mayMeetProbation() && t.appliesProbation(q.now()) && !t.waivesProbation(&q) {
		limited := q
		limited.avoidProbation = true
		if e := t.picker.pick(limited); e != nil {
			return e
		}
	}
	return t.picker.pick(q)
}
