package balancer

import "time"

// worksFor is how long a success shows that an endpoint works. A probe is requested after a third of it, which leaves time for the result.
const worksFor = 15 * time.Second

// MayHaveVanished returns the endpoints that have connections although their hosts may be gone: those that are down, and those that
// discovery has removed or reports as impaired. An endpoint leaves the list with its first success, before it is in use again.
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

// SeenWorking reports whether an endpoint in use has worked just now. Being up is not enough, because an endpoint that nobody tries stays up
// when this host loses its network. So SeenWorking requests the probes that a caller needs who asks every few seconds.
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
		age := worksFor
		if at := m.state.workedAt.Load(); at != 0 {
			age = p.now() - time.Duration(at)
		}
		if age < worksFor/3 {
			return true
		}
		m.state.suspect()
		seen = seen || age < worksFor
	}
	return seen
}

// workedLast reports whether the latest connection or probe has succeeded.
func (e *endpointState) workedLast() bool { return e.workedAt.Load() > e.failedAt.Load() }
