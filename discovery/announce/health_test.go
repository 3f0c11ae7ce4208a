package announce

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery/gossip"
)

func TestTheHealthStateFollowsFromTheChecks(t *testing.T) {
	good, bad, leaving := error(nil), errors.New("refused"), error(balancer.Draining{Reason: "evacuated"})
	noPort := error(balancer.Inconclusive{Err: syscall.EADDRNOTAVAIL}) // on this host
	for name, c := range map[string]struct {
		checks    []error
		announced bool
		health    gossip.Health
	}{
		"nothing is announced before a success":            {[]error{bad, bad, bad, bad}, false, gossip.Up},
		"one success is enough at first":                   {[]error{bad, good}, true, gossip.Up},
		"one that drains says so itself":                   {[]error{leaving}, true, gossip.Draining},
		"and is back at once":                              {[]error{leaving, good}, true, gossip.Up},
		"two failures are not enough":                      {[]error{good, bad, bad}, true, gossip.Up},
		"nor three that are not in a row":                  {[]error{good, bad, bad, good, bad}, true, gossip.Up},
		"three in a row are":                               {[]error{good, bad, bad, bad}, true, gossip.Down},
		"one success does not bring it back":               {[]error{good, bad, bad, bad, good}, true, gossip.Down},
		"two do":                                           {[]error{good, bad, bad, bad, good, good}, true, gossip.Up},
		"nor do two that are not in a row":                 {[]error{good, bad, bad, bad, good, bad, good}, true, gossip.Down},
		"one that drains and then fails is down as any":    {[]error{leaving, bad, bad, bad}, true, gossip.Down},
		"what this host lacks is not the endpoint's fault": {[]error{good, bad, bad, noPort, noPort, noPort}, true, gossip.Up},
		"and announces nothing":                            {[]error{noPort, noPort, noPort}, false, gossip.Up},
	} {
		var h healthState
		for _, err := range c.checks {
			h = h.after(err, 2, 3, time.Time{})
		}
		if h.announced != c.announced || h.current() != c.health {
			t.Errorf("%s: %+v", name, h)
		}
	}
}

func TestAnAgentWaitsForANodeThatLimitsItsConnections(t *testing.T) {
	var h healthState
	now := time.Now()
	checkFor := func(d time.Duration, err error, want gossip.Health) {
		t.Helper()
		for end := now.Add(d); now.Before(end); now = now.Add(5 * time.Second) {
			h = h.after(err, 2, 3, now)
		}
		if !h.announced || h.current() != want {
			t.Fatalf("after %v of %v, the state is %+v, want %v", d, err, h, want)
		}
	}
	for range 2 { // A single response starts the time again.
		checkFor(time.Second, nil, gossip.Up)
		checkFor(maxUnansweredTime, balancer.ErrUnanswered, gossip.Up)
	}
	checkFor(15*time.Second, balancer.ErrUnanswered, gossip.Down)
	checkFor(10*time.Second, nil, gossip.Up)
	checkFor(time.Minute, balancer.ErrUnanswered, gossip.Up)
	checkFor(15*time.Second, syscall.ECONNREFUSED, gossip.Down)
}
