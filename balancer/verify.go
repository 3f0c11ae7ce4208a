package balancer

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

const (
	verifyTimeout = 2 * time.Second // for one probe
	maxVerifying  = 64              // concurrent probes
	// failedProbesThatEject is how many probes in a row must fail before an endpoint is ejected (taken out of service). One failed probe
	// could be just a lost packet.
	failedProbesThatEject = 2
)

// Verify runs the probes of the passive health check until the context ends. It probes an endpoint that did not serve a client, to find out
// whether the endpoint or the client was at fault, and ejects the endpoint if two probes in a row fail. It also probes each ejected
// endpoint once per FailTimeout, to restore it. It opens no connections unless a probe is needed.
//
// When it returns, all goroutines that it started have ended. Only one Verify may run at a time.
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
		if !beat.Sleep(ctx, p.current.Load().verifyEvery()) { // The pause limits how many probes clients can cause.
			return
		}
	}
}

// verifyEvery returns the pause between rounds.
func (s *snapshot) verifyEvery() time.Duration {
	return max(min(time.Second, s.FailTimeout/4), 10*time.Millisecond)
}

// wakeVerify makes Verify look for endpoints that need a probe.
func (p *Pool) wakeVerify() { beat.Wake(p.probeRequests) }

func (p *Pool) makeAllProbesDue() {
	for _, m := range p.current.Load().members {
		m.state.makeProbeDue()
	}
	p.wakeVerify()
}

// Recheck makes Verify probe the selected endpoints at once, because another check has seen them stop or start. Recheck itself does not
// change their health.
func (p *Pool) Recheck(selected func(Endpoint) bool) {
	for _, m := range p.current.Load().members {
		if selected(m.Endpoint) {
			m.state.makeProbeDue()
			m.state.requestProbe()
		}
	}
}

// makeProbeDue moves the next probe of an ejected endpoint forward to now.
func (e *endpointState) makeProbeDue() {
	now := timestamp(e.pool.now())
	if at := e.nextProbeAt.Load(); at > now {
		e.nextProbeAt.CompareAndSwap(at, now)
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

// round starts the probes that are due, and requests another round if any endpoint needs one. If the slots run out, the next round begins
// where this round stopped.
func (v *verifier) round(ctx context.Context) {
	s := v.pool.current.Load()
	nextRound := v.pool.now() + s.verifyEvery()
	first := v.next
	for i := range s.members {
		at := (first + i) % len(s.members)
		e := s.members[at].state
		nextProbeAt := time.Duration(e.nextProbeAt.Load())
		needsProbe := nextProbeAt != notEjected || e.probeRequested.Load()
		if !needsProbe {
			continue
		}
		v.pool.wakeVerify()          // Request the next round.
		if nextProbeAt > nextRound { // A later round is early enough. notEjected is 0.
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

func (v *verifier) verify(ctx context.Context, e *endpointState) {
	began := v.pool.now()
	ejectionNumber := e.ejections.Load()
	e.probeRequested.Store(false)
	err := ProbeWithin(ctx, verifyTimeout, v.prober, e.addr)
	switch {
	case ctx.Err() != nil, IsInconclusive(err): // the result says nothing, so the probe is still needed
		e.requestProbe()
	case e.closedBecauseBusy(err): // The endpoint limits its connection rate, and further probes would only compete with clients.
		e.noteBusy()
	case isAlive(err):
		e.endAnySilence(v.pool.now() - began) // Stop avoiding it for an unanswered SYN.
		e.probeSucceeded(ejectionNumber)
	default:
		e.prolongAnySilence()
		e.recordProbe(err)
		if reason, ejected := e.probeFailed(err, began); ejected {
			e.notifyOutOfUse(reason)
		}
	}
}

// requestProbe makes Verify probe the endpoint, unless passive health is off. A pool's only endpoint is probed too: it is never ejected,
// but the result may explain its failures.
func (e *endpointState) requestProbe() {
	if !e.pool.current.Load().passiveHealthAppliesTo(e) {
		return
	}
	if e.probeRequested.CompareAndSwap(false, true) {
		e.pool.wakeVerify()
	}
}

// probeSucceeded records a successful probe. ejectionNumber is from when the probe began, so that it cannot end a later ejection.
func (e *endpointState) probeSucceeded(ejectionNumber uint32) {
	e.mu.Lock()
	e.failedProbes = 0
	e.mu.Unlock()
	e.recordProbe(nil)
	e.verifyPassedAt.Store(timestamp(e.pool.now()))
	e.endBackoff(passedProbe)
	if !e.offerTrial() { // With Options.Trials, the endpoint may have to serve a real request first.
		e.restore(ejectionNumber, passedProbe, "a probe succeeded")
	}
}

// probeFailed counts a failed probe that started at began, and reports whether it has ejected the endpoint. Two failures in a row eject an
// endpoint, unless it is the pool's only one. MaxEjected guards against a shared fault, so it may be exceeded if another endpoint responds.
func (e *endpointState) probeFailed(err error, began time.Duration) (reason string, ejected bool) {
	e.pool.ejecting.Lock()
	defer e.pool.ejecting.Unlock()
	e.mu.Lock()
	defer e.mu.Unlock()
	s := e.pool.current.Load()
	if !s.passiveHealthAppliesTo(e) {
		return "", false
	}
	if e.ejected() {
		e.probeError = Describe(err)
		e.nextProbeAt.Store(int64(began + s.FailTimeout))
		return "", false
	}
	e.failedProbes++
	if e.failedProbes < failedProbesThatEject {
		e.requestProbe()
		return "", false
	}
	if s.singleEndpoint {
		return "", false
	}
	recently := began - verifyTimeout // About when the previous probe began, if it timed out.
	if s.atMaxEjected() && !s.anotherResponded(e, recently) {
		e.failedProbes-- // the next failure decides
		e.requestProbe()
		return "", false
	}
	e.failedProbes = 0
	e.lastOutcome = Refused // Even after a timeout: with ConnectFailed, a mere TCP accept would restore the endpoint.
	e.cause = "probe failed: " + Describe(err)
	e.lastWasUnanswered = errors.Is(err, ErrUnanswered)
	e.recentFailures = nil
	e.eject(began, s.FailTimeout)
	return e.reason(s, e.pool.now()), true
}

// anotherResponded reports whether an endpoint in use, other than e, has served a client or passed a probe since the given time. If so, the
// fault is in e, and not in this host or in a shared dependency. Until it finds such an endpoint, it requests probes of the others.
func (s *snapshot) anotherResponded(e *endpointState, since time.Duration) bool {
	for _, t := range s.tiers {
		for _, c := range t.candidates {
			if c.endpoint == e || c.endpoint.unhealthy() {
				continue
			}
			respondedAt := time.Duration(max(c.endpoint.answeredAt.Load(), c.endpoint.verifyPassedAt.Load()))
			if respondedAt > since {
				return true
			}
			c.endpoint.requestProbe()
		}
	}
	return false
}
