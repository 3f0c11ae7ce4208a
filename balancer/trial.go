package balancer

// TakeTrial reserves a connection to an ejected endpoint whose probe has succeeded since the last call; see [Options].Trials. The
// caller tests the endpoint and calls [Lease.Done] once. With [Served] that restores the endpoint.
func (p *Pool) TakeTrial(id EndpointID) (lease Lease, due bool) {
	m := p.current.Load().member(id)
	if m == nil {
		return Lease{}, false
	}
	offered := m.state.trialDue.CompareAndSwap(true, false)
	if !offered || !m.state.ejected() {
		return Lease{}, false
	}
	m.state.active.Add(1) // also if it is drained, so that it is ready when the drain ends
	return newLease(m.state), true
}

// Eject is DoneError with [Refused] for an endpoint on trial: this one failure ejects it, as far as the pool's options allow any ejection.
func (l *Lease) Eject(err error) {
	if l.endpoint == nil || l.done {
		return
	}
	l.done = true
	l.endpoint.fail(failure{decisive: true}, Refused, err)
	l.endpoint.release()
}

// offerTrial is called after a successful probe. It reports whether the endpoint needs a trial to be restored.
func (e *endpointState) offerTrial() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	s := e.pool.current.Load()
	ejectedForRefusing := e.ejected() && !e.wasUnreachable()
	if !s.Trials || !ejectedForRefusing {
		return false
	}
	e.probeError = ""
	e.retryAt.Store(int64(e.pool.now() + s.FailTimeout))
	e.trialDue.Store(true)
	return true
}
