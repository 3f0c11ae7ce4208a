package balancer

import (
	"errors"
	"fmt"
	"time"
)

// checkStatus is the result of the active check. Only an endpoint that is passing gets connections.
type checkStatus uint32

const (
	passing checkStatus = iota
	leaving             // wants no new connections
	failing
)

// check is the state of an endpoint's active check. The zero value is that of a new endpoint.
type check struct {
	status checkStatus
	rises  int    // successes in a row
	falls  int    // failures in a row
	reason string // why the latest probe did not succeed; empty if the endpoint is passing

	began time.Duration // the pool time at which the latest probe began; 0 if the status does not come from a probe of Check
}

// after returns the state after one more probe. Draining is the endpoint's own statement, so it takes effect at the first answer.
func (c check) after(err error, rise, fall int) check {
	if err == nil {
		return c.afterSuccess(rise)
	}
	if draining, ok := errors.AsType[Draining](err); ok {
		return check{status: leaving, reason: "draining: " + draining.Reason}
	}
	return c.afterFailure(err, fall)
}

// afterSuccess returns the state after a successful probe. A failing endpoint passes after rise successes in a row, any other at once.
func (c check) afterSuccess(rise int) check {
	c.rises++
	c.falls = 0
	needsMoreSuccesses := c.status == failing && c.rises < rise
	if needsMoreSuccesses {
		return c
	}
	c.status = passing
	c.reason = ""
	return c
}

// afterFailure returns the state after a failed probe. An endpoint is failing after fall failures in a row. Until then, one that is leaving
// keeps the reason that it has stated.
func (c check) afterFailure(err error, fall int) check {
	c.rises = 0
	c.falls++
	if c.falls >= fall {
		c.status = failing
	}
	if c.status != leaving {
		c.reason = fmt.Sprintf("check failed: %s (%d of %d)", Describe(err), min(c.falls, fall), fall)
	}
	return c
}
