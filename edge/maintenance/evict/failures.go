package evict

import (
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// A client whose live move has failed while its connection is intact is tried again later. It reconnects only if the failure persists and
// is its own. During a fault, a reconnect would fare no better.

const (
	// The pause before the next attempt doubles from firstRetry to lastRetry. That gives four attempts in the first minute. At three nodes
	// each, they stay below the 15 CONNECTs a minute at which EMQX's flapping detection bans a client by default.
	firstRetry = 5 * time.Second
	lastRetry  = time.Minute
	// maxFailing is how long a client may fail while others move.
	maxFailing = 3 * time.Minute
	// maxRejections is how often in a row the nodes may reject it meanwhile, which takes 15 s.
	maxRejections = 3
)

// failure is a client that has stayed where it was.
type failure struct {
	outcome       // Of its latest attempt.
	conn          served.Conn
	since         time.Time     // Its first failure. It is zero after [Reconciler.forgetMoves].
	retry         time.Time     // When it may be tried again.
	pause         time.Duration // From its latest failure to retry.
	rejections    int           // How often in a row it was rejected.
	own           bool          // It has failed both before and after another client's success, so it says nothing about the nodes.
	mustReconnect bool          // It gets no further attempt, and is closed at its next turn.
}

// isRejection reports whether nodes have responded to the client's CONNECT and not taken it. Waiting is unlikely to change that.
func isRejection(reason string) bool {
	return reason == served.Refused || reason == served.SessionMissing
}

// noteFailure notes an attempt after which the client has stayed. It is no failure of the client if this process has begun too many moves at
// once, or if the client's previous attempt still had the connection. queued is how many other clients its lane has.
func (m *liveMoves) noteFailure(a *attempt, moves *breaker, queued int, now time.Time) {
	tooManyAtOnce := a.result.Reason == served.LocalLimit && len(m.inFlight) > 0
	if tooManyAtOnce && !a.eviction.goal.hasDeadline() {
		m.window.shrinkTo(len(m.inFlight))
		return
	}
	before := m.failed[a.id.hash()]
	previousAttemptLingers := a.result.Reason == served.Busy && now.Sub(before.since) < maxFailing
	if previousAttemptLingers {
		before.retry = now.Add(firstRetry)
		m.failed[a.id.hash()] = before
		return
	}
	f := before.next(a, moves, now)
	if !f.own {
		moves.record(f.outcome, now)
	}
	rejectionsPass := now.Sub(m.relented[a.from.Upstream]) < maxFailing
	persists := now.Sub(f.since) >= maxFailing || f.rejections >= maxRejections && !rejectionsPass
	tooFewToShowFault := 1+queued+len(m.inFlight) < minFailures
	f.mustReconnect = persists && (f.own || tooFewToShowFault) && !moves.isOpen(now)
	m.failed[a.id.hash()] = f
}

// next returns the state of a client after one more failure.
func (f failure) next(a *attempt, moves *breaker, now time.Time) failure {
	next := failure{outcome: a.outcome(), conn: a.conn, since: now, pause: firstRetry}
	if !f.since.IsZero() {
		next.since = f.since
		next.pause = min(2*f.pause, lastRetry)
		next.own = f.own || moves.blameClient(f.outcome)
	}
	next.retry = now.Add(next.pause)
	if isRejection(next.reason) {
		next.rejections = f.rejections + 1
	}
	return next
}

// failureOf returns the failure of a client, or the zero value if it has not failed.
func (m *liveMoves) failureOf(c served.Conn) failure {
	info := c.Info()
	return m.failed[idOf(&info).hash()]
}

// hasLeft reports whether the client of a failure has gone by itself, as a dead one does.
func (m *liveMoves) hasLeft(o outcome) bool {
	c := m.failed[o.client].conn
	return c != nil && c.Info().State != served.Open
}

// giveUp makes a client that has failed reconnect at its next turn, as a trial.
func (m *liveMoves) giveUp(c served.Conn) {
	f := m.failureOf(c)
	f.mustReconnect = true
	f.own = false
	m.failed[f.client] = f
}
