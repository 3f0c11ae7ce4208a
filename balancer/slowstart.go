package balancer

import "time"

// SlowStart limits new connections to an endpoint that has just appeared or returned: for the time For it gets at most ConnectsPerSecond, as
// long as others can take the rest. If either is 0, there is no slow start.
type SlowStart struct {
	ConnectsPerSecond int
	For               time.Duration
}

// burst limits how many connections may come at once, as the time that they take at the rate. It is at least one connection.
const burst = 100 * time.Millisecond

func (s SlowStart) on() bool {
	return s.ConnectsPerSecond > 0 && s.For > 0
}

// next takes a connection from the bucket. spent is its whole state: the time until which the connections given so far use up the rate. This
// is the generic cell rate algorithm (ITU-T I.371), a token bucket in a single number.
func (s SlowStart) next(spent, now time.Duration) (after time.Duration, ok bool) {
	step := time.Second / time.Duration(s.ConnectsPerSecond)
	after = max(spent, now) + step
	return after, after-now <= max(burst, step)
}

// startSlowly begins a slow start, if the pool has one.
func (e *endpointState) startSlowly() {
	s := e.pool.current.Load().SlowStart
	if !s.on() {
		return
	}
	e.spent.Store(0)
	e.slowUntil.Store(int64(e.pool.now() + s.For))
}

// slow reports whether the endpoint is in slow start. It ends a slow start that is over, so that later picks need no clock.
func (q *query) slow(e *endpointState) bool {
	until := e.slowUntil.Load()
	if until == 0 || q.ignoreSlowStart {
		return false
	}
	if q.snapshot.SlowStart.on() && q.now() < time.Duration(until) {
		return true
	}
	e.slowUntil.CompareAndSwap(until, 0)
	return false
}

// paced reports whether slow start allows no connection to the endpoint at the moment.
func (q *query) paced(e *endpointState) bool {
	if !q.slow(e) {
		return false
	}
	_, ok := q.snapshot.SlowStart.next(time.Duration(e.spent.Load()), q.now())
	return !ok
}

// spend takes a connection from the endpoint's slow start. It fails if none is left.
func (q *query) spend(e *endpointState) bool {
	for q.slow(e) {
		spent := e.spent.Load()
		after, ok := q.snapshot.SlowStart.next(time.Duration(spent), q.now())
		if !ok {
			return false
		}
		if e.spent.CompareAndSwap(spent, int64(after)) {
			break
		}
	}
	return true
}
