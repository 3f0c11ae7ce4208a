package announce

import (
	"errors"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery/gossip"
)

// maxBusyTime is how long an endpoint may close every check unanswered before that counts as a failure. EMQX does so at its max_conn_rate,
// and an agent cannot see the clients that it accepts meanwhile. At 500 a second, 100,000 devices need 200 s. Edges do see the clients, and
// eject an endpoint that serves none by themselves.
const maxBusyTime = 5 * time.Minute

// healthState is the state of an endpoint's check.
type healthState struct {
	announced bool // The endpoint has been announced.
	attempts  int  // How many checks failed before that.
	check     balancer.CheckState
	busySince time.Time // When the first check after the latest response was closed unanswered.
}

// announcedAs returns the state of an endpoint that is announced before this process has checked it.
func announcedAs(health gossip.Health) healthState {
	switch health {
	case gossip.Down:
		return healthState{announced: true, check: balancer.FailingCheck("")}
	case gossip.Draining:
		return healthState{announced: true, check: balancer.LeavingCheck("")}
	}
	return healthState{announced: true}
}

// after returns the health state after one more check. An endpoint is announced at its first response, and only then do rise and fall apply.
func (h healthState) after(err error, rise, fall int, now time.Time) healthState {
	next := h.check.After(err, rise, fall)
	responded := err == nil || next.Leaving()
	if responded {
		return healthState{announced: true, check: next}
	}
	if !h.announced {
		h.attempts++
		return h
	}
	if errors.Is(err, balancer.ErrUnanswered) {
		if h.busySince.IsZero() {
			h.busySince = now
		}
		if now.Sub(h.busySince) < maxBusyTime {
			return h
		}
	}
	h.check = next
	return h
}

// current returns the result of the checks so far.
func (h healthState) current() gossip.Health {
	switch {
	case h.check.Failing():
		return gossip.Down
	case h.check.Leaving():
		return gossip.Draining
	}
	return gossip.Up
}
