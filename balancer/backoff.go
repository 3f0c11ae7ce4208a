package balancer

import "time"

// backoffTime is how long an endpoint that failed gets no retries while there is an alternative, unless it works again earlier. When several
// endpoints die together, none is ejected yet and all have the fewest connections: without backoff, least_conn would send a client from one
// dead endpoint to the next.
const backoffTime = time.Second

// refusing is a flag in endpointState.backoff: the endpoint accepted the connection but did not serve it. Accepting another connection does not end
// the backoff then.
const refusing = 1

// beginBackoff begins or prolongs a backoff. Ejected endpoints do not need one.
func (e *endpointState) beginBackoff(o Outcome) {
	s := e.pool.current.Load()
	if s.MaxFails == 0 || e.retryAt.Load() != 0 || !e.present.Load() {
		return
	}
	until := int64(e.pool.now()+backoffTime) &^ refusing
	if o != ConnectFailed {
		until |= refusing
	}
	e.backoff.Store(until)
}

// endBackoff is called when the endpoint has accepted or served a connection.
func (e *endpointState) endBackoff(served bool) {
	if d := e.backoff.Load(); d != 0 && (served || d&refusing == 0) {
		e.backoff.CompareAndSwap(d, 0)
	}
}

// mayRetry reports whether backoff allows the endpoint for this query. First attempts ignore it: they find out whether the endpoint works, and have
// other tries left.
func (q *query) mayRetry(e *endpointState) bool {
	d := e.backoff.Load()
	return d == 0 || q.ignoreBackoff || len(q.Avoid) == 0 || time.Duration(d) <= q.now()
}
