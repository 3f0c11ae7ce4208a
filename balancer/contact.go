package balancer

import "time"

// minFailuresToReport is how many connection attempts in a row must fail before [Contact] reports an error for an endpoint that has worked.
const minFailuresToReport = 3

// Contact is an endpoint's reachability, as shown to operators. It has no effect on health or on load balancing.
type Contact struct {
	NeverReached bool // It has not accepted a connection or passed a probe yet.
	Unchecked    bool // It has no active check, so nothing notices a change while it gets no clients.

	// PassedAgo is the age of the active check's latest probe, counted from its start. It is 0 if that probe failed, or none has run.
	PassedAgo time.Duration

	// ConnectError says why the latest attempts to connect have failed. A success clears it. For an endpoint that has worked before, it is
	// set only after three failures in a row.
	ConnectError string
	FailingSince time.Time // The time of the first of these attempts.
	ProbeError   string    // While there is a ConnectError, [Pool.Revisit] probes the endpoint. This is the latest probe's error.
}

// connectFailures is a series of failed attempts to connect. Its times are on the clock of [Pool.now]. A success ends the series without
// taking a lock, just by changing the endpoint's workedAt.
type connectFailures struct {
	count         int
	firstAt       time.Duration
	cause         string // why the latest attempt failed
	priorWorkedAt int64  // the endpoint's workedAt at the first failure

	probeError string        // as in [Contact]
	probeAt    time.Duration // when Revisit may probe the endpoint again
}

func (e *endpointState) noteConnectFailure(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := e.pool.now()
	if e.currentFailures().count == 0 {
		e.connectFailures = connectFailures{firstAt: now, priorWorkedAt: e.workedAt.Load()}
	}
	e.connectFailures.count++
	e.connectFailures.cause = describeOutcome(ConnectFailed, err)
	e.pool.wakeRevisit()
}

// noteReached records a successful probe that must not affect the endpoint's health.
func (e *endpointState) noteReached() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.reached = true
	e.connectFailures = connectFailures{}
}

// currentFailures returns the attempts that have failed since the endpoint last worked. e.mu is held.
func (e *endpointState) currentFailures() connectFailures {
	if e.connectFailures.priorWorkedAt != e.workedAt.Load() {
		return connectFailures{}
	}
	return e.connectFailures
}

// contact describes the endpoint for the status. e.mu is held.
func (e *endpointState) contact(now time.Duration) Contact {
	reached := e.reached || e.hasWorked() || e.otherPort.acceptedAt.Load() != 0 // Any port counts, such as the WebSocket port.
	c := Contact{NeverReached: !reached, Unchecked: !e.pool.activeCheckRunning.Load()}
	if passed := e.check.began != 0 && e.check.passedInARow > 0; passed {
		c.PassedAgo = now - e.check.began
	}
	failures := e.currentFailures()
	tooFewToReport := reached && failures.count < minFailuresToReport
	if failures.count == 0 || tooFewToReport {
		return c
	}
	c.ConnectError = failures.cause
	c.FailingSince = time.Now().Add(failures.firstAt - now)
	c.ProbeError = failures.probeError
	return c
}

// adoptContact restores the series of failures that the previous process has passed on in an upgrade. e.mu is held.
func (e *endpointState) adoptContact(h HealthState) {
	if h.ConnectError == "" {
		return
	}
	now := e.pool.now()
	e.connectFailures = connectFailures{count: minFailuresToReport, firstAt: now - max(h.FailingFor, 0), cause: h.ConnectError}
	e.pool.wakeRevisit()
}
