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
		e := m.state
		s := HealthState{Addr: m.Addr, Worked: e.hasWorked(), NeverWorked: e.neverWorked()}
		e.mu.Lock()
		s.Failing, s.Leaving, s.Check = e.check.status == failing, e.check.status == leaving, e.check.reason
		if retryAt := time.Duration(e.retryAt.Load()); retryAt != 0 {
			s.Ejected, s.Unreachable, s.Cause = true, e.why == ConnectFailed, e.cause
			s.RetryIn = max(retryAt-now, 0)
		}
		if e.downAt != 0 {
			s.DownFor = max(now-time.Duration(e.downAt), 0)
		}
		e.mu.Unlock()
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
		e, now := p.known[s.Addr], p.current.Load()
		p.mu.Unlock()
		if e == nil || !e.present.Load() {
			continue
		}
		e.mu.Lock()
		e.adopt(s, checked, now)
		e.mu.Unlock()
	}
}

// adopt applies a health state. e.mu is held.
func (e *endpointState) adopt(s HealthState, checked bool, now *snapshot) {
	defer func() {
		if e.noteDown(); e.downAt != 0 {
			e.downAt -= int64(max(s.DownFor, 0)) // before this pool, so it may be negative
		}
	}()
	if s.Worked {
		e.pool.worked.Store(true)
	}
	if s.NeverWorked {
		e.failedBefore.Store(true)
	} else {
		e.workedBefore.Store(true)
	}
	if checked && (s.Failing || s.Leaving) {
		e.check = check{status: leaving, reason: s.Check}
		if s.Failing {
			e.check.status = failing
		}
		e.checkStatus.Store(uint32(e.check.status))
	}
	if !s.Ejected || now.MaxFails == 0 || now.single {
		return
	}
	e.why, e.cause = Refused, s.Cause
	if s.Unreachable {
		e.why = ConnectFailed
	}
	e.ejections.Add(1)
	e.retryAt.Store(max(int64(e.pool.now()+min(max(s.RetryIn, 0), now.FailTimeout)), 1))
	e.pool.requestProbes()
}
