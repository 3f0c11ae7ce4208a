package balancer

// ranking is a picker that has a fixed order of preference among the endpoints for each client, as the policies [First] and [Hash] do.
// [Lease.Misplaced] uses it to find out whether a connected client would get another endpoint now.
type ranking interface {
	// first returns the first available candidate, or nil, and reserves nothing. Only Hash uses skipOverloaded.
	first(q *query, skipOverloaded bool) *endpointState
}

const dontSkipOverloaded = false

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
