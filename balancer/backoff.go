package balancer

import "time"

// backoffTime is how long an endpoint that failed gets no retries while there is an alternative, unless it works again earlier. When several
// endpoints die together, none is ejected yet and all have the fewest connections: without backoff, least_conn would send a client from one
// dead endpoint to the next.
const backoffTime = time.Second

// refusedFlag is a flag in endpointState.backoff: the endpoint accepted the connection but did not serve it. Accepting another connection
// does not end the backoff then.
const refusedFlag = 1

// beginBackoff begins or prolongs a backoff. Ejected endpoints do not need one.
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

// endBackoff is called when the endpoint has accepted or served a connection. Serving one ends any backoff. Only accepting one does not end
// a backoff that began with a refusal.
func (e *endpointState) endBackoff(served bool) {
	until := e.backoff.Load()
	if until == 0 {
		return
	}
	afterRefusal := until&refusedFlag != 0
	if served || !afterRefusal {
		e.backoff.CompareAndSwap(until, 0)
	}
}

// avoidsBackoff reports whether the query skips the endpoint because it is in backoff. Only retries do. First attempts find out whether the
// endpoint works, and have other tries left.
func (q *query) avoidsBackoff(e *endpointState) bool {
	until := time.Duration(e.backoff.Load())
	if until == 0 || q.ignoreBackoff {
		return false
	}
	return q.isRetry() && until > q.now()
}
