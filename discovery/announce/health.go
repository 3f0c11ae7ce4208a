package announce

import (
	"errors"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery/gossip"
)

// healthState is the state of an endpoint's check.
type healthState struct {
	announced    bool // the endpoint has been announced
	current      gossip.Health
	rises, falls int // successes and failures in a row
}

// after returns the health state after one more check. Draining is the endpoint's own statement and takes effect at once. For an endpoint
// that was never announced, one success is enough.
func (h healthState) after(err error, rise, fall int) healthState {
	_, drains := errors.AsType[balancer.Draining](err)
	switch {
	case h.announced && balancer.IsInconclusive(err): // says nothing about the endpoint
	case err == nil:
		h.rises, h.falls = h.rises+1, 0
		if !h.announced || h.current != gossip.Down || h.rises >= rise {
			h.announced, h.current = true, gossip.Up
		}
	case drains:
		return healthState{announced: true, current: gossip.Draining}
	default:
		h.rises, h.falls = 0, h.falls+1
		if h.announced && h.falls >= fall {
			h.current = gossip.Down
		}
	}
	return h
}
