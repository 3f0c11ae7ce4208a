package balancer

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

const (
	verifyTimeout = 2 * time.Second // of one probe
	maxVerifying  = 64              // concurrent probes
	// failedProbesThatEject is how many probes in a row must fail. Together with the client that was not served, that is enough to tell a
	// hung endpoint from a lost packet.
	failedProbesThatEject = 2
)

// Verify probes endpoints until the context ends: those that did not serve a client, if the client may be the cause, and each ejected one
// once per FailTimeout. If there are none, it opens no connections. When it returns, all goroutines that it started have ended. Only one
// Verify may run at a time.
func (p *Pool) Verify(ctx context.Context, prober Prober) {
	v := verifier{pool: p, prober: prober, slots: make(chan struct{}, maxVerifying)}
	defer v.probes.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.probeRequests:
		}
		v.round(ctx)
		if !beat.Sleep(ctx, p.current.Load().verifyEvery()) { // clients cannot cause more than one probe a second
			return
		}
	}
}

// verifyEvery returns the time between two rounds of Verify.
func (s *snapshot) verifyEvery() time.Duration {
	return max(min(time.Second, s.FailTimeout/4), 10*time.Millisecond)
}

// requestProbes makes Verify look for endpoints that need a probe.
func (p *Pool) requestProbes() { beat.Wake(p.probeRequests) }

// probeEjectedNow makes Verify probe every ejected endpoint at once.
func (p *Pool) probeEjectedNow() {
	for _, m := range p.current.Load().members {
		m.state.retryNow()
	}
	p.requestProbes()
}

// Recheck makes Verify probe some endpoints at once, because another check has seen them stop or start. The probes decide.
func (p *Pool) Recheck(changed func(Endpoint) bool) {
	for _, m := range p.current.Load().members {
		if changed(m.Endpoint) {
			m.state.retryNow()
			m.state.suspect()
		}
	}
}

// retryNow makes the next probe of an ejected endpoint due.
func (e *endpointState) retryNow() {
	now := timestamp(e.pool.now())
	if at := e.retryAt.Load(); at > now {
		e.retryAt.CompareAndSwap(at, now)
	}
}

// verifier is a running Verify.
type verifier struct {
	pool   *Pool
	prober Prober
	slots  chan struct{} // holds one element for each running probe
	probes sync.WaitGroup
	next   int // index of the member with which the next round begins
}

// round starts the probes that are due, and requests another round if any endpoint needs one. If there are too many, the next round begins
// with those that had no turn.
func (v *verifier) round(ctx context.Context) {
	s := v.pool.current.Load()
	nextRound := v.pool.now() + s.verifyEvery()
	first := v.next
	for i := range s.members {
		at := (first + i) % len(s.members)
		e := s.members[at].state
		retryAt := time.Duration(e.retryAt.Load())
		needsProbe := retryAt != 0 || e.suspected.Load()
		if !needsProbe {
			continue
		}
		v.pool.requestProbes()
		if retryAt > nextRound { // A later round is early enough.
			continue
		}
		if !e.verifying.CompareAndSwap(false, true) {
			continue // Its previous probe is still running.
		}
		select {
		case v.slots <- struct{}{}:
		default:
			e.verifying.Store(false)
			v.next = at
			return
		}
		v.probes.Go(func() {
			v.verify(ctx, e)
			e.verifying.Store(false)
			<-v.slots
		})
	}
}

// verify probes one endpoint and records the result.
func (v *verifier) verify(ctx context.Context, e *endpointState) {
	began := v.pool.now()
	ejection := e.ejections.Load()
	e.suspected.Store(false)
	err := ProbeWithin(ctx, verifyTimeout, v.prober, e.addr)
	switch {
	case ctx.Err() != nil, IsInconclusive(err): // the result says nothing, so the probe is still needed
		e.suspect()
	case e.isBusy(err): // Further probes would only take the places of clients.
		e.noteBusy()
	case isAlive(err):
		e.probedInSilence(true, v.pool.now()-began)
		e.probeSucceeded(ejection)
	default:
		e.probedInSilence(false, 0)
		e.recordProbe(err)
		if reason, ejected := e.probeFailed(err, began); ejected {
			e.pool.notify([]Change{e.change(false, reason)})
		}
	}
}

// suspect requests a probe. For the only endpoint of a pool the probe has no effect, but its result may explain why clients are not served.
func (e *endpointState) suspect() {
	if !e.pool.current.Load().countsFailuresOf(e) {
		return
	}
	if e.suspected.CompareAndSwap(false, true) {
		e.pool.requestProbes()
	}
}

// probeSucceeded records a successful probe that began during that ejection, if there was one.
func (e *endpointState) probeSucceeded(ejection uint32) {
	e.mu.Lock()
	e.failedProbes = 0
	e.mu.Unlock()
	e.recordProbe(nil)
	e.passedAt.Store(timestamp(e.pool.now()))
	e.endBackoff(true)
	if !e.offerTrial() {
		e.restore(ejection, probes, "a probe succeeded")
	}
}

// probeFailed counts a failed probe that began at that time. It reports whether that ejected the endpoint, and why. Two failures in a row
// eject an endpoint unless it is the only one. Beyond MaxEjected they do so only if another endpoint is seen to work.
func (e *endpointState) probeFailed(err error, began time.Duration) (reason string, ejected bool) {
	e.pool.ejecting.Lock()
	defer e.pool.ejecting.Unlock()
	e.mu.Lock()
	defer e.mu.Unlock()
	s := e.pool.current.Load()
	if !s.countsFailuresOf(e) {
		return "", false
	}
	if e.ejected() {
		e.probeError = Describe(err)
		e.retryAt.Store(int64(began + s.FailTimeout))
		return "", false
	}
	e.failedProbes++
	if e.failedProbes < failedProbesThatEject {
		e.suspect()
		return "", false
	}
	if s.single {
		return "", false
	}
	previousRound := began - verifyTimeout // The other endpoints may have been probed then.
	if s.atMaxEjected() && !s.anotherReacted(e, previousRound) {
		e.failedProbes-- // the next failure decides
		e.suspect()
		return "", false
	}
	e.failedProbes = 0
	e.why = Refused
	e.cause = "probe failed: " + Describe(err)
	e.unanswered = errors.Is(err, ErrUnanswered)
	e.recent = nil
	e.eject(began, s.FailTimeout)
	return e.reason(s, e.pool.now()), true
}

// anotherReacted reports whether an endpoint in use, other than e, has served a client or passed a probe since that time. If so, e hangs,
// and not this host or something that all endpoints depend on. If none has, they are probed to find out.
func (s *snapshot) anotherReacted(e *endpointState, since time.Duration) bool {
	for _, t := range s.tiers {
		for _, c := range t.candidates {
			if c.endpoint == e || c.endpoint.unhealthy() {
				continue
			}
			reactedAt := time.Duration(max(c.endpoint.answeredAt.Load(), c.endpoint.passedAt.Load()))
			if reactedAt > since {
				return true
			}
			c.endpoint.suspect()
		}
	}
	return false
}
