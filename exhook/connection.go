package exhook

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/tlserror"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// This file keeps the first HTTP/2 connection to each provider open. Each dial takes a lease from the balancer's pool, and the lease's
// outcome tells the pool about the provider's health. additional.go opens more connections while the first is full.

// healthUnchanged is the pool's neutral outcome: despite its name, Broken does not count as a failure.
const healthUnchanged = balancer.Broken

// dialRequest asks [Upstream.Run] to dial a provider, because the event loop must not block.
type dialRequest struct {
	provider *provider
	lease    balancer.Lease
	settings *Settings   // The settings at the time of the request.
	beside   *connection // For an additional connection, the provider's first one. Otherwise nil.
}

// maintainConnection reports whether a provider's connection is ready and has the configured :authority. If not, it dials after the
// backoff, or gracefully closes the outdated connection.
func (s *providerSet) maintainConnection(p *provider, now time.Time) (usable bool) {
	s.shortenBackoff(p, now)
	switch {
	case p.conn == nil && !now.Before(p.nextDialAt):
		s.connect(p)
	case !p.ready:
		return false
	case s.authorityChanged(p):
		p.conn.Drain() // The new :authority may lead to another server, which needs OnProviderLoaded first.
	default:
		p.settings = s.rules.Settings // The connection is valid for these too.
		return true
	}
	return false
}

func (s *providerSet) authorityChanged(p *provider) bool {
	reloaded := p.settings != s.rules.Settings
	return reloaded && p.settings.Authority(p.addr) != s.rules.Authority(p.addr)
}

// closeGracefully opens no more connections, and closes each one when its calls have ended.
func (s *providerSet) closeGracefully() {
	s.stopping = true
	for conn := range s.connections {
		conn.Drain()
	}
}

// close opens no more connections, and closes all of them now.
func (s *providerSet) close() {
	s.stopping = true
	for conn := range s.connections {
		conn.Close()
	}
	for len(s.dials) > 0 { // Run no longer receives them
		d := <-s.dials
		d.lease.Done(healthUnchanged)
	}
}

// connect asks [Upstream.Run] to dial the provider. If the channel of requests is full, the next tick asks again.
func (s *providerSet) connect(p *provider) {
	if p.dialling || s.stopping {
		return
	}
	lease, _ := s.pool.Take(p.id) // A manually drained endpoint is dialled too. It gets the zero Lease, which does nothing.
	select {
	case s.dials <- dialRequest{provider: p, lease: lease, settings: s.rules.Settings}:
		p.dialling = true
	default:
		lease.Done(healthUnchanged)
	}
}

// maxUrgentBackoff caps the backoff for a provider that no other can replace. Such a provider should get calls within a second of its
// return. The value is well below a second, because each retry also waits for the next tick.
const maxUrgentBackoff = 400 * time.Millisecond

// shortenBackoff applies maxUrgentBackoff to the provider's next dial and to its retries of OnProviderLoaded.
func (s *providerSet) shortenBackoff(p *provider, now time.Time) {
	latest := now.Add(maxUrgentBackoff)
	if p.conn == nil && p.nextDialAt.After(latest) && !s.replaceable(p) {
		p.nextDialAt = latest
	}
	for i := range p.hookLoads {
		if l := &p.hookLoads[i]; l.state == loadFailed && l.retryAt.After(latest) && !s.replaceable(p) {
			l.retryAt = latest
		}
	}
}

// replaceable reports whether another provider works and takes all the calls that p is known to take.
func (s *providerSet) replaceable(p *provider) bool {
	return slices.ContainsFunc(s.all, func(other *provider) bool {
		hasProblem := func(l outgoingLoad) bool { return l.problem != "" }
		if other == p || !other.ready || len(other.unimplemented) > 0 || slices.ContainsFunc(other.hookLoads, hasProblem) {
			return false
		}
		for v := hook.V1; v <= hook.V3; v++ {
			hooksDiffer := p.hasRegisteredHooks(v) && !slices.EqualFunc(p.hookSpecs[v], other.hookSpecs[v], sameSpec)
			onlyOtherNeedsConversion := p.speaksNatively(v) && other.versions.needsConversion(v)
			if hooksDiffer || onlyOtherNeedsConversion {
				return false
			}
		}
		return s.pool.InUse(other.id)
	})
}

// connectionOpened gives a dialled connection to its provider. The connection takes no calls until it is ready.
func (s *providerSet) connectionOpened(d dialRequest, conn *connection, took time.Duration) {
	s.connections[conn] = struct{}{}
	if d.beside != nil {
		s.additionalDialled(d, conn, nil)
		return
	}
	p := d.provider
	p.dialling = false
	if p.removed || s.stopping {
		d.lease.Done(healthUnchanged)
		conn.Close()
		return
	}
	p.conn, p.ready, p.hookLoadsDone, p.lease, p.dialDuration = conn, false, false, d.lease, took
	p.settings = d.settings
}

