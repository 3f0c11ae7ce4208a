package balancer

import "time"

// HealthState is the health of an endpoint. It is passed to the pool of the next process, which would otherwise send
// clients to a dead endpoint until it finds out by itself. Manual drains are not part of it; see [Pool.SetDrains].
type HealthState struct {
	Addr string `json:"addr"`

	Failing bool   `json:"failing,omitempty"` // its check fails
	Leaving bool   `json:"leaving,omitempty"` // it wants no new connections
	Check   string `json:"check,omitempty"`   // the reason for either

	Ejected     bool          `json:"ejected,omitempty"`
	Unreachable bool          `json:"unreachable,omitempty"` // it was ejected because it could not be reached
	Cause       string        `json:"cause,omitempty"`       // why it was ejected, in words
	RetryIn     time.Duration `json:"retry_in,omitempty"`    // until the next probe

	DownFor time.Duration `json:"down_for,omitempty"` // 0 if it is not known

	// Neither of these is set by an older version, whose unhealthy endpoints are assumed to have worked.
	Worked      bool `json:"worked,omitempty"`       // it has worked at some time
	NeverWorked bool `json:"never_worked,omitempty"` // it has been tried, and has only ever failed
}

// HealthStates returns the health of the endpoints that have been tried.
func (p *Pool) HealthStates() []HealthState {
	var out []HealthState
	now := p.now()
	for _, m := range p.current.Load().members {
		n := m.node
		s := HealthState{Addr: m.Addr, Worked: n.hasWorked(), NeverWorked: n.neverWorked()}
		n.mu.Lock()
		s.Failing, s.Leaving, s.Check = n.check.verdict == failing, n.check.verdict == leaving, n.check.reason
		if retryAt := time.Duration(n.retryAt.Load()); retryAt != 0 {
			s.Ejected, s.Unreachable, s.Cause = true, n.why == ConnectFailed, n.cause
			s.RetryIn = max(retryAt-now, 0)
		}
		if n.downAt != 0 {
			s.DownFor = max(now-time.Duration(n.downAt), 0)
		}
		n.mu.Unlock()
		if s.Failing || s.Leaving || s.Ejected || s.Worked || s.NeverWorked {
			out = append(out, s)
		}
	}
	return out
}

// Adopt applies the health states of another process's pool to the endpoints that this pool has, as far as its options allow. Results of
// checks are only applied if this pool is checked, because nothing else would restore the endpoint. It does not call OnChange, since nothing
// has changed for observers. Call it before the first Pick.
func (p *Pool) Adopt(standings []HealthState, checked bool) {
	for _, s := range standings {
		p.mu.Lock()
		n, now := p.known[s.Addr], p.current.Load()
		p.mu.Unlock()
		if n == nil || !n.present.Load() {
			continue
		}
		n.mu.Lock()
		n.adopt(s, checked, now)
		n.mu.Unlock()
	}
}

// adopt applies a health state. n.mu is held.
func (n *node) adopt(s HealthState, checked bool, now *snapshot) {
	defer func() {
		if n.noteDown(); n.downAt != 0 {
			n.downAt -= int64(max(s.DownFor, 0)) // before this pool, so it may be negative
		}
	}()
	if s.Worked {
		n.pool.worked.Store(true)
	}
	if s.NeverWorked {
		n.failedBefore.Store(true)
	} else {
		n.workedBefore.Store(true)
	}
	if checked && (s.Failing || s.Leaving) {
		n.check = check{verdict: leaving, reason: s.Check}
		if s.Failing {
			n.check.verdict = failing
		}
		n.verdict.Store(uint32(n.check.verdict))
	}
	if !s.Ejected || now.MaxFails == 0 || now.single {
		return
	}
	n.why, n.cause = Refused, s.Cause
	if s.Unreachable {
		n.why = ConnectFailed
	}
	n.ejections.Add(1)
	n.retryAt.Store(max(int64(n.pool.now()+min(max(s.RetryIn, 0), now.FailTimeout)), 1))
	n.pool.requestProbes()
}
