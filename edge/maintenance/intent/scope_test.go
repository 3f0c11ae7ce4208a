package intent

import (
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/internal/records"
)

// configure replaces the upstreams. Each is written as its name followed by endpoints in the form ADDRESS,NAME,NODE. Source is that of all endpoints.
func (e *edge) configure(source string, upstreams ...string) {
	e.View.Upstreams = nil
	for _, text := range upstreams {
		words := strings.Fields(text)
		u := Upstream{Name: words[0]}
		for _, word := range words[1:] {
			parts := strings.Split(word+",,", ",")
			u.Sources = append(u.Sources, parts[0])
			u.Endpoints = append(u.Endpoints, Endpoint{Address: parts[0], Name: parts[1], Node: parts[2], Source: source})
		}
		e.View.Upstreams = append(e.View.Upstreams, u)
	}
	e.reload()
}

func TestANodeIsDrainedOnAllPortsUpstreamsAndEdges(t *testing.T) {
	one, two := pair(t)
	one.configure("static", "emqx h:1,,n1 h:2,,n1 h:3,,n2", "ws h:4,,n1 h:5,,n2")
	two.configure("static", "emqx h:1 h:3", "partner h:6,,n1 h:7,,n2")
	one.drain(Target{Endpoint: "n1"}, false)
	two.learn(one)
	one.wantDrained("emqx h:1", "emqx h:2", "ws h:4")
	two.wantDrained("emqx h:1", "partner h:6", "emqx h:2", "ws h:4") // The last two are listed as gone.
	if _, drained := one.state().Drains.Of(Subject{Place: Place{"ws", "x:9"}, Node: "n1"}); !drained {
		t.Error("an endpoint of the node that appears later is not drained")
	}
	two.enable(Target{Endpoint: "n1"}, false)
	one.learn(two)
	one.wantDrained()
	two.wantDrained()
}

func TestAnArgumentMeansANodeUnlessItAlreadyMeansAnotherEndpoint(t *testing.T) {
	e := newEdge(t, "one")
	e.configure("gossip", "emqx a:1,emqx,emqx@a b:1,emqx,emqx@b c:1,solo,solo@c d:1,main,main@d e:1,n1,n2 f:1,,n1 g:1,n3,n3",
		"ws c:2,solo,solo@c d:2,other,main@d g:2,,n3")
	s := e.state()
	for text, want := range map[string]Target{
		"emqx@a": {Node: "emqx@a"}, "solo": {Node: "solo@c"}, "n2": {Node: "n2"}, "n3": {Node: "n3"},
		"main": {Upstream: "emqx", Endpoint: "d:1"}, "n1": {Upstream: "emqx", Endpoint: "e:1"}, "g:1": {Upstream: "emqx", Endpoint: "g:1"},
	} {
		if got, err := s.Find(Target{Endpoint: text}); got != want || err != nil {
			t.Errorf("%s means %+v (%v), want %+v", text, got, err, want)
		}
	}
	if _, err := s.Find(Target{Endpoint: "emqx"}); err == nil || !strings.Contains(err.Error(), "emqx@a, emqx@b") {
		t.Errorf("a container that two hosts have: %v", err)
	}
}

func TestTheNameOfAHostCoversTheUnnamedEndpointsAtItsAddress(t *testing.T) {
	one, two := pair(t)
	one.configure("static", "emqx a:1,n1 b:1,n2", "ws a:2 b:2")
	two.configure("static", "emqx a:1,n1 b:1,n2", "partner a:3 b:3", "ws a:2 b:2")
	one.drain(Target{Host: "n1"}, false)
	two.learn(one)
	two.wantDrained("emqx a:1", "partner a:3", "ws a:2")
	two.configure("static", "emqx b:1,n2", "partner a:3 b:3", "ws a:2 b:2")
	two.wantDrained("partner a:3", "ws a:2", "emqx a:1")
	two.configure("static", "emqx c:1,n1 b:1,n2", "partner a:3 b:3", "ws a:2 b:2")
	if s := two.state(); s.Endpoints[0].Drain == nil || s.Endpoints[2].Drain != nil || s.Endpoints[4].Drain != nil {
		t.Errorf("after the host has got another address: %+v", s.Endpoints)
	}
	two.enable(Target{Host: "n1"}, false)
	one.learn(two)
	one.wantDrained()
}