func (s *providerSet) dialFailed(d dialRequest, err error) {
	if d.beside != nil {
		s.additionalDialled(d, nil, err)
		return
	}
	outcome := dial.Outcome(err)
	if tlserror.Of(err).Has(tlserror.NoApplicationProtocol) {
		// The cause is not wrapped, because the status would then show only the cause, without the remedy.
		err = fmt.Errorf("the endpoint offers only HTTP/1.1, but gRPC needs HTTP/2 (%s): enable HTTP/2 in it, or use its gRPC port",
			balancer.Describe(err))
	}
	d.lease.DoneError(outcome, err)
	d.provider.dialling = false
	s.backOff(d.provider, err)
}

// connectionChanged is called when a connection becomes ready, has a free stream again, stops taking calls or is closed.
func (s *providerSet) connectionChanged(p *provider, conn *connection) {
	s.wake()
	if conn.Closed() {
		delete(s.connections, conn)
		s.budget.Release(budget.Call, conn.charge)
	}
	switch {
	case p.conn != conn:
		if additional := p.additional.find(conn); additional != nil { // Any other connection only finishes its calls.
			s.additionalChanged(p, additional)
		}
	case conn.Ready():
		if !p.ready {
			s.markReady(p)
		}
	case p.ready || conn.Closed():
		s.handleDisconnect(p, conn)
	}
}

func (s *providerSet) markReady(p *provider) {
	p.ready, p.readyChangedAt, p.err = true, time.Now(), nil
	p.lease.Established(p.dialDuration)
	p.lease.Done(healthUnchanged) // Established has reported the success.
	if !p.redialsAfterGoAway {    // GOAWAY is routine: an nginx in front of the provider sends it every 1,000 calls.
		s.log.add(slog.LevelInfo, "connected to "+s.rules.aProvider(), "endpoint", p.addr)
	}
	p.redialsAfterGoAway = false
}

// handleDisconnect reports the end of a connection to the pool, and reconnects: at once after GOAWAY, and otherwise with backoff.
func (s *providerSet) handleDisconnect(p *provider, conn *connection) {
	lasted, wasReady := time.Since(p.readyChangedAt), p.ready
	p.conn, p.ready, p.hookLoadsDone = nil, false, false
	p.additional.drainAll()
	clear(p.hookLoads)
	clear(p.unimplemented)
	err := conn.Err()
	finishingCalls := !conn.Closed()
	graceful := finishingCalls || errors.Is(err, grpcrelay.ErrGoAway)
	if conn.Unresponsive() {
		graceful, err = false, grpcrelay.ErrUnresponsive
	}
	switch {
	case s.stopping:
		p.lease.Done(healthUnchanged)
		return
	case !wasReady:
		p.lease.DoneError(balancer.ConnectFailed, err)
	case !graceful:
		if lease, takeErr := s.pool.Take(p.id); takeErr == nil {
			// No ejection, because a single call may have broken the connection. If the provider is gone, the next dial fails.
			lease.DoneError(balancer.Unserved, err)
		}
	}
	if graceful {
		err = errReadableGoAway
	}
	if !wasReady {
		s.backOff(p, err)
		return
	}
	p.readyChangedAt = time.Now()
	if graceful && (conn.used || lasted > renewAfter) {
		p.redialsAfterGoAway, p.dialAttempts, p.nextDialAt = true, 0, p.readyChangedAt
		s.connect(p)
		return
	}
	if lasted > stableAfter {
		p.dialAttempts = 0
	}
	s.logLost(p, err)
	s.backOff(p, err)
}

func (s *providerSet) logLost(p *provider, err error) {
	s.log.add(slog.LevelInfo, "lost the connection to "+s.rules.aProvider(), "endpoint", p.addr, "reason", err.Error())
}

var errReadableGoAway = errors.New("the server closed the connection gracefully (GOAWAY)")

const (
	// stableAfter is how long a connection must have lasted for the backoff to be reset.
	stableAfter = 10 * time.Second
	// renewAfter is how long a connection without calls must have lasted to be replaced at once after GOAWAY. Without this limit, a
	// provider that sends GOAWAY on every new connection would be dialled in a tight loop.
	renewAfter = 500 * time.Millisecond
)

// backOff schedules the next dial, with exponential backoff and jitter.
func (s *providerSet) backOff(p *provider, err error) {
	if p.redialsAfterGoAway {
		p.redialsAfterGoAway = false
		s.logLost(p, errReadableGoAway)
	}
	p.err = err
	const first, longest = 100 * time.Millisecond, 5 * time.Second
	backoff := min(first<<min(p.dialAttempts, 10), longest)
	const warnAtAttempt = 4
	if p.dialAttempts == 0 { // The first retry is extra quick.
		backoff /= 2
	}
	p.dialAttempts++
	p.nextDialAt = time.Now().Add(backoff/2 + rand.N(backoff/2))
	if p.dialAttempts == warnAtAttempt {
		s.log.add(slog.LevelWarn, "cannot connect to "+s.rules.aProvider(), "endpoint", p.addr, "reason", fmt.Sprint(err))
	}
}
