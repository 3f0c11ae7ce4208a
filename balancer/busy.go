package balancer

import (
	"errors"
	"time"
)

// An endpoint is busy if it works, but closes some new connections without a response, as EMQX does above its max_conn_rate. Such a close
// does not count against its health.
const (
	// A port forwarder in front of a dead node also closes connections. So an endpoint counts as busy only if it has accepted a login within
	// maxLoginAge.
	maxLoginAge = 10 * time.Second
	// It also counts as busy within probeGrace after a probe has restored it, because that probe counts towards max_conn_rate too.
	probeGrace = 2 * time.Second
	// A busyPeriod ends after maxBusyGap without a close, or when fewer than minBusyPercent of its connections were closed.
	maxBusyGap     = 20 * time.Second
	minBusyPercent = 10
)

// busyPeriod is a time in which an endpoint keeps closing new connections. It is only recorded for [EndpointStatus].BusyFor.
type busyPeriod struct {
	first, latest      time.Duration // The first and the latest close, on the clock of [Pool.now].
	connects, failures uint64        // The endpoint's totals at the first close.
}

// noteBusy begins or extends a busyPeriod. Call it only if no client can be to blame for the close: the connection belonged to a probe, or
// another endpoint has then accepted the same client.
func (e *endpointState) noteBusy() {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := e.pool.now()
	if !e.inBusyPeriod(now) {
		e.busy = busyPeriod{first: now, connects: e.connects.Load(), failures: e.failures.Load()}
	}
	e.busy.latest = now
}

// inBusyPeriod reports whether the latest busyPeriod still lasts. e.mu is held.
func (e *endpointState) inBusyPeriod(now time.Duration) bool {
	if e.busy.latest == 0 || now-e.busy.latest > maxBusyGap {
		return false
	}
	connects := e.connects.Load() - e.busy.connects
	failures := e.failures.Load() - e.busy.failures
	return 100*failures >= minBusyPercent*connects
}

// closedBecauseBusy reports whether err is a close by a busy endpoint. Ejecting that endpoint would waste capacity when it is needed most.
func (e *endpointState) closedBecauseBusy(err error) bool {
	if !errors.Is(err, ErrUnanswered) {
		return false
	}
	if isRecent(&e.restoredAt, e.pool.now(), probeGrace) {
		return true
	}
	at := time.Duration(e.loginAcceptedAt.Load())
	return at != 0 && e.pool.now()-at <= min(e.pool.current.Load().FailTimeout, maxLoginAge)
}

// NoteLogin records that the endpoint at addr, if it is in the pool, has accepted a login that mqedge made as a check. Such a login counts
// towards the endpoint's rate limit, so it is treated like a client's login.
func (p *Pool) NoteLogin(addr string) {
	for _, m := range p.current.Load().members {
		if m.Addr == addr {
			m.state.noteLogin()
		}
	}
}

// noteLogin records that the endpoint has accepted a login. If the endpoint was ejected for closing connections, it was only busy, and is
// restored. That holds even if the login began before the ejection: with slow logins, the ejection can precede the first CONNACK.
func (e *endpointState) noteLogin() {
	e.loginAcceptedAt.Store(timestamp(e.pool.now()))
	if !e.ejected() {
		return
	}
	e.mu.Lock()
	ejectionNumber := e.ejections.Load()
	ejectedForClosing := e.lastWasUnanswered
	e.mu.Unlock()
	if ejectedForClosing {
		e.restore(ejectionNumber, servedClient, "a connection succeeded")
	}
}
