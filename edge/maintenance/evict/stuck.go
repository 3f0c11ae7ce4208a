package evict

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// The pause of an eviction in which nobody can move live, and the trials that end it.

const (
	// reconnectTrialAfter is how long the nodes must have rejected everybody before a client reconnects as a test. Short outages cost nobody.
	reconnectTrialAfter = 15 * time.Second
	// stuckTrialInterval is the time between two attempts while an eviction is paused for that reason.
	stuckTrialInterval = time.Second
)

// whyStuck returns why a lane of an eviction has to pause because nobody can move, or "".
func (r *Reconciler) whyStuck(e *eviction, destination string) string {
	history := r.live.histories[destination]
	if history == nil || !history.isStuck(r.clock) {
		return ""
	}
	if e.goal.hasDeadline() { // A node that is about to stop cannot keep its clients anyway.
		return ""
	}
	couldMoveLater := r.movesLive(e, destination) && r.path.Takes(destination)
	if !couldMoveLater {
		return ""
	}
	return "no client can move live, because " + explain(history.run.reason)
}

// explain returns the reason of a failure as a clause for operators.
func explain(reason string) string {
	switch reason {
	case served.Refused:
		return "the other nodes refuse the login"
	case served.SessionMissing:
		return "the other nodes do not find the session"
	case served.Unreachable, served.NoEndpoint:
		return "no other node can be reached"
	case served.LocalLimit:
		return "mqedge lacks source ports, memory or open files"
	case served.MidPacket, served.SlowClient:
		return "a long transfer is under way"
	case served.OldNodeSilent:
		return "the old node does not respond"
	}
	return "the move has ended as " + reason
}

// tryStuck makes one attempt each stuckTrialInterval in a lane that is paused because nobody can move. Nothing else would show that this has changed.
func (r *Reconciler) tryStuck(e *eviction, l *lane, now time.Time) {
	if now.Before(e.nextTrial) {
		return
	}
	e.nextTrial = now.Add(stuckTrialInterval)
	history := r.live.historyOf(l.destination)
	nobodyLeftToMove := !slices.ContainsFunc(l.queue, canMove) && len(r.live.inFlight) == 0
	if nobodyLeftToMove {
		history.run = failureRun{} // The pause would save no connection any more.
		return
	}
	rejectsAll := isRejection(history.run.reason) && now.Sub(history.run.since) >= reconnectTrialAfter
	if rejectsAll && r.tryReconnect(e, l, now) {
		return
	}
	if at := r.live.pickTrial(l.queue, canMove, now); at >= 0 {
		l.promote(at)
		r.evict(e, l, now)
	}
}

// tryReconnect makes one rejected client reconnect if a trial is due, and reports whether it has found one. The tokens of a whole fleet may have
// expired, and only a client that reconnects shows whether the nodes accept a new one.
func (r *Reconciler) tryReconnect(e *eviction, l *lane, now time.Time) bool {
	if !r.tracker.takeTrial(l.destination, now) {
		return false
	}
	rejected := func(c served.Conn) bool { return isRejection(r.live.failureOf(c).reason) && canMove(c) }
	at := slices.IndexFunc(l.queue, rejected)
	if at < 0 {
		return false
	}
	r.live.giveUp(l.queue[at])
	l.promote(at)
	r.evict(e, l, now)
	return true
}

// canMove reports whether a connection is open and has no lasting obstacle to a live move.
func canMove(c served.Conn) bool { return c.Info().State == served.Open && ownObstacle(c) == "" }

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
