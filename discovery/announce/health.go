package announce

import (
	"errors"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery/gossip"
)

// maxUnansweredTime is how long an endpoint may close checks without a response before they count as failures. A healthy EMQX does so at
// its max_conn_rate, and the agent cannot see whether EMQX still accepts clients. So the agent waits out a reconnect storm: at 500
// connections a second, 100,000 devices need 200 s. Meanwhile the edges themselves eject an endpoint that serves no client.
const maxUnansweredTime = 5 * time.Minute

// healthState is the state of an endpoint's check.
type healthState struct {
	announced       bool // Once set, it stays set: later failures only change the announced health.
	initialFailures int  // Failed checks before the first announcement.
	inherited       bool // The previous process of this host has announced the endpoint, so it may have clients.
	check           balancer.CheckState
	unansweredSince time.Time // When the endpoint began to close checks without a response. A success resets it.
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

// after returns the health state after one more check. An endpoint is announced at its first success, and only then do the rise and fall
// thresholds apply.
func (h healthState) after(err error, rise, fall int, now time.Time) healthState {
	next := h.check.After(err, rise, fall)
	responded := err == nil || next.Leaving() // A draining endpoint counts as a success.
	if responded {
		return healthState{announced: true, check: next}
	}
	if !h.announced {
		h.initialFailures++
		return h
	}
	if errors.Is(err, balancer.ErrUnanswered) {
		if h.unansweredSince.IsZero() {
			h.unansweredSince = now
		}
		if now.Sub(h.unansweredSince) < maxUnansweredTime {
			return h
		}
	}
	h.check = next
	return h
}

// isPublished reports whether gossip gets the endpoint. An inherited endpoint is down until its first successful check, because edges would
// move its clients if it were missing.
func (h healthState) isPublished() bool { return h.announced || h.inherited }

// current returns the result of the checks so far.
func (h healthState) current() gossip.Health {
	switch {
	case h.check.Failing(), h.inherited && !h.announced:
		return gossip.Down
	case h.check.Leaving():
		return gossip.Draining
	}
	return gossip.Up
}
