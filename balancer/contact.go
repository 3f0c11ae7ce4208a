package balancer

import "time"

// failuresThatShow is how many attempts in a row must fail to show that an endpoint that has worked cannot be reached any more.
const failuresThatShow = 3

// Contact is what connections and probes have shown of an endpoint, whether or not that has ejected it. It is only for views: no pick
// depends on it. The zero value is that of a checked endpoint that works.
type Contact struct {
	NeverReached bool // It has not accepted a connection or passed a probe yet.
	Unchecked    bool // It has no active check, so nothing notices a change while it gets no clients.

	// PassedAgo is the time since the latest probe of its active check began. It is 0 unless that probe has passed.
	PassedAgo time.Duration

	// ConnectError says why the latest attempts to connect have failed. It is empty if the endpoint has worked since, or if it has worked
	// before and only few have failed.
	ConnectError string
	FailingSince time.Time // The time of the first of these attempts.
	ProbeError   string    // Why the latest probe of [Pool.Revisit] has failed since.
}

// connectFailures are consecutive attempts to connect that have failed.
type connectFailures struct {
	count        int
	first        time.Duration // a pool time
	cause        string        // of the last one
	latestWorked int64         // The endpoint's workedAt during these attempts. A success changes that, and need not take a lock to end them.

	probeError string        // of the latest probe of Revisit
	probeAt    time.Duration // the pool time from which Revisit may probe the endpoint again
}

// noteConnectFailure records that no connection could be established.
func (e *endpointState) noteConnectFailure(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := e.pool.now()
	if e.currentFailures().count == 0 {
		e.connectFailures = connectFailures{first: now, latestWorked: e.workedAt.Load()}
	}
	e.connectFailures.count++
	e.connectFailures.cause = cause(ConnectFailed, err)
	e.pool.requestRevisit()
}

// noteReached records a successful probe of [Pool.Reach] or [Pool.Revisit], which does not count for the health of the endpoint.
func (e *endpointState) noteReached() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.reached = true
	e.connectFailures = connectFailures{}
}

// currentFailures returns the attempts that have failed since the endpoint last worked. e.mu is held.
func (e *endpointState) currentFailures() connectFailures {
	if e.connectFailures.latestWorked != e.workedAt.Load() {
		return connectFailures{}
	}
	return e.connectFailures
}

// contact needs e.mu.
func (e *endpointState) contact(now time.Duration) Contact {
	reached := e.reached || e.hasWorked() || e.otherPort.acceptedAt.Load() != 0
	c := Contact{NeverReached: !reached, Unchecked: !e.pool.checked.Load()}
	if passed := e.check.began != 0 && e.check.rises > 0; passed {
		c.PassedAgo = now - e.check.began
	}
	failures := e.currentFailures()
	mayBeChance := reached && failures.count < failuresThatShow
	if failures.count == 0 || mayBeChance {
		return c
	}
	c.ConnectError = failures.cause
	c.FailingSince = time.Now().Add(failures.first - now)
	c.ProbeError = failures.probeError
	return c
}

// adoptContact continues with the failed attempts of the previous process. e.mu is held.
func (e *endpointState) adoptContact(h HealthState) {
	if h.ConnectError == "" {
		return
	}
	now := e.pool.now()
	e.connectFailures = connectFailures{count: failuresThatShow, first: now - max(h.FailingFor, 0), cause: h.ConnectError}
	e.pool.requestRevisit()
}
