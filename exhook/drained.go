package exhook

import "time"

// syncDrains copies from the pool which providers an operator has drained, if the pool has changed. It runs for every pick, and not only at
// ticks, so that a drain or enable command affects the very next call.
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

// enable records the end of a drain. If the provider is unreachable, its outage counts from now, so the backoff is reset too.
func (p *provider) enable(now time.Time) {
	p.enabledAt, p.dialAt, p.dialAttempts = now, now, 0
	for i := range p.loads {
		p.loads[i].retryAt = now
	}
}
