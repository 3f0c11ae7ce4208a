package exhook

import "time"

// syncDrains copies from the balancer's pool which providers (gRPC servers) an operator has drained. It runs whenever a provider is picked,
// and not only periodically, so that a drain or enable command affects the very next call.
func (s *providerSet) syncDrains() {
	changed := s.pool.Changed()
	if changed == s.poolChanged {
		return
	}
	s.poolChanged = changed
	for _, p := range s.all {
		drained := s.pool.Drained(p.id)
		if p.drained && !drained {
			p.enable(time.Now())
		}
		p.drained = drained
	}
}

// enable records the end of a drain. If the provider is not ready, gRPC calls are now queued for a limited time until it is. To keep that
// wait short, enable cancels the backoffs for dialling the provider and for sending it OnProviderLoaded.
func (p *provider) enable(now time.Time) {
	p.enabledAt, p.dialAt, p.dialAttempts = now, now, 0
	for i := range p.loads {
		p.loads[i].retryAt = now
	}
}
