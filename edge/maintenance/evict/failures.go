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
	since, latest  time.Time // Its first and its latest failure.
	retry          time.Time // When it may be tried again.
	pause          time.Duration
	reason         string // The latest one.
	rejections     int    // In a row, up to the latest failure.
	clientSpecific bool   // Others have moved just after one of its failures.
	mustReconnect  bool   // It is to reconnect.
}

// isRejection reports whether nodes have responded to the client's CONNECT and not taken it. Waiting is unlikely to change that.
func isRejection(reason string) bool {
	return reason == served.Refused || reason == served.SessionMissing
}

// moveHistory is how the live moves within an upstream have fared lately. It tells the failures of single clients from an outage.
type moveHistory struct {
	successBegan   time.Time // When the latest success began.
	reconnected    time.Time // When the latest client that had to reconnect was accepted.
	lastLive       time.Time // When the latest live move succeeded.
	rejectionEnded time.Time // The same for a client that had been rejected before.
	outageEnded    time.Time // The failures until then say nothing about their clients.

	run failureRun
}

// failureRun is the clients that have failed since the latest success, except those whose failures are their own.
type failureRun struct {
	clients int
	since   time.Time // The first of their failures.
	reason  string    // The latest one.
}

// isStuck reports whether nobody can move.
func (h *moveHistory) isStuck(now time.Time) bool {
	return h.run.clients >= minStuck && now.Sub(h.run.since) >= stuckAfter
}

// succeeded takes a live move or a login that began at a time. It says nothing about later failures.
func (h *moveHistory) succeeded(began, now time.Time) {
	if began.After(h.successBegan) {
		h.successBegan = began
	}
	if began.Before(h.run.since) {
		return
	}
	if h.isStuck(now) {
		h.outageEnded = now
	}
	h.run = failureRun{}
}

// movedLive takes a live move that has succeeded. before is the client's latest failure, or zero.
func (h *moveHistory) movedLive(before failure, began, now time.Time) {
	h.succeeded(began, now)
	h.lastLive = now
	if before.rejections > 0 {
		h.rejectionEnded = now
	}
}

// blames reports whether what has happened since a client's latest failure shows that the cause lies with that client.
func (h *moveHistory) blames(f failure) bool {
	othersMoved := f.latest.After(h.outageEnded) && !h.successBegan.Before(f.latest)
	return f.clientSpecific || othersMoved || h.onlyReconnectsWork(f)
}

// onlyReconnectsWork reports whether the nodes accept the new logins of clients but none that is repeated, as when all tokens have expired.
func (h *moveHistory) onlyReconnectsWork(f failure) bool {
	return f.rejections > 0 && !h.reconnected.Before(f.latest) && h.lastLive.Before(f.since)
}

// failed takes a failed attempt, and returns the client's new state. before is zero for its first failure. isLast says that no other client is
// left whose success could show more.
func (h *moveHistory) failed(before failure, reason string, isLast bool, now time.Time) failure {
	f := failure{since: now, latest: now, pause: firstRetry, reason: reason}
	if !before.since.IsZero() {
		f.since, f.pause, f.clientSpecific = before.since, min(2*before.pause, lastRetry), h.blames(before)
	}
	f.retry = now.Add(f.pause)
	if isRejection(reason) {
		f.rejections = before.rejections + 1
	}
	counted := h.run.clients > 0 && !before.latest.Before(h.run.since)
	if !f.clientSpecific && !counted {
		h.count(reason, now)
	}
	amongLastFew := isLast && h.run.clients < minStuck
	othersMove := f.clientSpecific && !h.isStuck(now)
	f.mustReconnect = h.persists(before, f, now) && (othersMove || amongLastFew)
	return f
}

// persists reports whether further attempts with a client are unlikely to end differently.
func (h *moveHistory) persists(before, f failure, now time.Time) bool {
	if now.Sub(f.since) >= maxFailing {
		return true
	}
	if rejectionsPass := now.Sub(h.rejectionEnded) < maxFailing; rejectionsPass {
		return false
	}
	needsNewLogin := f.rejections > 1 && h.onlyReconnectsWork(before)
	return f.rejections >= maxRejections || needsNewLogin
}

func (h *moveHistory) count(reason string, now time.Time) {
	if h.run.clients == 0 {
		h.run.since = now
	}
	h.run.clients++
	h.run.reason = reason
}

func (m *liveMoves) historyOf(upstream string) *moveHistory {
	if m.histories[upstream] == nil {
		m.histories[upstream] = new(moveHistory)
	}
	return m.histories[upstream]
}

// noteReturns adds the clients that had to reconnect and have been accepted since the previous call.
func (r *Reconciler) noteReturns(now time.Time) {
	for upstream, history := range r.live.histories {
		if at := r.tracker.latestReturn(upstream); at.After(history.reconnected) {
			history.reconnected = at
			history.succeeded(at, now)
		}
	}
}

// failureOf returns the zero value for a client that has not failed.
func (m *liveMoves) failureOf(c served.Conn) failure {
	info := c.Info()
	return m.failed[idOf(&info)]
}

// isExcused reports whether a client has been rejected while others have moved live. If it is refused when it reconnects, that says nothing new
// about the upstream.
func (m *liveMoves) isExcused(info *served.Info) bool {
	f, history := m.failed[idOf(info)], m.histories[info.Upstream]
	return f.mustReconnect && f.clientSpecific && f.rejections > 0 && history != nil && history.lastLive.After(f.since)
}

// giveUp makes a client that has failed reconnect at its next turn.
func (m *liveMoves) giveUp(c served.Conn) {
	info := c.Info()
	f := m.failed[idOf(&info)]
	f.mustReconnect = true
	m.failed[idOf(&info)] = f
}
