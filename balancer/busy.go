package balancer

import (
	"errors"
	"time"
)

const (
	// maxBusyTime is how long an accepted login excuses closed connections. A port forwarder in front of a dead node closes them too.
	maxBusyTime = 10 * time.Second
	// probeGrace is how long the probe that restores an endpoint excuses them. It may have taken the last place that the endpoint's rate allowed.
	probeGrace = 2 * time.Second
	// A busy spell ends after maxBusyGap without a close, or when fewer than minBusyPercent of its connections were closed.
	maxBusyGap     = 20 * time.Second
	minBusyPercent = 10
)

// busySpell is a time in which an endpoint keeps closing new connections. It is only for views.
type busySpell struct {
	first, latest      time.Duration // The pool times of its closes.
	connects, failures uint64        // The endpoint's totals at the first one.
}

// noteBusy records a close that no client can have caused: that of a probe, or of a client that another endpoint has accepted.
func (e *endpointState) noteBusy() {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := e.pool.now()
	if !e.inBusySpell(now) {
		e.busy = busySpell{first: now, connects: e.connects.Load(), failures: e.failures.Load()}
	}
	e.busy.latest = now
}

// inBusySpell reports whether the latest spell still lasts. e.mu is held.
func (e *endpointState) inBusySpell(now time.Duration) bool {
	if e.busy.latest == 0 || now-e.busy.latest > maxBusyGap {
		return false
	}
	connects := e.connects.Load() - e.busy.connects
	failures := e.failures.Load() - e.busy.failures
	return 100*failures >= minBusyPercent*connects
}

// isBusy reports whether a failure only shows that the endpoint limits its new connections, as EMQX does with max_conn_rate. Taking it out of
// use would waste its capacity just when most clients need it.
func (e *endpointState) isBusy(err error) bool {
	if !errors.Is(err, ErrUnanswered) {
		return false
	}
	if isRecent(&e.restoredAt, e.pool.now(), probeGrace) {
		return true
	}
	at := time.Duration(e.loggedInAt.Load())
	return at != 0 && e.pool.now()-at <= min(e.pool.current.Load().FailTimeout, maxBusyTime)
}

// NoteLogin records that the endpoint at addr, if the pool has one, has accepted the login of a check. That login may have taken the last
// place that the endpoint's rate allowed, so it counts like a client's.
func (p *Pool) NoteLogin(addr string) {
	for _, m := range p.current.Load().members {
		if m.Addr == addr {
			m.state.noteLogin()
		}
	}
}

// noteLogin records that the endpoint has accepted a client. If logins are slow, it closes connections before it accepts the first one, and
// is ejected for that. The login shows that it was only busy, although it began before the ejection.
func (e *endpointState) noteLogin() {
	e.loggedInAt.Store(timestamp(e.pool.now()))
	if !e.ejected() {
		return
	}
	e.mu.Lock()
	ejection, wasBusy := e.ejections.Load(), e.unanswered
	e.mu.Unlock()
	if wasBusy {
		e.restore(ejection, serves, "a connection succeeded")
	}
}
