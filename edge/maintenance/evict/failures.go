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
	since          time.Time     // Its first failure.
	latest         time.Time     // Its latest failure.
	retry          time.Time     // When it may be tried again.
	pause          time.Duration // From latest to retry.
	reason         string        // The reason of its latest failure.
	rejections     int           // How often in a row it was rejected, up to its latest failure.
	clientSpecific bool          // The cause lies with the client; see [moveHistory.blames].
	mustReconnect  bool          // It gets no further attempt, and is closed at its next turn.
}

// hasFailed reports whether f describes a failure. It is false for the zero value, and after [Reconciler.forgetMoves].
func (f failure) hasFailed() bool { return !f.since.IsZero() }

// isRejection reports whether nodes have responded to the client's CONNECT and not taken it. Waiting is unlikely to change that.
func isRejection(reason string) bool {
	return reason == served.Refused || reason == served.SessionMissing
}

// moveHistory is how the live moves within an upstream have fared lately. It tells the failures of single clients from an outage.
type moveHistory struct {
	successBegan   time.Time // When the latest successful live move or login began.
	reconnected    time.Time // When the latest client that had to reconnect was accepted.
	lastLive       time.Time // When the latest live move succeeded.
	rejectionEnded time.Time // When a client that had been rejected before has last moved live.
	outageEnded    time.Time // The failures until then say nothing about their clients.

	run failureRun
}

// failureRun is the clients that have failed since the latest success, except those whose failures are their own.
type failureRun struct {
	clients int
	since   time.Time // The first of their failures.
	reason  string    // The reason of the latest client that was counted.
}

// includes reports whether a client is already counted in the run.
func (r *failureRun) includes(f failure) bool {
	return r.clients > 0 && !f.latest.Before(r.since)
}

// add counts another client.
func (r *failureRun) add(reason string, now time.Time) {
	if r.clients == 0 {
		r.since = now
	}
	r.clients++
	r.reason = reason
}

// isStuck reports whether nobody can move: enough clients have failed, for long enough, without a success in between.
func (h *moveHistory) isStuck(now time.Time) bool {
	return h.run.clients >= minStuck && now.Sub(h.run.since) >= stuckAfter
}

// succeeded notes a successful live move or login. It ends the run of failures, unless it began before that run and so says nothing about it.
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

// movedLive notes a live move that has succeeded. before is the client's latest failure, or zero.
func (h *moveHistory) movedLive(before failure, began, now time.Time) {
	h.succeeded(began, now)
	h.lastLive = now
	if before.rejections > 0 {
		h.rejectionEnded = now
	}
}

// blames reports whether the cause of a failure lies with the client. That is so if another client has succeeded since, unless the failure
// was part of an outage. It is also so if the nodes want a new login. A client that was blamed once stays blamed.
func (h *moveHistory) blames(f failure) bool {
	if f.clientSpecific {
		return true
	}
	failedAfterOutage := f.latest.After(h.outageEnded)
	othersSucceededSince := !h.successBegan.Before(f.latest)
	if failedAfterOutage && othersSucceededSince {
		return true
	}
	return h.onlyReconnectsWork(f)
}

// onlyReconnectsWork reports whether the nodes accept the new logins of clients but none that is repeated, as when all tokens have expired.
func (h *moveHistory) onlyReconnectsWork(f failure) bool {
	wasRejected := f.rejections > 0
	othersReconnectedSince := !h.reconnected.Before(f.latest)
	nobodyMovedLive := h.lastLive.Before(f.since)
	return wasRejected && othersReconnectedSince && nobodyMovedLive
}

// failed notes a failed attempt, and returns the client's new state. before is zero for its first failure. isLast says that no other client is
// left whose success could show more.
//
// The client has to reconnect if its failure persists, and either other clients can move, or too few are left to show an outage.
func (h *moveHistory) failed(before failure, reason string, isLast bool, now time.Time) failure {
	f := h.nextFailure(before, reason, now)
	if !f.clientSpecific && !h.run.includes(before) {
		h.run.add(reason, now)
	}
	if !h.persists(before, f, now) {
		return f
	}
	othersMove := f.clientSpecific && !h.isStuck(now)
	amongLastFew := isLast && h.run.clients < minStuck
	f.mustReconnect = othersMove || amongLastFew
	return f
}

