package balancer

// A trial is the caller's own test, such as a real request, of an endpoint that was ejected (taken out of use) for refusing connections.
// Normally, a successful probe restores such an endpoint. With [Options].Trials, the probe only allows a trial, and the trial decides.

// TakeTrial returns a lease for testing the endpoint, if a trial is due. The caller must then report the result once with [Lease.Done]. The
// outcome [Served] restores the endpoint.
func (p *Pool) TakeTrial(id EndpointID) (lease Lease, due bool) {
	m := p.current.Load().member(id)
	if m == nil {
		return Lease{}, false
	}
	offered := m.state.trialDue.CompareAndSwap(true, false)
	if !offered || !m.state.ejected() {
		return Lease{}, false
	}
	m.state.active.Add(1) // A drained endpoint is tested too, so that it is ready when the drain ends.
	return newLease(m.state), true
}

// Eject is like DoneError with [Refused], but ejects the endpoint without waiting for further failures. [Options].MaxEjected still
// applies, and a pool's only endpoint is not ejected.
func (l *Lease) Eject(err error) {
	if l.endpoint == nil || l.done {
		return
	}
	l.done = true
	l.endpoint.fail(failure{decisive: true}, Refused, err)
	l.endpoint.release()
}

// offerTrial is called after a successful probe. If only a trial can restore the endpoint, it allows one, and returns true.
func (e *endpointState) offerTrial() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	s := e.pool.current.Load()
	ejectedForRefusing := e.ejected() && !e.wasUnreachable()
	if !s.Trials || !ejectedForRefusing {
		return false
	}
	e.probeError = ""
	e.nextProbeAt.Store(int64(e.pool.now() + s.FailTimeout)) // Schedule the next probe, in case no trial restores the endpoint.
	e.trialDue.Store(true)
	return true
}
