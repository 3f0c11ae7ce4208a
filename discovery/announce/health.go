package announce

import (
	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery/gossip"
)

// healthState is the state of an endpoint's check.
type healthState struct {
	announced bool // The endpoint has been announced.
	attempts  int  // How many checks failed before that.
	check     balancer.CheckState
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
func (h healthState) after(err error, rise, fall int) healthState {
	next := h.check.After(err, rise, fall)
	responded := err == nil || next.Leaving()
	if h.announced || responded {
		return healthState{announced: true, check: next}
	}
	h.attempts++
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