// nextFailure returns the state of a client after one more failure. Each failure doubles its pause, and any but a rejection ends its rejections in a row.
func (h *moveHistory) nextFailure(before failure, reason string, now time.Time) failure {
	f := failure{since: now, latest: now, pause: firstRetry, reason: reason}
	if before.hasFailed() {
		f.since = before.since
		f.pause = min(2*before.pause, lastRetry)
		f.clientSpecific = h.blames(before)
	}
	f.retry = now.Add(f.pause)
	if isRejection(reason) {
		f.rejections = before.rejections + 1
	}
	return f
}

// persists reports whether further attempts with a client are unlikely to end differently. That is so once it has failed for maxFailing.
// Repeated rejections show it sooner, unless another rejected client has lately moved after all.
func (h *moveHistory) persists(before, f failure, now time.Time) bool {
	if now.Sub(f.since) >= maxFailing {
		return true
	}
	rejectionsAreTemporary := now.Sub(h.rejectionEnded) < maxFailing
	if rejectionsAreTemporary {
		return false
	}
	needsNewLogin := f.rejections > 1 && h.onlyReconnectsWork(before)
	return f.rejections >= maxRejections || needsNewLogin
}

// noteFailure notes an attempt after which the client has stayed. It is no failure of the client if this process has begun too many moves at
// once, or if the client's previous attempt still had the connection. isLast is as for [moveHistory.failed].
func (m *liveMoves) noteFailure(a *attempt, isLast bool, now time.Time) {
	others := len(m.inFlight)
	tooManyAtOnce := a.result.Reason == served.LocalLimit && others > 0
	canSlowDown := !a.eviction.goal.hasDeadline()
	if tooManyAtOnce && canSlowDown {
		m.window.shrinkTo(others)
		return
	}
	before := m.failed[a.id]
	failedLately := before.hasFailed() && now.Sub(before.since) < maxFailing
	previousAttemptLingers := a.result.Reason == served.Busy && failedLately
	if previousAttemptLingers {
		before.retry = now.Add(firstRetry)
		m.failed[a.id] = before
		return
	}
	m.failed[a.id] = m.historyOf(a.from.Upstream).failed(before, a.result.Reason, isLast, now)
}

func (m *liveMoves) historyOf(upstream string) *moveHistory {
	if m.histories[upstream] == nil {
		m.histories[upstream] = new(moveHistory)
	}
	return m.histories[upstream]
}

// noteReturns counts it as a success if an upstream has accepted a client that had to reconnect, since the previous call.
func (r *Reconciler) noteReturns(now time.Time) {
	for upstream, history := range r.live.histories {
		if at := r.tracker.latestReturn(upstream); at.After(history.reconnected) {
			history.reconnected = at
			history.succeeded(at, now)
		}
	}
}

// failureOf returns the failure of a client, or the zero value if it has not failed.
func (m *liveMoves) failureOf(c served.Conn) failure {
	info := c.Info()
	return m.failed[idOf(&info)]
}

// isExcused reports whether a client has been rejected while others have moved live. If it is refused when it reconnects, that says nothing new
// about the upstream.
func (m *liveMoves) isExcused(info *served.Info) bool {
	f := m.failed[idOf(info)]
	rejectedForOwnFault := f.clientSpecific && f.rejections > 0
	if !f.mustReconnect || !rejectedForOwnFault {
		return false
	}
	history := m.histories[info.Upstream]
	othersMovedLive := history != nil && history.lastLive.After(f.since)
	return othersMovedLive
}

// giveUp makes a client that has failed reconnect at its next turn.
func (m *liveMoves) giveUp(c served.Conn) {
	info := c.Info()
	f := m.failed[idOf(&info)]
	f.mustReconnect = true
	m.failed[idOf(&info)] = f
}
