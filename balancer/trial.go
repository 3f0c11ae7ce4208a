package balancer

// TakeTrial reserves a connection to an ejected endpoint whose probe has succeeded since the last call; see [Options].Trials. The
// caller tests the endpoint and calls [Lease.Done] once. With [Served] that restores the endpoint.
func (p *Pool) TakeTrial(id NodeID) (lease Lease, due bool) {
	m := p.current.Load().member(id)
	if m == nil || !m.node.trialDue.CompareAndSwap(true, false) || m.node.retryAt.Load() == 0 {
		return Lease{}, false
	}
	m.node.active.Add(1) // also if it is drained, so that it is ready when the drain ends
	return newLease(m.node), true
}

// Eject is DoneError with [Refused] for an endpoint on trial: this one failure ejects it, as far as the pool's options allow any ejection.
func (l *Lease) Eject(err error) {
	if l.node == nil || l.done {
		return
	}
	l.done = true
	l.node.fail(failure{decisive: true}, Refused, err)
	l.node.release()
}

// offerTrial is called after a successful probe. It reports whether the node needs a trial to be restored.
func (n *node) offerTrial() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	s := n.pool.current.Load()
	if !s.Trials || n.retryAt.Load() == 0 || n.why == ConnectFailed {
		return false
	}
	n.probe = ""
	n.retryAt.Store(int64(n.pool.now() + s.FailTimeout))
	n.trialDue.Store(true)
	return true
}
