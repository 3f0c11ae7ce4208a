package balancer

import "time"

// When several endpoints die together, it takes a while to eject them. Meanwhile they have the fewest connections, so least_conn would send
// a client's retries from one dead endpoint to the next. So retries prefer other endpoints to one that has just failed: it is in backoff.

// backoffTime is how long a backoff lasts, unless the endpoint works again earlier.
const backoffTime = time.Second

// unservedFlag is the lowest bit of endpointState.backoffUntil, which otherwise holds the end of the backoff. It is set if the endpoint
// accepted the connection but did not serve the client.
const unservedFlag = 1

// beginBackoff begins or prolongs a backoff after a failure. An ejected endpoint needs none, because picks skip it anyway.
func (e *endpointState) beginBackoff(o Outcome) {
	s := e.pool.current.Load()
	if !s.passiveHealthAppliesTo(e) || e.ejected() {
		return
	}
	until := int64(e.pool.now()+backoffTime) &^ unservedFlag
	if o != ConnectFailed {
		until |= unservedFlag
	}
	e.backoffUntil.Store(until)
}

// endBackoff is called after a success. Any success ends the backoff, except a mere TCP accept if unservedFlag is set.
func (e *endpointState) endBackoff(p proofOfHealth) {
	until := e.backoffUntil.Load()
	if until == 0 {
		return
	}
	wasUnserved := until&unservedFlag != 0
	if p != acceptedConnection || !wasUnserved {
		e.backoffUntil.CompareAndSwap(until, 0)
	}
}

// avoidsBackoff reports whether this pick skips the endpoint because it is in backoff. Only retries skip it: a first attempt finds out
// whether the endpoint works again, and its client still has other tries left.
func (q *query) avoidsBackoff(e *endpointState) bool {
	until := time.Duration(e.backoffUntil.Load())
	if until == 0 || q.ignoreBackoff {
		return false
	}
	return q.isRetry() && until > q.now()
}
