package balancer

import (
	"errors"
	"fmt"
	"regexp"
	"time"
)

// checkStatus is the result of the active check. Only an endpoint that is passing gets connections.
type checkStatus uint32

const (
	passing checkStatus = iota
	leaving             // wants no new connections
	failing
)

// CheckState is the state of an endpoint's active health check. Pools use it, and so do the agents that check the nodes on their hosts. The
// zero value is that of a new endpoint, which passes.
type CheckState struct {
	status       checkStatus
	passedInARow int
	failedInARow int
	reason       string // why the latest probe did not succeed; empty if the endpoint is passing

	began time.Duration // when the latest probe began (see [Pool.now]); 0 if the status does not come from [Pool.Check]
}

// FailingCheck returns the state of an endpoint that is already known to fail, for example because it did before an upgrade.
func FailingCheck(reason string) CheckState { return CheckState{status: failing, reason: reason} }

// LeavingCheck returns the state of an endpoint that is to get no new connections until a probe succeeds.
func LeavingCheck(reason string) CheckState { return CheckState{status: leaving, reason: reason} }

// Failing reports whether the endpoint is down.
func (c CheckState) Failing() bool { return c.status == failing }

// Leaving reports whether the endpoint wants no new connections.
func (c CheckState) Leaving() bool { return c.status == leaving }

// probeCount matches the suffix that afterFailure gives a reason, such as " (2 of 3)".
var probeCount = regexp.MustCompile(` \(\d+ of \d+\)$`)

// cause returns the reason without that suffix. It is derived from the reason, because an upgrade passes on only the reason.
func (c CheckState) cause() string { return probeCount.ReplaceAllString(c.reason, "") }

// After returns the state after one more probe, whose result is err. rise and fall are as in [CheckOptions]. A [Draining] error
// applies at once, because the endpoint itself has reported it.
func (c CheckState) After(err error, rise, fall int) CheckState {
	if IsInconclusive(err) {
		return c
	}
	if err == nil {
		return c.afterSuccess(rise)
	}
	if draining, ok := errors.AsType[Draining](err); ok {
		return LeavingCheck("draining: " + draining.Reason)
	}
	return c.afterFailure(err, fall)
}

// afterSuccess returns the state after a successful probe. A failing endpoint passes after rise successes in a row, any other at once.
func (c CheckState) afterSuccess(rise int) CheckState {
	c.passedInARow++
	c.failedInARow = 0
	needsMoreSuccesses := c.status == failing && c.passedInARow < rise
	if needsMoreSuccesses {
		return c
	}
	c.status = passing
	c.reason = ""
	return c
}

// afterFailure returns the state after a failed probe. An endpoint is failing after fall failures in a row. Until then, a leaving endpoint
// keeps the reason that it has stated.
func (c CheckState) afterFailure(err error, fall int) CheckState {
	c.passedInARow = 0
	c.failedInARow++
	if c.failedInARow >= fall {
		c.status = failing
	}
	if c.status != leaving {
		c.reason = fmt.Sprintf("check failed: %s (%d of %d)", Describe(err), min(c.failedInARow, fall), fall)
	}
	return c
}
