package balancer

import "slices"

// An endpoint is impaired if discovery doubts that it works, for example because its container is paused; see [Endpoint].Impaired.

// pickImpaired picks an impaired endpoint, as a last resort. It still uses the pool's balancing policy: all endpoints may be impaired at
// once, and a hash policy must then keep each client on its usual endpoint.
//
// It returns nil if the caller has ruled out a working endpoint through [PickInfo].Unfit. For example, a gRPC call should wait for a busy
// server instead of going to a paused container.
func (s *snapshot) pickImpaired(q query) *endpointState {
	impaired := s.tiers[s.unimpairedTiers:]
	if len(impaired) == 0 {
		return nil
	}
	for i := range s.members {
		if m := &s.members[i]; m.takesClients() && slices.Contains(q.Unfit, m.state.id) {
			return nil
		}
	}
	return s.pickAmong(impaired, q)
}

// avoidsImpaired reports whether a member is impaired and gets no new clients, because another endpoint can take them.
func (s *snapshot) avoidsImpaired(m member) bool {
	return m.Impaired != "" && s.anyMemberTakesClients()
}

// slowStartFormerlyImpaired begins a slow start for each endpoint that is no longer impaired. next has the members of the snapshot after s.
func (s *snapshot) slowStartFormerlyImpaired(next []member) {
	wasImpaired := make(map[*endpointState]bool)
	for _, m := range s.members {
		wasImpaired[m.state] = m.Impaired != ""
	}
	for _, m := range next {
		if wasImpaired[m.state] && m.Impaired == "" {
			m.state.startSlowly()
		}
	}
}

// impaired reports whether the endpoint is in the pool and impaired.
func (e *endpointState) impaired() bool {
	m := e.pool.current.Load().member(e.id)
	return m != nil && m.Impaired != ""
}
