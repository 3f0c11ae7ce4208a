package balancer

import "time"

// HealthState is the health of an endpoint, as an upgrade passes it to the next process. That process would otherwise send clients to a
// dead endpoint until it finds out by itself. Manual drains are not part of it; see [Pool.SetDrains].
type HealthState struct {
	Addr string `json:"addr"`

	Failing bool   `json:"failing,omitempty"` // its check fails
	Leaving bool   `json:"leaving,omitempty"` // it wants no new connections
	Check   string `json:"check,omitempty"`   // the reason for Failing or Leaving

	Ejected     bool          `json:"ejected,omitempty"`
	Unreachable bool          `json:"unreachable,omitempty"` // it was ejected because it could not be reached
	Cause       string        `json:"cause,omitempty"`       // why it was ejected, in words
	RetryIn     time.Duration `json:"retry_in,omitempty"`    // until the next probe

	DownFor time.Duration `json:"down_for,omitempty"` // 0 if it is not known

	// Neither of these is set if it has not been tried.
	Worked      bool `json:"worked,omitempty"`       // it has worked at some time
	NeverWorked bool `json:"never_worked,omitempty"` // it has been tried, and has only ever failed

	ConnectError string        `json:"connect_error,omitempty"` // as in [Contact]
	FailingFor   time.Duration `json:"failing_for,omitempty"`   // since [Contact].FailingSince

	// Its recent unplanned outages, for detecting a crash loop; see [outages].
	InOutage    bool          `json:"in_outage,omitempty"`
	FailedAgain bool          `json:"failed_again,omitempty"` // the latest outage began soon after the previous outage
	StableIn    time.Duration `json:"stable_in,omitempty"`    // until the outages are forgotten
}

// HealthStates returns the health of the endpoints that have been tried.
func (p *Pool) HealthStates() []HealthState {
	var out []HealthState
	now := p.now()
	for _, m := range p.current.Load().members {
		h := m.state.healthState(now)
		unhealthy := h.Failing || h.Leaving || h.Ejected
		tried := h.Worked || h.NeverWorked
		if unhealthy || tried {
			out = append(out, h)
		}
	}
	return out
}

func (e *endpointState) healthState(now time.Duration) HealthState {
	h := HealthState{Addr: e.addr, Worked: e.hasWorked(), NeverWorked: e.neverWorked()}
	e.mu.Lock()
	defer e.mu.Unlock()
	h.Failing = e.check.status == failing
	h.Leaving = e.check.status == leaving
	h.Check = e.check.reason
	if nextProbeAt := time.Duration(e.nextProbeAt.Load()); nextProbeAt != notEjected {
		h.Ejected = true
		h.Unreachable = e.wasUnreachable()
		h.Cause = e.cause
		h.RetryIn = max(nextProbeAt-now, 0)
	}
	if e.downAt != 0 {
		h.DownFor = max(now-time.Duration(e.downAt), 0)
	}
	if c := e.contact(now); c.ConnectError != "" {
		h.ConnectError, h.FailingFor = c.ConnectError, now-e.connectFailures.firstAt
	}
	if e.outages.ongoing || e.outages.areRecent(now) {
		h.InOutage = e.outages.ongoing
		h.FailedAgain = e.outages.repeated.Load()
		h.StableIn = max(time.Duration(e.outages.stableAt.Load())-now, 0)
	}
	return h
}

// Adopt applies the health states of the previous process to this pool's endpoints, as far as its options allow. Call it before the first
// Pick. It does not call OnChange, since nothing has changed for observers.
//
// checked says whether [Pool.Check] will run. If not, the results of checks are ignored, because nothing would restore the endpoint.
func (p *Pool) Adopt(states []HealthState, checked bool) {
	for _, h := range states {
		p.mu.Lock()
		e := p.known[h.Addr]
		s := p.current.Load()
		p.mu.Unlock()
		if e == nil || !e.present.Load() {
			continue
		}
		e.mu.Lock()
		e.adopt(h, checked, s)
		e.mu.Unlock()
	}
}

// adopt is [Pool.Adopt] for one endpoint. e.mu is held.
func (e *endpointState) adopt(h HealthState, checked bool, s *snapshot) {
	if h.Worked {
		e.workedBeforeUpgrade.Store(true)
		e.pool.anyEndpointWorked.Store(true)
	}
	if h.NeverWorked {
		e.failedBeforeUpgrade.Store(true)
	}
	e.adoptContact(h)
	if checked {
		e.adoptCheck(h)
	}
	poolEjects := s.MaxFails > 0 && !s.singleEndpoint
	if h.Ejected && poolEjects {
		e.adoptEjection(h, s.FailTimeout)
	}
	e.noteUpOrDown()
	e.adoptOutages(h)
	if e.downAt != 0 {
		e.downAt -= int64(max(h.DownFor, 0)) // downAt may become negative, because times count from the creation of this pool.
	}
}

// adoptCheck takes over the result of a check that keeps the endpoint out of use. e.mu is held.
func (e *endpointState) adoptCheck(h HealthState) {
	switch {
	case h.Failing:
		e.check = FailingCheck(h.Check)
	case h.Leaving:
		e.check = LeavingCheck(h.Check)
	default:
		return
	}
	e.checkStatus.Store(uint32(e.check.status))
}

// adoptEjection continues an ejection. The next probe is due when it was in the other process, but within failTimeout. e.mu is held.
func (e *endpointState) adoptEjection(h HealthState, failTimeout time.Duration) {
	e.lastOutcome = Refused
	if h.Unreachable {
		e.lastOutcome = ConnectFailed
	}
	e.cause = h.Cause
	e.ejections.Add(1)
	retryIn := min(max(h.RetryIn, 0), failTimeout)
	e.nextProbeAt.Store(timestamp(e.pool.now() + retryIn))
	e.pool.wakeVerify() // Pool.Verify probes ejected endpoints.
}
