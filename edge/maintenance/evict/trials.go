package evict

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// reconnectTrialAfter is how long live moves must have been rejected before a client reconnects as a trial. Short outages cost nobody.
const reconnectTrialAfter = 15 * time.Second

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

// concerns reports whether a fault would harm a client. A pause protects these clients, and only they can test it.
func (f fault) concerns(c served.Conn) bool {
	info := c.Info()
	switch {
	case info.State != served.Open:
		return false
	case f == lacksSessions:
		return info.Persistent
	case f == failsMoves:
		return ownObstacle(c) == ""
	}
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
