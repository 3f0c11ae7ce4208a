package balancer

import (
	"slices"
	"sync/atomic"
	"time"
)

// A dead host does not answer SYN, so a client would wait for the whole connect timeout. This file gives up earlier if another endpoint can
// take the client. An attempt is "overdue" once its SYN has had no answer for [portState.synWait]. If a [Watch] then ends the attempt, the
// endpoint is "silent", and new connections avoid it for a while.

const (
	// minSynWait is the minimum wait before another endpoint is considered (as in RFC 8305 section 5).
	minSynWait = 250 * time.Millisecond
	// maxSynWait is the wait for a distant endpoint. It leaves time to reach another endpoint within a second.
	maxSynWait = 700 * time.Millisecond
	// backupSynWait is the wait if only backup endpoints are left. The kernel sends SYN again after a second (RFC 6298 section 2.1), so
	// a single lost packet does not send a client to a backup.
	backupSynWait = time.Second + minSynWait
	// congestionTime is how long an endpoint does not count as an alternative after an attempt to connect to it was overdue.
	congestionTime = time.Second
	// silenceTime is how long a silent endpoint is avoided, unless it works earlier. It exceeds verifyTimeout, the timeout of a probe, so
	// that a failed probe can prolong the silence before it ends.
	silenceTime = verifyTimeout + time.Second
)

// portState records how one port of an endpoint answers attempts to connect. The times come from [Pool.now], and are 0 at first.
type portState struct {
	acceptedAt  atomic.Int64
	overdueAt   atomic.Int64 // when an attempt was last overdue
	connectTime atomic.Int64 // duration of the latest connect, or of the probe that ended a silence
}

func (p *portState) accepted(now, took time.Duration) {
	p.acceptedAt.Store(timestamp(now))
	p.connectTime.Store(int64(took))
}

// synWait returns how long an attempt may wait before it is overdue: twice the latest connect time, within the bounds.
func (p *portState) synWait() time.Duration {
	return min(max(2*time.Duration(p.connectTime.Load()), minSynWait), maxSynWait)
}

// isRecent reports whether at is set, and less than d ago.
func isRecent(at *atomic.Int64, now, d time.Duration) bool {
	t := time.Duration(at.Load())
	return t != 0 && now-t < d
}

// port returns the state of the endpoint's own port, or of a second port of its host, such as the WebSocket port.
func (e *endpointState) port(other bool) *portState {
	if other {
		return &e.otherPort
	}
	return &e.ownPort
}

// Watch decides whether an attempt to connect goes on waiting. It is an immutable copy of the [Search]'s state, so the attempt may run in
// a different goroutine.
type Watch struct {
	endpoint      *endpointState
	picked, unfit []EndpointID // The endpoints that the search has already tried, and those that its caller rules out.
	otherPort     bool
	mayGiveUp     bool
}

// Unanswered is called several times a second while the endpoint has not answered SYN. It returns ErrSilent if the attempt should end.
//
// A live endpoint also drops SYN when its accept queue is full. In a reconnect storm, going from one full queue to the next would only add
// load. So the attempt goes on if this endpoint still accepts other connections, or if all other endpoints have overdue attempts too.
func (w Watch) Unanswered(waited time.Duration) error {
	if w.endpoint == nil {
		return nil
	}
	port := w.endpoint.port(w.otherPort)
	now := w.endpoint.pool.now()
	synWait := port.synWait()
	if waited < synWait {
		return nil
	}
	port.overdueAt.Store(timestamp(now))
	mustStay := !w.mayGiveUp || w.endpoint.pool.current.Load().Strict // Strict keeps each client on a fixed endpoint.
	if mustStay {
		return nil
	}
	acceptsOthers := isRecent(&port.acceptedAt, now, synWait)
	if acceptsOthers || !w.hasAlternative(waited, now) {
		return nil
	}
	return ErrSilent
}

// hasAlternative reports whether another endpoint can be expected to accept the connection at once. A backup is an alternative to a primary
// endpoint only after backupSynWait.
func (w Watch) hasAlternative(waited, now time.Duration) bool {
	isAlternative := func(c candidate) bool { return w.isAlternative(c.endpoint, now) }
	isWatched := func(c candidate) bool { return c.endpoint == w.endpoint }
	tooEarlyForBackup := waited < backupSynWait
	for _, t := range w.endpoint.pool.current.Load().tiers {
		if slices.ContainsFunc(t.candidates, isAlternative) {
			return true
		}
		if tooEarlyForBackup && slices.ContainsFunc(t.candidates, isWatched) {
			return false
		}
	}
	return false
}

// isAlternative reports whether the search may still try this endpoint, and nothing suggests that it would fail or be slow as well.
func (w Watch) isAlternative(e *endpointState, now time.Duration) bool {
	tried := e == w.endpoint || slices.Contains(w.picked, e.id)
	if tried || slices.Contains(w.unfit, e.id) {
		return false
	}
	if e.unhealthy() || e.full(e.active.Load()) {
		return false
	}
	avoidedUntil := time.Duration(max(e.backoffUntil.Load(), e.silentUntil.Load()))
	if avoidedUntil > now {
		return false
	}
	congested := isRecent(&e.port(w.otherPort).overdueAt, now, congestionTime)
	return !congested
}

func (e *endpointState) beginSilence() { e.silentUntil.Store(int64(e.pool.now() + silenceTime)) }

// endAnySilence is called after a successful probe. A silent endpoint may just be distant, so later attempts allow for the probe's time.
func (e *endpointState) endAnySilence(probeTook time.Duration) {
	if e.silentUntil.Load() != 0 {
		e.ownPort.connectTime.Store(int64(probeTook))
		e.silentUntil.Store(0)
	}
}

// prolongAnySilence is called after a failed probe.
func (e *endpointState) prolongAnySilence() {
	if e.silentUntil.Load() != 0 {
		e.beginSilence()
	}
}

func (q *query) avoidsSilent(e *endpointState) bool {
	until := time.Duration(e.silentUntil.Load())
	return until != 0 && !q.ignoreBackoff && until > q.now()
}
