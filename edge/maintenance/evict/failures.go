package evict

import (
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// A client whose live move has failed while its connection is intact is tried again later. It has to reconnect if it keeps failing
// while other clients move. If they all fail, the upstream's circuit breaker pauses the eviction instead, because a reconnect would fare no
// better. If too few clients are left to open the breaker, they reconnect too, rather than retry forever.

const (
	// The retry delay doubles from minRetryDelay to maxRetryDelay, which gives four attempts in the first minute. Even if each tries three
	// nodes, that stays below the 15 CONNECTs a minute at which EMQX's flapping detection bans a client by default.
	minRetryDelay = 5 * time.Second
	maxRetryDelay = time.Minute
	// maxFailingTime is how long a client may fail while others move.
	maxFailingTime = 3 * time.Minute
	// maxRejections is how often in a row the nodes may reject a client while others move. Three attempts take 15 s.
	maxRejections = 3
)

// failure is the retry state of a client whose live move has failed.
type failure struct {
	outcome       // Its latest attempt.
	conn          served.Conn
	since         time.Time // Its first failure. It is zero after [Reconciler.resetMovesIfIdle].
	nextAttempt   time.Time
	backoff       time.Duration // The time from its latest failure to nextAttempt.
	rejections    int           // How often in a row it was rejected.
	blamed        bool          // It failed both before and after another client's success, so the nodes are not the cause.
	mustReconnect bool          // It gets no further attempt, and is closed instead.
}

// isRejection reports whether the nodes have answered a live move's CONNECT, but have refused the login or lacked the session. Waiting
// rarely changes that.
func isRejection(reason string) bool {
	return reason == served.Refused || reason == served.SessionMissing
}

// recordFailure schedules a client's next attempt, or decides that it must reconnect. queued is how many other clients its queue has.
func (m *liveMoves) recordFailure(a *attempt, moveBreaker *breaker, queued int, now time.Time) {
	// If too many concurrent moves have exhausted this process, lower their limit (m.window) instead of counting a failure. An eviction with
	// a deadline may ignore the limit, so there the failure counts.
	tooManyAtOnce := a.result.Reason == served.LocalLimit && len(m.inFlight) > 0
	if tooManyAtOnce && !a.eviction.goal.hasDeadline() {
		m.window.shrinkTo(len(m.inFlight))
		return
	}
	before := m.failed[a.id.hash()]
	connectionIsBusy := a.result.Reason == served.Busy
	beganFailingRecently := now.Sub(before.since) < maxFailingTime // False at the first failure.
	busyWithPreviousAttempt := connectionIsBusy && beganFailingRecently
	if busyWithPreviousAttempt {
		before.nextAttempt = now.Add(minRetryDelay)
		m.failed[a.id.hash()] = before
		return
	}
	f := before.next(a, moveBreaker, now)
	if !f.blamed {
		moveBreaker.record(f.outcome, now)
	}
	// Waiting may help after all if the upstream has lately accepted another client that it had rejected.
	rejectionsAreTemporary := now.Sub(m.movedAfterRejection[a.from.Upstream]) < maxFailingTime
	rejectedTooOften := f.rejections >= maxRejections && !rejectionsAreTemporary
	failingTooLong := now.Sub(f.since) >= maxFailingTime
	outOfRetries := failingTooLong || rejectedTooOften
	tooFewToOpenBreaker := 1+queued+len(m.inFlight) < minFailures
	cannotOpenBreaker := f.blamed || tooFewToOpenBreaker
	f.mustReconnect = outOfRetries && cannotOpenBreaker && !moveBreaker.isOpen(now)
	m.failed[a.id.hash()] = f
}

// next returns the state of a client after one more failure.
func (f failure) next(a *attempt, moveBreaker *breaker, now time.Time) failure {
	next := failure{outcome: a.outcome(), conn: a.conn, since: now, backoff: minRetryDelay}
	if !f.since.IsZero() {
		next.since = f.since
		next.backoff = min(2*f.backoff, maxRetryDelay)
		next.blamed = f.blamed || moveBreaker.blameClient(f.outcome)
	}
	next.nextAttempt = now.Add(next.backoff)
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

// hasDisconnected reports whether the client of a failed attempt has since gone by itself.
func (m *liveMoves) hasDisconnected(o outcome) bool {
	c := m.failed[o.client].conn
	return c != nil && c.Info().State != served.Open
}

// markForReconnect makes a failed client reconnect, to test whether the nodes accept a fresh login. It clears blamed, so that a refusal of
// that login counts against the upstream.
func (m *liveMoves) markForReconnect(c served.Conn) {
	f := m.failureOf(c)
	f.mustReconnect = true
	f.blamed = false
	m.failed[f.client] = f
}
