package balancer

// ranking is a picker that gives a query the same order of candidates every time.
type ranking interface {
	// first returns the first candidate that is available and, if bounded, not overloaded. It reserves nothing.
	first(q *query, bounded bool) *endpointState
}

// inOrder is the picker of [First].
type inOrder []candidate

func (o inOrder) pick(q query) *endpointState {
	for _, c := range o {
		if q.available(c.endpoint, c.endpoint.active.Load()) && q.take(c.endpoint) {
			return c.endpoint
		}
	}
	return nil
}

func (o inOrder) first(q *query, _ bool) *endpointState {
	for _, c := range o {
		if q.available(c.endpoint, c.endpoint.active.Load()) {
			return c.endpoint
		}
	}
	return nil
}
