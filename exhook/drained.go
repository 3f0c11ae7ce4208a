package exhook

import "time"

// syncDrains copies from the balancer's pool which providers (gRPC servers) an operator has drained. It runs whenever a provider is picked,
// and not only periodically, so that a drain or enable command affects the very next call.
func (s *providerSet) syncDrains() {
	signal := s.pool.Changed() // The pool replaces this channel when its endpoints, options or drains change.
	if signal == s.poolChanged {
		return
	}
	s.poolChanged = signal
	for _, p := range s.all {
		drained := s.pool.Drained(p.id)
		if p.drained && !drained {
			p.enable(time.Now())
		}
		p.drained = drained
	}
}

// enable records the end of a drain. It cancels the backoffs for dialling and for OnProviderLoaded, because calls may now wait for the
// provider; see mayBeReadySoon.
func (p *provider) enable(now time.Time) {
	p.enabledAt, p.nextDialAt, p.dialAttempts = now, now, 0
	for i := range p.hookLoads {
		p.hookLoads[i].retryAt = now
	}
}