func TestTheNameOfAHostLeavesOutAnAddressThatAnotherNodeShares(t *testing.T) {
	e := newEdge(t, "one")
	e.configure("gossip", "emqx a:1,n1 a:2,n2", "ws a:3 b:3")
	s := e.state()
	if left := s.LeftOut(e.find(Target{Host: "n1"})); len(left) != 1 || left[0].Key() != "ws a:3" {
		t.Errorf("left out are %+v", left)
	}
	e.drain(Target{Host: "n1"}, false)
	e.configure("gossip", "emqx a:1,n1", "ws a:3 b:3")
	e.wantDrained("emqx a:1")
}

func TestADrainStaysWithItsEndpoint(t *testing.T) {
	for _, test := range []struct {
		what, source, before, after string
		want                        []string
	}{
		{"it moves", "gossip", "emqx a:1,n1", "emqx a:1,n2 b:1,n1", []string{"emqx b:1"}},
		{"it moves in the file", "static", "emqx a:1,,n1", "emqx a:1 b:1,,n1", []string{"emqx b:1"}},
		{"it gets another name in the file", "static", "emqx a:1,n1", "emqx a:1,first", []string{"emqx a:1"}},
		{"its agent gets another name", "gossip", "emqx a:1,c,c@x", "emqx a:1,c,c@y", []string{"emqx a:1"}},
		{"its namesake stays", "gossip", "emqx a:1,n1 b:1,n1", "emqx b:1,n1", nil},
		{"another takes its address", "gossip", "emqx a:1,n1", "emqx a:1,n2", nil},
	} {
		e := newEdge(t, "one")
		e.configure(test.source, test.before)
		e.drain(Target{Endpoint: "a:1"}, false)
		e.configure(test.source, test.after)
		var got []string
		for _, endpoint := range e.state().Endpoints {
			if endpoint.Drain != nil && !endpoint.Gone {
				got = append(got, endpoint.Key())
			}
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: drained are %q, want %q", test.what, got, test.want)
		}
	}
}

func TestEnableEndsTheDrainThatAnEndpointGotAtAFormerAddress(t *testing.T) {
	for _, after := range []string{"emqx b:1,n1", "emqx a:1,n2"} {
		e := newEdge(t, "one")
		e.configure("gossip", "emqx a:1,n1")
		e.drain(Target{Endpoint: "n1"}, false)
		e.configure("gossip", after)
		e.enable(Target{Endpoint: "n1"}, false)
		e.configure("gossip", "emqx a:1 b:1,n1")
		e.wantDrained()
	}
}

func TestADrainSurvivesEveryRenameOfItsUpstream(t *testing.T) {
	for _, test := range []struct {
		what  string
		steps [][]string // The drain of emqx a:1 is given after the first.
		want  string
	}{
		{"in two steps", [][]string{{"emqx a:1"}, {"brokers a:1", "emqx a:1"}, {"brokers a:1"}}, "brokers a:1"},
		{"with the name reused", [][]string{{"emqx a:1"}, {"emqx b:1", "old a:1"}}, "old a:1"},
		{"by a swap", [][]string{{"emqx a:1", "next b:1"}, {"emqx b:1", "next a:1"}}, "next a:1"},
		{"beside another with the address", [][]string{{"emqx a:1", "ws a:1"}, {"brokers a:1", "emqx a:1", "ws a:1"}, {"brokers a:1", "ws a:1"}}, "brokers a:1"},
		{"while the other is renamed", [][]string{{"emqx a:1", "ws a:1"}, {"emqx a:1", "web a:1"}}, "emqx a:1"},
	} {
		t.Run(test.what, func(t *testing.T) {
			one, late := pair(t)
			for i, step := range test.steps {
				if one.configure("static", step...); i == 0 {
					one.drain(Target{Upstream: "emqx", Endpoint: "a:1"}, false)
				}
			}
			late.Store, late.Now = records.New("late~1"), one.Now // It starts after the rename.
			late.configure("static", test.steps[len(test.steps)-1]...)
			late.learn(one)
			one.wantDrained(test.want)
			late.wantDrained(test.want)

			place, _ := parsePlace(test.want)
			late.enable(Target{Upstream: place.Upstream, Endpoint: place.Address}, false)
			one.learn(late)
			one.wantDrained()
		})
	}
}

