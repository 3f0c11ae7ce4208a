package evict

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// An open circuit breaker pauses an eviction. In a trial, one client is evicted anyway, to test whether the fault has gone. Each upstream
// has one breaker for refused reconnects, and one for failed live moves (switching a connected client to another node).

// reconnectTrialAfter is how long live moves must have been rejected before tryReconnect acts, so that a short outage disconnects nobody.
const reconnectTrialAfter = 15 * time.Second

// trialSchedule decides when a trial is due. A trial may harm its client, so failed ones cause an exponential backoff. Its JSON is part of
// the handover state.
type trialSchedule struct {
	Next    time.Time `json:"next_trial,omitzero"`
	Running bool      `json:"on_trial,omitempty"` // A trial has begun. The next outcome of any client counts as its result.
	Failed  int       `json:"failed_trials,omitempty"`
}

// take begins a trial if one is due, and reports whether it has. If the previous trial still has no result, it counts as failed, because
// its client has not even tried to return.
func (s *trialSchedule) take(policy breakerPolicy, now time.Time) bool {
	if now.Before(s.Next) {
		return false
	}
	s.backOff(policy, now)
	s.Running = true
	return true
}

// record schedules the next trial after an attempt. Any failure postpones the trial, because any failure shows that the fault
// persists.
func (s *trialSchedule) record(failed bool, policy breakerPolicy, now time.Time) {
	if failed {
		s.backOff(policy, now)
	} else if s.Running {
		s.Next = now.Add(policy.afterSuccess)
	}
	s.Running = false
}

// backOff counts a running trial as failed, and postpones the next one.
func (s *trialSchedule) backOff(policy breakerPolicy, now time.Time) {
	const maxDoublings = 8 // More could overflow.
	if s.Running {
		s.Failed++
	}
	s.Next = now.Add(min(policy.backoff<<min(s.Failed, maxDoublings), policy.maxBackoff))
}

// runTrialIfDue evicts one client from a queue that an open breaker has paused. If the fault cannot affect any remaining client, it
// closes the breaker instead.
func (r *Reconciler) runTrialIfDue(e *eviction, q *queue, now time.Time) {
	if q.openBreaker == nil || r.hasTooManyMovesInFlight(e, q) || !q.openBreaker.beginTrialIfDue(now) {
		return
	}
	isAffected := q.openBreaker.fault.affects
	pauseProtectsNobody := !slices.ContainsFunc(q.pending, isAffected) && !r.hasMovesInFlight(e)
	if pauseProtectsNobody {
		q.openBreaker.reset()
		return
	}
	if q.openBreaker.fault == failedMovesFault {
		q.openBreaker.dropFailures(r.live.hasDisconnected) // Clients that have gone must not keep the eviction paused.
		if r.tryReconnect(e, q, now) {
			return
		}
	}
	for at := r.live.pickTrial(q.pending, isAffected, now); at >= 0; at = r.live.pickTrial(q.pending, isAffected, now) {
		q.moveToFront(at)
		result := r.evict(e, q, now) // This removes the client from q.pending.
		if result.clientLeavesNode() {
			return
		}
	}
}

// tryReconnect makes one rejected client reconnect if that is due, and reports whether it has. A live move replays the client's old
// CONNECT, and the tokens in all those CONNECTs may have expired. Only a reconnect shows whether a fresh token is accepted.
func (r *Reconciler) tryReconnect(e *eviction, q *queue, now time.Time) bool {
	if !q.openBreaker.mayNeedRenewal(now) {
		return false
	}
	at := slices.IndexFunc(q.pending, func(c served.Conn) bool { return r.live.failureOf(c).rejections > 0 && failedMovesFault.affects(c) })
	if at < 0 {
		return false
	}
	// A reconnect may leave its client offline, so it also needs a trial from the slower breaker for reconnects, even if that one is closed.
	if loginBreaker := r.tracker.breakerOf(refusedLoginsFault, q.destination); !loginBreaker.beginTrialIfDue(now) {
		return false
	}
	r.live.markForReconnect(q.pending[at])
	q.moveToFront(at)
	r.evict(e, q, now)
	return true
}

// pickTrial returns the index of a suitable client that may be tried now, or -1. It prefers a client that has not failed, whose result says
// more about the nodes.
func (m *liveMoves) pickTrial(pending []served.Conn, suits func(served.Conn) bool, now time.Time) int {
	untried := func(c served.Conn) bool { return m.failureOf(c).nextAttempt.IsZero() && suits(c) }
	if at := slices.IndexFunc(pending, untried); at >= 0 {
		return at
	}
	due := func(c served.Conn) bool { return !now.Before(m.failureOf(c).nextAttempt) && suits(c) }
	return slices.IndexFunc(pending, due)
}
