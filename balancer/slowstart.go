package balancer

import "time"

// SlowStart limits the rate of new connections to an endpoint that has just appeared or returned, as long as other endpoints can take the
// rest. For is how long the limit lasts. If either field is 0, there is no slow start.
type SlowStart struct {
	ConnectsPerSecond int
	For               time.Duration
}

// burst sizes the token bucket of a slow start: it holds the connections that the rate allows in this time, but at least one.
const burst = 100 * time.Millisecond

func (s SlowStart) on() bool {
	return s.ConnectsPerSecond > 0 && s.For > 0
}

// next computes when the bucket would be full again after one more connection, and whether it has a token for that connection. This is the
// generic cell rate algorithm (ITU-T I.371).
func (s SlowStart) next(fullAt, now time.Duration) (after time.Duration, ok bool) {
	step := time.Second / time.Duration(s.ConnectsPerSecond)
	after = max(fullAt, now) + step
	return after, after-now <= max(burst, step)
}

// startSlowly begins a slow start, if the pool has one.
func (e *endpointState) startSlowly() {
	s := e.pool.current.Load().SlowStart
	if !s.on() {
		return
	}
	e.bucketFullAt.Store(0)
	e.slowStartUntil.Store(int64(e.pool.now() + s.For))
}

// inSlowStart reports whether slow start applies. It clears an expired one, so that later picks need no clock.
func (q *query) inSlowStart(e *endpointState) bool {
	until := e.slowStartUntil.Load()
	if until == 0 || q.ignoreSlowStart {
		return false
	}
	if q.snapshot.SlowStart.on() && q.now() < time.Duration(until) {
		return true
	}
	e.slowStartUntil.CompareAndSwap(until, 0)
	return false
}

// rateLimited reports whether slow start allows no connection to the endpoint at the moment.
func (q *query) rateLimited(e *endpointState) bool {
	if !q.inSlowStart(e) {
		return false
	}
	_, ok := q.snapshot.SlowStart.next(time.Duration(e.bucketFullAt.Load()), q.now())
	return !ok
}

// takeToken charges one connection to the endpoint's slow start, if it has one. It fails if no token is left.
func (q *query) takeToken(e *endpointState) bool {
	for q.inSlowStart(e) {
		fullAt := e.bucketFullAt.Load()
		after, ok := q.snapshot.SlowStart.next(time.Duration(fullAt), q.now())
		if !ok {
			return false
		}
		if e.bucketFullAt.CompareAndSwap(fullAt, int64(after)) {
			break
		}
	}
	return true
}
