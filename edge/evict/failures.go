package evict

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// What follows a live move that has failed while the client's connection is intact, whatever the cause.
//
// The client is tried again later. It reconnects only if the failure is its own: the nodes have rejected it twice, or it has failed for some
// minutes, while other clients have moved. If nobody moves, a reconnect would fare no better, so the eviction pauses.

const (
	// The pause before the next attempt doubles from firstRetry to lastRetry. That gives four attempts in the first minute. At three nodes
	// each, they stay below the 15 CONNECTs a minute at which EMQX's flapping detection bans a client by default.
	firstRetry = 5 * time.Second
	lastRetry  = time.Minute
	// maxFailing is how long a client may fail while others move.
	maxFailing = 3 * time.Minute
	// Nobody can move if minStuck clients have failed, and none has moved for stuckAfter since the first of them.
	minStuck   = 5
	stuckAfter = 5 * time.Second
	// stuckTrialInterval is the time between two attempts while an eviction is paused for that reason.
	stuckTrialInterval = time.Second
)

// failure is a client that has stayed where it was.
type failure struct {
	since    time.Time // Its first failure.
	retry    time.Time // When it may be tried again.
	pause    time.Duration
	reason   string // The latest one.
	hopeless bool   // It is to reconnect.
}

// isRejection reports whether nodes have responded to the client's CONNECT and not taken it. Waiting is unlikely to change that.
func isRejection(reason string) bool {
	return reason == served.Refused || reason == served.SessionMissing
}

// failureRun is the clients of an eviction that have failed for the first time since another client was last seen to move.
type failureRun struct {
	lastMove  time.Time // A live move has succeeded, or a client that reconnected has been accepted.
	clients   int
	since     time.Time // The first of their failures.
	reason    string    // The latest one.
	nextTrial time.Time
}

// end notes that a client has moved.
func (run *failureRun) end(now time.Time) { *run = failureRun{lastMove: now} }

// add takes a failed attempt, and returns the client's new state. before is zero for its first failure.
func (run *failureRun) add(before failure, reason string, now time.Time) failure {
	if reason == served.Busy && before.reason != "" { // Its previous attempt is still winding down.
		reason = before.reason
	}
	run.reason = reason
	if before.since.IsZero() {
		if run.clients == 0 {
			run.since = now
		}
		run.clients++
		return failure{since: now, retry: now.Add(firstRetry), pause: firstRetry, reason: reason}
	}
	rejectedAgain := isRejection(before.reason) && isRejection(reason)
	persists := rejectedAgain || now.Sub(before.since) >= maxFailing
	othersMove := run.lastMove.After(before.since) || run.clients < minStuck
	pause := min(2*before.pause, lastRetry)
	return failure{since: before.since, retry: now.Add(pause), pause: pause, reason: reason, hopeless: persists && othersMove}
}

// whyStuck returns why an eviction has to pause because nobody can move, or "".
func (e *eviction) whyStuck(now time.Time) string {
	run := &e.failures
	stuck := run.clients >= minStuck && now.Sub(run.since) >= stuckAfter
	if !stuck || !e.goal.Live || e.goal.hasDeadline() { // A node that is about to stop cannot keep its clients anyway.
		return ""
	}
	return "no client can move live, because " + explain(run.reason)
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

// tryStuck makes the attempts of a lane that is paused because nobody can move. Nothing else would show that this has changed.
func (r *Reconciler) tryStuck(e *eviction, l *lane, now time.Time) {
	if now.Before(e.failures.nextTrial) {
		return
	}
	e.failures.nextTrial = now.Add(stuckTrialInterval)
	canMove := func(c served.Conn) bool { return c.Info().State == served.Open && ownObstacle(c) == "" }
	if !slices.ContainsFunc(l.queue, canMove) {
		e.failures = failureRun{lastMove: e.failures.lastMove} // The pause would save no connection any more.
		return
	}
	// The tokens of a whole fleet may have expired. Only a client that reconnects shows whether the nodes accept a new one.
	rejected := func(c served.Conn) bool { return isRejection(r.live.failureOf(c).reason) && canMove(c) }
	if at := slices.IndexFunc(l.queue, rejected); at >= 0 && r.tracker.takeTrial(l.destination, now) {
		r.live.giveUp(l.queue[at])
		l.promote(at)
		r.evict(e, l, now)
		return
	}
	due := func(c served.Conn) bool { return r.live.isDue(c, now) && canMove(c) }
	if at := slices.IndexFunc(l.queue, due); at >= 0 {
		l.promote(at)
		r.evict(e, l, now)
	}
}

// failureOf returns the zero value for a client that has not failed.
func (m *liveMoves) failureOf(c served.Conn) failure {
	i := c.Info()
	return m.failed[idOf(&i)]
}

func (m *liveMoves) isDue(c served.Conn, now time.Time) bool {
	return !now.Before(m.failureOf(c).retry)
}

// giveUp makes a client that has failed reconnect at its next turn.
func (m *liveMoves) giveUp(c served.Conn) {
	i := c.Info()
	f := m.failed[idOf(&i)]
	f.hopeless = true
	m.failed[idOf(&i)] = f
}
