package evict

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// reconnectTrialAfter is how long live moves must have been rejected before a client reconnects as a trial. Short outages cost nobody.
const reconnectTrialAfter = 15 * time.Second

// trialSchedule decides when an open [breaker] allows a trial, in which one client is evicted to test whether the fault has gone. A trial
// may harm its client, so failed ones cause an exponential backoff. Its JSON is part of the handover state.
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

// record schedules the next trial after an attempt. Every failure postpones it, even outside a trial, because it shows as well as a trial
// would that the fault persists.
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

// tryPaused evicts one client of a lane that a fault has paused, if a trial is due.
func (r *Reconciler) tryPaused(e *eviction, l *lane, now time.Time) {
	if l.cause == nil || r.saturated(e, l) || !l.cause.takeTrial(now) {
		return
	}
	concerned := l.cause.fault.concerns
	savesNobody := !slices.ContainsFunc(l.queue, concerned) && !r.hasMovesInFlight(e)
	if savesNobody {
		l.cause.reset()
		return
	}
	if l.cause.fault == failsMoves {
		l.cause.dropFailures(r.live.hasLeft)
		if r.tryReconnect(e, l, now) {
			return
		}
	}
	for at := r.live.pickTrial(l.queue, concerned, now); at >= 0; at = r.live.pickTrial(l.queue, concerned, now) {
		l.promote(at)
		if r.evict(e, l, now).leaves() {
			return
		}
	}
}

// tryReconnect makes one rejected client reconnect if that is due, and reports whether it has. The tokens of a whole fleet may have
// expired, and only a client that reconnects shows whether the nodes accept a new one.
func (r *Reconciler) tryReconnect(e *eviction, l *lane, now time.Time) bool {
	if !l.cause.mayNeedRenewal(now) {
		return false
	}
	at := slices.IndexFunc(l.queue, func(c served.Conn) bool { return r.live.failureOf(c).rejections > 0 && failsMoves.concerns(c) })
	if at < 0 || !r.tracker.breakerOf(refusesLogins, l.destination).takeTrial(now) {
		return false
	}
	r.live.giveUp(l.queue[at])
	l.promote(at)
	r.evict(e, l, now)
	return true
}

// pickTrial returns the index of a suitable client that may be tried now, or -1. One that has not failed comes first, because its result says
// more about the nodes.
func (m *liveMoves) pickTrial(queue []served.Conn, suits func(served.Conn) bool, now time.Time) int {
	untried := func(c served.Conn) bool { return m.failureOf(c).retry.IsZero() && suits(c) }
	if at := slices.IndexFunc(queue, untried); at >= 0 {
		return at
	}
	due := func(c served.Conn) bool { return !now.Before(m.failureOf(c).retry) && suits(c) }
	return slices.IndexFunc(queue, due)
}
