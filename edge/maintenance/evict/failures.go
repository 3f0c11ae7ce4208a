package evict

import (
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// What follows a live move that has failed while the client's connection is intact, whatever the cause.
//
// The client is tried again later. It reconnects only if the failure is its own: the nodes keep rejecting it, or it has failed for some
// minutes, while other clients have moved. If nobody moves, a reconnect would fare no better, so the eviction pauses.

const (
	// The pause before the next attempt doubles from firstRetry to lastRetry. That gives four attempts in the first minute. At three nodes
	// each, they stay below the 15 CONNECTs a minute at which EMQX's flapping detection bans a client by default.
	firstRetry = 5 * time.Second
	lastRetry  = time.Minute
	// maxFailing is how long a client may fail while others move.
	maxFailing = 3 * time.Minute
	// maxRejections is how often in a row the nodes may reject it meanwhile, which takes 15 s.
	maxRejections = 3
	// Nobody can move if minStuck clients have failed, and none has moved for stuckAfter since the first of them.
	minStuck   = 5
	stuckAfter = 5 * time.Second
)

// failure is a client that has stayed where it was.
type failure struct {
	since, latest time.Time // Its first and its latest failure.
	retry         time.Time // When it may be tried again.
	pause         time.Duration
	reason        string // The latest one.
	rejections    int    // In a row, up to the latest failure.
	own           bool   // Others have moved just after one of its failures.
	hopeless      bool   // It is to reconnect.
}

// isRejection reports whether nodes have responded to the client's CONNECT and not taken it. Waiting is unlikely to change that.
func isRejection(reason string) bool {
	return reason == served.Refused || reason == served.SessionMissing
}

// record is how the live moves within an upstream have fared lately. It tells the failures of single clients from an outage.
type record struct {
	moved       time.Time // When the latest success began.
	reconnected time.Time // When the latest client that had to reconnect was accepted.
	lastLive    time.Time // When the latest live move succeeded.
	relented    time.Time // The same for a client that had been rejected before.
	outageEnded time.Time // The failures until then say nothing about their clients.

	run failureRun
}

// failureRun is the clients that have failed since the latest success, except those whose failures are their own.
type failureRun struct {
	clients int
	since   time.Time // The first of their failures.
	reason  string    // The latest one.
}

// isStuck reports whether nobody can move.
func (r *record) isStuck(now time.Time) bool {
	return r.run.clients >= minStuck && now.Sub(r.run.since) >= stuckAfter
}

// succeeded takes a live move or a login that began at a time. It says nothing about later failures.
func (r *record) succeeded(began, now time.Time) {
	if began.After(r.moved) {
		r.moved = began
	}
	if began.Before(r.run.since) {
		return
	}
	if r.isStuck(now) {
		r.outageEnded = now
	}
	r.run = failureRun{}
}

// movedLive takes a live move that has succeeded. before is the client's latest failure, or zero.
func (r *record) movedLive(before failure, began, now time.Time) {
	r.succeeded(began, now)
	r.lastLive = now
	if before.rejections > 0 {
		r.relented = now
	}
}

// blames reports whether what has happened since a client's latest failure shows that the cause lies with that client.
func (r *record) blames(f failure) bool {
	othersMoved := f.latest.After(r.outageEnded) && !r.moved.Before(f.latest)
	return f.own || othersMoved || r.onlyReconnectsWork(f)
}

// onlyReconnectsWork reports whether the nodes accept the new logins of clients but none that is repeated, as when all tokens have expired.
func (r *record) onlyReconnectsWork(f failure) bool {
	return f.rejections > 0 && !r.reconnected.Before(f.latest) && r.lastLive.Before(f.since)
}

// failed takes a failed attempt, and returns the client's new state. before is zero for its first failure. isLast says that no other client is
// left whose success could show more.
func (r *record) failed(before failure, reason string, isLast bool, now time.Time) failure {
	f := failure{since: now, latest: now, pause: firstRetry, reason: reason}
	if !before.since.IsZero() {
		f.since, f.pause, f.own = before.since, min(2*before.pause, lastRetry), r.blames(before)
	}
	f.retry = now.Add(f.pause)
	if isRejection(reason) {
		f.rejections = before.rejections + 1
	}
	counted := r.run.clients > 0 && !before.latest.Before(r.run.since)
	if !f.own && !counted {
		r.count(reason, now)
	}
	amongLastFew := isLast && r.run.clients < minStuck
	othersMove := f.own && !r.isStuck(now)
	f.hopeless = r.persists(before, f, now) && (othersMove || amongLastFew)
	return f
}

// persists reports whether further attempts with a client are unlikely to end differently.
func (r *record) persists(before, f failure, now time.Time) bool {
	if now.Sub(f.since) >= maxFailing {
		return true
	}
	if rejectionsPass := now.Sub(r.relented) < maxFailing; rejectionsPass {
		return false
	}
	needsNewLogin := f.rejections > 1 && r.onlyReconnectsWork(before)
	return f.rejections >= maxRejections || needsNewLogin
}

func (r *record) count(reason string, now time.Time) {
	if r.run.clients == 0 {
		r.run.since = now
	}
	r.run.clients++
	r.run.reason = reason
}

func (m *liveMoves) recordOf(upstream string) *record {
	if m.records[upstream] == nil {
		m.records[upstream] = new(record)
	}
	return m.records[upstream]
}

// noteReturns adds the clients that had to reconnect and have been accepted since the previous call.
func (r *Reconciler) noteReturns(now time.Time) {
	for upstream, rec := range r.live.records {
		if at := r.tracker.latestReturn(upstream); at.After(rec.reconnected) {
			rec.reconnected = at
			rec.succeeded(at, now)
		}
	}
}

// failureOf returns the zero value for a client that has not failed.
func (m *liveMoves) failureOf(c served.Conn) failure {
	i := c.Info()
	return m.failed[idOf(&i)]
}

// isExcused reports whether a client has been rejected while others have moved live. If it is refused when it reconnects, that says nothing new
// about the upstream.
func (m *liveMoves) isExcused(i *served.Info) bool {
	f, rec := m.failed[idOf(i)], m.records[i.Upstream]
	return f.hopeless && f.own && f.rejections > 0 && rec != nil && rec.lastLive.After(f.since)
}

// giveUp makes a client that has failed reconnect at its next turn.
func (m *liveMoves) giveUp(c served.Conn) {
	i := c.Info()
	f := m.failed[idOf(&i)]
	f.hopeless = true
	m.failed[idOf(&i)] = f
}