func TestADrainSurvivesARenameThatAnotherEdgeHasBegun(t *testing.T) {
	one, two := pair(t)
	two.configure("static", "brokers a:1", "emqx a:1")
	one.learn(two)
	one.drain(Target{Upstream: "emqx", Endpoint: "a:1"}, false)
	two.learn(one)
	two.configure("static", "brokers a:1")
	two.wantDrained("brokers a:1")
}

func TestADrainSparesAnotherUpstreamThatHasItsAddress(t *testing.T) {
	one, two := pair(t)
	one.configure("static", "emqx a:1", "ws a:1")
	two.configure("static", "emqx a:1", "partner a:1")
	one.drain(Target{Upstream: "emqx", Endpoint: "a:1"}, false)
	two.learn(one)
	two.wantDrained("emqx a:1")
	one.configure("static", "emqx b:1", "ws a:1")
	one.wantDrained("emqx a:1") // It is listed as gone.
}

func TestAnUnreadyEndpointKeepsItsUpstreamFromBeingEmptied(t *testing.T) {
	e := newEdge(t, "one")
	e.first().Absent, e.first().Discovery = true, discovery.Announced
	last := Target{Upstream: "emqx", Endpoint: "b:1"}
	e.drain(last, false)
	if s := e.state(); s.Emptied != nil || s.EmptiedBy(last) != nil {
		t.Errorf("emptied %q, and by the command %q", s.Emptied, s.EmptiedBy(last))
	}
	e.View.Upstreams[0] = upstream("emqx", "b:1") // The pod is deleted, and its successor is not there yet.
	if s := e.state(); s.Emptied != nil {
		t.Errorf("emptied %q, although no command has meant that", s.Emptied)
	}
	e.drain(last, false)
	if s := e.state(); !slices.Equal(s.Emptied, []string{"emqx"}) {
		t.Errorf("emptied %q after a drain of the last endpoint", s.Emptied)
	}
}

func TestACommandForAGoneEndpointWhoseAddressIsReusedStaysInItsUpstream(t *testing.T) {
	e := newEdge(t, "one")
	e.configure("gossip", "emqx a:1,n1", "ws b:2,n1")
	gone := Target{Upstream: "emqx", Endpoint: "n1"}
	e.drain(gone, false)
	e.configure("gossip", "emqx a:1,n2", "ws b:2,n1")
	e.drain(gone, false)
	e.wantDrained("emqx a:1")
	if successor := e.state().Endpoints[0]; successor.Drain != nil {
		t.Errorf("%s is drained", successor.Name)
	}
	e.drain(Target{Upstream: "ws", Endpoint: "n1"}, false)
	e.enable(gone, false)
	e.wantDrained("ws b:2")
}

func TestTheCommandOfADrainSparesAnEndpointThatWasEnabledSince(t *testing.T) {
	e := newEdge(t, "one")
	e.configure("static", "emqx a:1,,n1", "ws a:2,,n1")
	e.drain(Target{Node: "n1"}, false)
	for _, want := range []Target{{Node: "n1"}, {Upstream: "emqx", Endpoint: "a:1"}} {
		s := e.state()
		if got, _ := s.CommandOf(s.Endpoints[0]); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
		e.enable(Target{Endpoint: "a:2"}, false)
	}
}
