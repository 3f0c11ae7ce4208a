package balancer

import (
	"context"
	"sync"
	"time"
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
		select { // clients cannot cause more than one probe a second
		case <-ctx.Done():
			return
		case <-time.After(p.current.Load().verifyEvery()):
		}
	}
}

// verifyEvery returns the time between two rounds of Verify.
func (s *snapshot) verifyEvery() time.Duration {
	return max(min(time.Second, s.FailTimeout/4), 10*time.Millisecond)
}

// requestProbes makes Verify look for endpoints that need a probe.
func (p *Pool) requestProbes() {
	select {
	case p.probeRequests <- struct{}{}:
	default:
	}
}

// probeEjectedNow makes Verify probe every ejected endpoint at once.
func (p *Pool) probeEjectedNow() {
	for _, m := range p.current.Load().members {
		m.node.retryNow()
	}
	p.requestProbes()
}

// Recheck makes Verify probe some endpoints at once, because another check has seen them stop or start. The probes decide.
func (p *Pool) Recheck(changed func(Endpoint) bool) {
	for _, m := range p.current.Load().members {
		if changed(m.Endpoint) {
			m.node.retryNow()
			m.node.suspect()
		}
	}
}

// retryNow makes the next probe of an ejected endpoint due.
func (n *node) retryNow() {
	now := max(int64(n.pool.now()), 1)
	if at := n.retryAt.Load(); at > now {
		n.retryAt.CompareAndSwap(at, now)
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

// round starts the probes that are due, and requests another round if any endpoint needs one. If there are too many, the next round begins with those that had no
// turn.
func (v *verifier) round(ctx context.Context) {
	s := v.pool.current.Load()
	soon := v.pool.now() + s.verifyEvery() // the next round would be too late
	first := v.next
	for i := range s.members {
		at := (first + i) % len(s.members)
		n := s.members[at].node
		retryAt := time.Duration(n.retryAt.Load())
		if retryAt == 0 && !n.suspected.Load() {
			continue
		}
		v.pool.requestProbes()
		if retryAt > soon || !n.verifying.CompareAndSwap(false, true) {
			continue
		}
		select {
		case v.slots <- struct{}{}:
		default:
			n.verifying.Store(false)
			v.next = at
			return
		}
		v.probes.Go(func() {
			v.verify(ctx, n)
			n.verifying.Store(false)
			<-v.slots
		})
	}
}

func (v *verifier) verify(ctx context.Context, n *node) {
	began, ejection := v.pool.now(), n.ejections.Load()
	n.suspected.Store(false)
	err := probeWithin(ctx, verifyTimeout, v.prober, n.addr)
	switch {
	case ctx.Err() != nil, IsInconclusive(err): // the result says nothing, so the probe is still needed
		n.suspect()
	case isAlive(err):
		n.probedInSilence(true, v.pool.now()-began)
		n.probeSucceeded(ejection)
	default:
		n.probedInSilence(false, 0)
		n.recordProbe(err)
		if reason, ejected := n.probeFailed(err, began); ejected {
			n.pool.notify([]Change{n.change(false, reason)})
		}
	}
}

// suspect requests a probe. For the only endpoint of a pool the probe has no effect, but its result may explain why clients are not served.
func (n *node) suspect() {
	s := n.pool.current.Load()
	if s.MaxFails > 0 && n.present.Load() && n.suspected.CompareAndSwap(false, true) {
		n.pool.requestProbes()
	}
}

// probeSucceeded records a successful probe that began during that ejection, if there was one.
func (n *node) probeSucceeded(ejection uint32) {
	n.mu.Lock()
	n.failedProbes = 0
	n.mu.Unlock()
	n.recordProbe(nil)
	n.passedAt.Store(max(int64(n.pool.now()), 1))
	n.endBackoff(true)
	if !n.offerTrial() {
		n.restore(ejection, probes, "a probe succeeded")
	}
}

// probeFailed counts a failed probe that began at that time. It reports whether that ejected the node, and why.
func (n *node) probeFailed(err error, began time.Duration) (reason string, ejected bool) {
	n.pool.ejecting.Lock()
	defer n.pool.ejecting.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	s := n.pool.current.Load()
	if s.MaxFails == 0 || !n.present.Load() {
		return "", false
	}
	if n.retryAt.Load() != 0 {
		n.probe = Describe(err)
		n.retryAt.Store(int64(began + s.FailTimeout))
		return "", false
	}
	if n.failedProbes++; n.failedProbes < failedProbesThatEject {
		n.suspect()
		return "", false
	}
	if s.single {
		return "", false
	}
	if s.atMaxEjected() && !s.anotherReacted(n, began-verifyTimeout) { // which may have been in the previous round
		n.failedProbes-- // the next failure decides
		n.suspect()
		return "", false
	}
	n.failedProbes = 0
	n.why, n.cause, n.recent = Refused, "probe failed: "+Describe(err), nil
	n.eject(began, s.FailTimeout)
	return n.reason(s, n.pool.now()), true
}

// anotherReacted reports whether an endpoint in use, other than n, has served a client or passed a probe since that time. If so, n hangs,
// and not this host or something that all endpoints depend on. If none has, they are probed to find out.
func (s *snapshot) anotherReacted(n *node, since time.Duration) bool {
	for _, t := range s.tiers {
		for _, c := range t.candidates {
			if c.node == n || c.node.unhealthy() {
				continue
			}
			if time.Duration(max(c.node.answeredAt.Load(), c.node.passedAt.Load())) > since {
				return true
			}
			c.node.suspect()
		}
	}
	return false
}
