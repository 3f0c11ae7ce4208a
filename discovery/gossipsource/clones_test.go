package gossipsource

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery/gossip"
)

// placed is an announced endpoint. Its agents are given by their gossip addresses, and all have the host name vm.
type placed struct{ node, addr, agents, state string }

// site is a prober for which only the endpoints in the state "dead" fail.
type site struct {
	endpoints []placed
	probes    atomic.Int32
}

func (s *site) Probe(_ context.Context, addr string) error {
	s.probes.Add(1)
	for _, e := range s.endpoints {
		if e.addr == addr && e.state == "dead" {
			return syscall.ECONNREFUSED
		}
	}
	return nil
}

func (s *site) nodes() map[string][]host {
	var pool []balancer.EndpointStatus
	var announced []gossip.Endpoint
	var members []gossip.Member
	for _, e := range s.endpoints {
		agents := strings.Fields(e.agents)
		announced = append(announced, gossip.Endpoint{Addr: e.addr, Host: "vm", Announced: agents})
		for _, name := range agents {
			if addr, err := netip.ParseAddrPort(name); err == nil {
				members = append(members, gossip.Member{Name: name, Addr: addr})
			}
		}
		if e.state != "absent" {
			pool = append(pool, balancer.EndpointStatus{Address: e.addr, Node: e.node, Up: e.state != "down", Drained: e.state == "drained"})
		}
	}
	return hostsByNode(pool, announced, members)
}

// cloned returns the hosts that the problems name.
func (s *site) cloned(ctx context.Context) string {
	c := clones{upstream: "emqx", nodes: s.nodes, prober: s}
	c.search(ctx)
	var all []string
	for _, p := range c.problems() {
		_, hosts, _ := strings.Cut(p.Message, "as one: ")
		all = append(all, hosts)
	}
	return strings.Join(all, "; ")
}

// onHost returns node a on a host with its own agent.
func onHost(number int, state string) placed {
	return placed{"a", fmt.Sprintf("10.0.0.%d:1883", number), fmt.Sprintf("10.0.0.%d:7946", number), state}
}

func TestOnlyHostsThatServeANodeTogetherAreClones(t *testing.T) {
	const both = "vm (10.0.0.1), vm (10.0.0.2)"
	for name, c := range map[string]struct {
		endpoints []placed
		want      string
	}{
		"clones":                         {[]placed{onHost(1, ""), onHost(2, "")}, both},
		"a third one is dead":            {[]placed{onHost(1, ""), onHost(2, ""), onHost(3, "dead")}, both},
		"one of two listeners is dead":   {[]placed{onHost(1, "dead"), {"a", "10.0.0.1:1884", "10.0.0.1:7946", ""}, onHost(2, "")}, both},
		"a drain has hit both":           {[]placed{onHost(1, "drained"), onHost(2, "drained")}, both},
		"their agents are unknown":       {[]placed{{"a", "10.0.0.1:1883", "x", ""}, {"a", "10.0.0.2:1883", "y", ""}}, both},
		"moved, withdrawn or draining":   {[]placed{onHost(1, "absent"), onHost(2, "")}, ""},
		"moved, and known to be down":    {[]placed{onHost(1, "down"), onHost(2, "")}, ""},
		"moved, and nothing has noticed": {[]placed{onHost(1, "dead"), onHost(2, "")}, ""},
		"moved, and drained by address":  {[]placed{onHost(1, "drained"), onHost(2, "")}, ""},
	} {
		s := site{endpoints: c.endpoints}
		if got := s.cloned(t.Context()); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestANodeOnOneHostIsNotProbedForClones(t *testing.T) {
	for name, others := range map[string][]placed{
		"other nodes":                {{"b", "10.0.0.1:1884", "10.0.0.1:7946", ""}, {"c", "10.0.0.2:1883", "10.0.0.2:7946", ""}},
		"endpoints without a node":   {{"", "10.0.0.2:1883", "10.0.0.2:7946", ""}, {"", "10.0.0.3:1883", "10.0.0.3:7946", ""}},
		"a second listener":          {{"a", "10.0.0.1:1884", "10.0.0.1:7946", ""}},
		"further addresses":          {{"a", "[fd00::1]:1883", "10.0.0.1:7946", ""}, {"a", "10.1.0.1:1883", "10.0.0.1:7946", ""}},
		"a second agent on the host": {{"a", "[fd00::1]:1883", "10.0.0.1:7947", ""}},
		"agents on other hosts":      {{"a", "10.0.0.1:1884", "10.0.0.8:7946 10.0.0.9:7946", ""}},
		"an endpoint that joins two": {{"a", "[fd00::1]:1883", "[fd00::1]:7946", ""}, {"a", "[fd00::1]:1884", "10.0.0.1:7946", ""}},
	} {
		s := site{endpoints: append([]placed{onHost(1, "")}, others...)}
		if got := s.cloned(t.Context()); got != "" || s.probes.Load() != 0 {
			t.Errorf("%s: got %q after %d probes", name, got, s.probes.Load())
		}
	}
}

func TestAFleetOfClonesIsNamedInPart(t *testing.T) {
	var s site
	for i := range 80 {
		s.endpoints = append(s.endpoints, onHost(i+1, ""))
	}
	if got := s.cloned(t.Context()); !strings.HasSuffix(got, "vm (10.0.0.10) and 70 more") {
		t.Error(got)
	}
}
