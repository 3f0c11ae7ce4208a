package balancer

import "time"

// When several endpoints die together, it takes a while to eject them. Meanwhile they have the fewest connections, so least_conn would send
// a client's retries from one dead endpoint to the next. To prevent that, retries skip an endpoint that has just failed: it is in backoff.

// backoffTime is how long a backoff lasts, unless the endpoint works again earlier. It is ignored if there is no other endpoint.
const backoffTime = time.Second

// refusedFlag is the lowest bit of endpointState.backoff, which otherwise holds the end of the backoff. It is set if the endpoint accepted
// the connection but did not serve the client.
const refusedFlag = 1

// beginBackoff begins or prolongs a backoff after a failure. An ejected endpoint needs none, because picks skip it anyway.
func (e *endpointState) beginBackoff(o Outcome) {
	s := e.pool.current.Load()
	if !s.countsFailuresOf(e) || e.ejected() {
		return
	}
	until := int64(e.pool.now()+backoffTime) &^ refusedFlag
	if o != ConnectFailed {
		until |= refusedFlag
	}
	e.backoff.Store(until)
}

// endBackoff is called after a success. If the backoff has refusedFlag, merely accepting a connection does not end it.
func (e *endpointState) endBackoff(p proof) {
	until := e.backoff.Load()
	if until == 0 {
		return
	}
	afterRefusal := until&refusedFlag != 0
	if p != acceptedConnection || !afterRefusal {
		e.backoff.CompareAndSwap(until, 0)
	}
}

// avoidsBackoff reports whether this pick skips the endpoint because it is in backoff. Only retries skip it: a first attempt finds out
// whether the endpoint works again, and its client still has other tries left.
func (q *query) avoidsBackoff(e *endpointState) bool {
	until := time.Duration(e.backoff.Load())
	if until == 0 || q.ignoreBackoff {
		return false
	}
	return q.isRetry() && until > q.now()
}
