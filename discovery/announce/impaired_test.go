package announce

import (
	"io"
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery/docker"
	"github.com/mqedge/mqedge/discovery/gossip"
)

func TestWhatEdgesLearnOfAnImpairedContainer(t *testing.T) {
	for name, c := range map[string]struct {
		phase      docker.Phase
		checks     []error
		sent, seen gossip.Health // What is announced, and what an edge makes of it.
	}{
		"it passes the check":     {docker.Booted, []error{nil}, gossip.Down, gossip.Up},
		"it fails the check":      {docker.Booted, []error{nil, io.EOF, io.EOF, io.EOF}, gossip.Down, gossip.Down},
		"it is being evacuated":   {docker.Booted, []error{balancer.Draining{}}, gossip.Draining, gossip.Draining},
		"the agent has restarted": {docker.Booted, nil, gossip.Draining, gossip.Draining},
		"it may still be booting": {docker.Uncertain, []error{nil}, gossip.Draining, gossip.Draining},
	} {
		t.Run(name, func(t *testing.T) {
			a := announcing(t)
			container := containerWith("a", "1", docker.Endpoint{Service: "emqx", Addr: "127.0.0.1:1883", Check: docker.Check{Type: "tcp"}})
			container.Phase, container.Impairment = c.phase, docker.Unhealthy
			a.setContainers(nil, []docker.Container{container})
			e := a.entries[0]
			for _, err := range c.checks {
				a.recordCheck(e, err)
			}
			sent := e.announcement()
			if !e.health.announced || sent.Health != c.sent {
				t.Errorf("announced: %v, as %v, want %v", e.health.announced, sent.Health, c.sent)
			}
			if got := Interpret(gossip.Endpoint{Health: sent.Health, Facts: sent.Facts}); got.Health != c.seen || got.Impaired == "" {
				t.Errorf("an edge sees %+v, want it impaired and %v", got, c.seen)
			}

			container.Phase, container.Impairment = docker.Booted, ""
			a.setContainers(nil, []docker.Container{container})
			if a.entries[0] != e || len(e.announcement().Facts) != 1 {
				t.Errorf("the recovery has replaced the check, or left facts behind: %v", e.announcement().Facts)
			}
		})
	}
}
