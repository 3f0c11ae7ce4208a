package balancer

import "slices"

// pickImpaired picks an impaired endpoint. It follows the policy, because all endpoints may be impaired at once, and keys must then stay
// where they are.
//
// It picks none if the caller has ruled out an endpoint that works. For example, a call should wait for a busy server instead of going to
// one that is paused.
func (s *snapshot) pickImpaired(q query) *endpointState {
	impaired := s.tiers[s.unimpaired:]
	if len(impaired) == 0 {
		return nil
	}
	for i := range s.members {
		if m := &s.members[i]; m.takes() && slices.Contains(q.Unfit, m.state.id) {
			return nil
		}
	}
	return s.pickAmong(impaired, q)
}

// spares reports whether a member is impaired, and another one takes the new clients.
func (s *snapshot) spares(m member) bool { return m.Impaired != "" && s.takes() }

// startRecoveredSlowly begins the slow start of the next members that are impaired in this snapshot, and no longer will be.
func (s *snapshot) startRecoveredSlowly(next []member) {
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
