package exhook

import "time"

// syncDrains copies the manual drains from the pool if that has changed. A call that follows a command at once must already see it, so this
// cannot be left to the next tick.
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

// enable records the end of a drain. If the provider is away, its outage begins now, so the pauses between attempts start again too.
func (p *provider) enable(now time.Time) {
	p.enabledAt, p.dialAt, p.attempts = now, now, 0
	for i := range p.loads {
		p.loads[i].retryAt = now
	}
}
