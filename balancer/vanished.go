package balancer

import "time"

// successTTL is how long a successful connect or probe counts for [Pool.SeenWorking]. A new probe is requested after a third of that time,
// so that its result arrives before the success expires.
const successTTL = 15 * time.Second

// MayHaveVanished returns the endpoints that have connections although their hosts may be gone, so that the caller can find dead
// connections sooner. These are the endpoints that are down, and those that discovery has removed or reports as impaired. An endpoint that
// is down leaves the list with its first success, even before it is in use again.
func (p *Pool) MayHaveVanished() []EndpointID {
	p.mu.Lock()
	defer p.mu.Unlock()
	var ids []EndpointID
	for _, e := range p.known {
		if e.active.Load() == 0 {
			continue
		}
		down := !e.up() && !e.workedLast()
		if down || !e.present.Load() || e.impaired() {
			ids = append(ids, e.id)
		}
	}
	return ids
}

// SeenWorking reports whether any endpoint in use has worked recently, which shows that this host's own network is intact. Being up is not
// enough, because an endpoint that nobody tries stays up. SeenWorking requests probes to keep its result fresh, so call it every few
// seconds.
func (p *Pool) SeenWorking() bool {
	s := p.current.Load()
	seen := false
	for i := range s.members {
		m := &s.members[i]
		if !m.serves() || m.Impaired != "" {
			continue
		}
		if !s.countsFailuresOf(m.state) { // No probe can be requested, so the latest attempt counts.
			seen = seen || m.state.workedLast()
			continue
		}
		age := successTTL
		if at := m.state.workedAt.Load(); at != 0 {
			age = p.now() - time.Duration(at)
		}
		if age < successTTL/3 {
			return true
		}
		m.state.requestProbe()
		seen = seen || age < successTTL
	}
	return seen
}

// workedLast reports whether the latest connection or probe has succeeded.
func (e *endpointState) workedLast() bool { return e.workedAt.Load() > e.failedAt.Load() }
