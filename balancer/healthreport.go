package balancer

import "time"

// HealthReport is what this edge has recently observed of an endpoint itself. At most one of Good and Bad is true.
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
		out = append(out, m.node.healthReport(now, within))
	}
	return out
}

func (n *node) healthReport(now, within time.Duration) HealthReport {
	n.mu.Lock()
	unhealthy := n.retryAt.Load() != 0 || n.check.verdict == failing
	n.mu.Unlock()
	good, bad := time.Duration(n.workedAt.Load()), time.Duration(n.failedAt.Load())
	recent := func(t time.Duration) bool { return t != 0 && now-t <= within }
	return HealthReport{
		Addr: n.addr,
		Good: !unhealthy && recent(good) && good >= bad,
		Bad:  unhealthy && recent(bad) && bad >= good,
	}
}

// recordProbe records the result of a probe for health reports.
func (n *node) recordProbe(err error) {
	now := max(int64(n.pool.now()), 1)
	if isAlive(err) {
		n.noteWorked(time.Duration(now))
	} else {
		n.failedAt.Store(now)
		n.pool.signalFailure()
	}
}

// Corroborate records a probe of an endpoint that other edges report as down. It returns whether that took the endpoint out of use. A single
// failure is enough then: it counts as a failed check while Check runs, and otherwise as an ejection. It does not if passive health is off
// and Check does not run, for the only endpoint, or if more than MaxEjected percent would be out of use. The endpoint is restored as after
// any other failure.
func (p *Pool) Corroborate(addr string, err error) bool {
	if IsInconclusive(err) {
		return false
	}
	s := p.current.Load()
	for _, m := range s.members {
		if m.Addr == addr {
			return m.node.corroborate(err)
		}
	}
	return false
}

func (n *node) corroborate(err error) bool {
	n.recordProbe(err)
	if isAlive(err) {
		return false // if it is draining, the check finds that out
	}
	reason, out := n.confirmDown(Describe(err) + ", and on other edges, too")
	if out {
		n.pool.notify([]Change{n.change(false, reason)})
	}
	return out
}

func (n *node) confirmDown(cause string) (reason string, out bool) {
	n.pool.ejecting.Lock()
	defer n.pool.ejecting.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	s := n.pool.current.Load()
	if !n.present.Load() || n.unhealthy() || s.single || s.atMaxEjected() {
		return "", false
	}
	if n.pool.checked.Load() {
		n.check = check{verdict: failing, falls: n.check.falls + 1, reason: "check failed: " + cause}
		n.verdict.Store(uint32(failing))
		n.noteDown()
		return n.check.reason, true
	}
	if s.MaxFails == 0 {
		return "", false
	}
	now := n.pool.now()
	n.why, n.cause, n.recent = ConnectFailed, ConnectFailed.String()+": "+cause, nil
	n.eject(now, s.FailTimeout)
	return n.reason(s, now), true
}
