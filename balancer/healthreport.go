package balancer

import "time"

// HealthReport is what this edge (mqedge instance) tells other edges about an endpoint, so that they notice a failure sooner. At most one
// of Good and Bad is true.
type HealthReport struct {
	Addr string
	Good bool // it worked, and is in use
	Bad  bool // it failed, and is out of use for that reason
}

// HealthReports returns the reports on all endpoints, from observations within the given time.
func (p *Pool) HealthReports(within time.Duration) []HealthReport {
	s := p.current.Load()
	now := p.now()
	out := make([]HealthReport, 0, len(s.members))
	for _, m := range s.members {
		out = append(out, m.state.healthReport(now, within))
	}
	return out
}

// healthReport calls an endpoint good or bad only if its latest observation is recent and agrees with its state.
func (e *endpointState) healthReport(now, within time.Duration) HealthReport {
	e.mu.Lock()
	down := e.ejected() || e.check.status == failing
	e.mu.Unlock()
	workedAt := time.Duration(e.workedAt.Load())
	failedAt := time.Duration(e.failedAt.Load())
	recent := func(t time.Duration) bool { return t != 0 && now-t <= within }
	workedLast := recent(workedAt) && workedAt >= failedAt
	failedLast := recent(failedAt) && failedAt >= workedAt
	return HealthReport{Addr: e.addr, Good: !down && workedLast, Bad: down && failedLast}
}

// recordProbe notes the time of a probe as the endpoint's latest success or failure.
func (e *endpointState) recordProbe(err error) {
	now := timestamp(e.pool.now())
	if isAlive(err) {
		e.noteWorked(time.Duration(now))
	} else {
		e.failedAt.Store(now)
		e.pool.wakeFailureWatcher()
	}
}

// Corroborate handles an endpoint that other edges report as down. The caller probes the endpoint, and passes the result as err. Because
// other edges agree, a single failed probe takes the endpoint out of use, and Corroborate then returns true. With an active health check
// ([Pool.Check]), the endpoint is marked as failing that check. Otherwise it is ejected, as after failed connections.
//
// The endpoint stays in use if it is the only one, if more than MaxEjected percent would be out of use, or if both passive health and Check
// are off.
func (p *Pool) Corroborate(addr string, err error) bool {
	if IsInconclusive(err) {
		return false
	}
	s := p.current.Load()
	for _, m := range s.members {
		if m.Addr == addr {
			return m.state.corroborate(err)
		}
	}
	return false
}

func (e *endpointState) corroborate(err error) bool {
	if e.closedBecauseBusy(err) {
		return false
	}
	e.recordProbe(err)
	if isAlive(err) { // This includes a [Draining] response, which is left to the active health check.
		return false
	}
	reason, out := e.confirmDown(Describe(err) + ", and on other edges, too")
	if out {
		e.notifyOutOfUse(reason)
	}
	return out
}

// confirmDown takes the endpoint out of use, within the limits that [Pool.Corroborate] describes.
func (e *endpointState) confirmDown(cause string) (reason string, out bool) {
	e.pool.ejecting.Lock()
	defer e.pool.ejecting.Unlock()
	e.mu.Lock()
	defer e.mu.Unlock()
	s := e.pool.current.Load()
	inUse := e.present.Load() && !e.unhealthy()
	if !inUse {
		return "", false
	}
	indispensable := s.singleEndpoint || s.atMaxEjected()
	if indispensable {
		return "", false
	}
	if e.pool.activeCheckRunning.Load() {
		e.check = CheckState{status: failing, failedInARow: e.check.failedInARow + 1, reason: "check failed: " + cause}
		e.checkStatus.Store(uint32(failing))
		e.noteUpOrDown()
		return e.check.reason, true
	}
	if s.MaxFails == 0 {
		return "", false
	}
	now := e.pool.now()
	e.lastOutcome = ConnectFailed
	e.cause = ConnectFailed.String() + ": " + cause
	e.recentFailures = nil
	e.eject(now, s.FailTimeout)
	return e.reason(s, now), true
}
