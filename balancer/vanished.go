package balancer

import "time"

// If an endpoint's host vanishes without closing its connections, TCP takes many minutes to notice. Package proxy uses the methods in this
// file to end such connections sooner.

// successTTL is how long a successful connect or probe counts as recent. [Pool.SeenWorking] requests a new probe after a third of it.
const successTTL = 15 * time.Second

// MayHaveVanished returns the endpoints that still have connections although their hosts may be gone. Such an endpoint is down and has
// failed its latest attempt, or discovery has removed it or doubts that it works ([Endpoint].Impaired).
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

// SeenWorking reports whether a connect or a probe to a healthy endpoint has succeeded recently. If none has, this host's own network may
// be down. Being up is not enough, because an endpoint that nobody tries stays up. Call SeenWorking every few seconds, because it also
// requests the probes that keep its result fresh.
func (p *Pool) SeenWorking() bool {
	s := p.current.Load()
	seen := false
	for i := range s.members {
		m := &s.members[i]
		if !m.inService() || m.Impaired != "" {
			continue
		}
		if !s.passiveHealthAppliesTo(m.state) { // requestProbe would do nothing. Use the latest attempt, however old.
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
