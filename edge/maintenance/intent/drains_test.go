package intent

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/discovery"
)

func TestTheLastCommandWinsEvenOnAnEdgeThatMissedADrain(t *testing.T) {
	one, two := pair(t)
	node := Target{Endpoint: "node-a"}
	one.drain(node, false)
	one.enable(node, false)
	two.learn(one)
	one.drain(node, false)
	two.Now = one.Now
	two.enable(node, false)
	one.learn(two)
	one.wantDrained()
}

func TestEachEdgeExpandsAHostItself(t *testing.T) {
	one, two := pair(t)
	two.View.Upstreams = append(two.View.Upstreams, upstream("partner", "a:2", "b:2"))
	two.reload()
	one.drain(Target{Host: "a"}, false)
	two.learn(one)
	two.wantDrained("emqx a:1", "partner a:2")
	if _, drained := two.state().Drains.Of(Subject{Place: Place{"emqx", "a:3"}}); !drained {
		t.Error("an endpoint that appears on the host later is not drained")
	}
	two.enable(Target{Upstream: "partner", Endpoint: "a:2"}, false)
	two.wantDrained("emqx a:1")
}

func TestTheDrainOfAHostEndsWithItsLastPart(t *testing.T) {
	one, two := pair(t)
	two.View.Upstreams = append(two.View.Upstreams, upstream("partner", "a:2"))
	two.reload()
	one.drain(Target{Host: "a"}, false)
	_, err := one.Store.Write(deletion(KindDrain, "emqx a:1", false, one.Now.Add(time.Hour)), one.Now)
	one.must(err)
	two.learn(one)
	two.wantDrained()
}

func TestADrainFollowsARenamedUpstreamOnBothEdges(t *testing.T) {
	one, two := pair(t)
	one.drain(Target{Endpoint: "a:1"}, false)
	one.View.Upstreams[0].Name = "brokers"
	one.reload()
	one.wantDrained("brokers a:1")
	one.drain(Target{Endpoint: "b:1"}, false)
	two.learn(one)
	two.wantDrained("emqx a:1", "emqx b:1")
	one.enable(Target{Endpoint: "a:1"}, false)
	two.enable(Target{Endpoint: "b:1"}, false)
	one.learn(two)
	two.learn(one)
	one.wantDrained()
	two.wantDrained()
}

func TestALocalDrainHoldsUntilThisEdgeEndsIt(t *testing.T) {
	one, two := pair(t)
	one.drain(Target{Host: "a"}, true)
	two.learn(one)
	two.wantDrained()
	two.enable(Target{Host: "a"}, false)
	one.learn(two)
	one.wantDrained("emqx a:1")
	one.enable(Target{Endpoint: "a:1"}, false)
	one.wantDrained()
}

func TestALocalEnableLastsUntilTheNextCommand(t *testing.T) {
	one, two := pair(t)
	node := Target{Endpoint: "a:1"}
	one.drain(node, false)
	two.learn(one)
	two.enable(node, true)
	one.learn(two)
	one.wantDrained("emqx a:1")
	two.wantDrained()
	one.drain(node, false)
	two.learn(one)
	two.wantDrained("emqx a:1")
}

func TestDrainsStayWhenTheSharingEndsAndLaterOnesDoNotApply(t *testing.T) {
	one, two := pair(t)
	one.drain(Target{Endpoint: "a:1"}, false)
	two.learn(one)
	two.View.Shared = false
	two.reload()
	one.enable(Target{Endpoint: "a:1"}, false)
	one.drain(Target{Endpoint: "b:1"}, false)
	two.learn(one)
	two.wantDrained("emqx a:1")
	two.View.Shared = true
	two.reload()
	two.wantDrained("emqx b:1")
}

func TestADrainLastsWhileItsEndpointExistsAndIsListedForAWeekAfterwards(t *testing.T) {
	e := newEdge(t, "one")
	e.drain(Target{Host: "a"}, false)
	e.drain(Target{Endpoint: "b:1"}, false)
	e.View.Upstreams[0] = upstream("emqx", "a:1")
	if last := e.state().Endpoints[2]; !last.Gone || last.Name != "node-b" || last.Drain == nil {
		t.Errorf("the drain whose endpoint is gone: %+v", last)
	}
	for range 40 {
		e.Now = e.Now.Add(24 * time.Hour)
		e.Prolong()
	}
	e.wantDrained("emqx a:1")
}

func TestDrainsOfAnEndpointAndOfAWholeHostLastForMonths(t *testing.T) {
	e := newEdge(t, "one")
	e.drain(Target{Host: "a"}, false)
	e.drain(Target{Endpoint: "b:1"}, false)
	e.runFor(60 * day)
	e.View.Upstreams[0] = upstream("emqx", "a:1", "a:2", "b:1", "b:2")
	e.wantDrained("emqx a:1", "emqx a:2", "emqx b:1")
}

func TestAnUpstreamIsEmptiedWhenNoEndpointInItsPoolIsLeft(t *testing.T) {
	e := newEdge(t, "one")
	e.drain(Target{Endpoint: "a:1"}, false)
	if s := e.state(); s.Emptied != nil || !slices.Equal(s.EmptiedBy(Target{Host: "b"}), []string{"emqx"}) {
		t.Errorf("emptied %q, and with host b %q", s.Emptied, s.EmptiedBy(Target{Host: "b"}))
	}
	e.drain(Target{Endpoint: "b:1"}, false)
	if s := e.state(); !slices.Equal(s.Emptied, []string{"emqx"}) {
		t.Errorf("emptied %q", s.Emptied)
	}
	e.View.Upstreams[0].Endpoints = nil
	if s := e.state(); !slices.Equal(s.Emptied, []string{"emqx"}) {
		t.Errorf("emptied %q after the endpoints have gone", s.Emptied)
	}
}

func TestATargetThatIsUnknownOrAmbiguousListsTheAlternatives(t *testing.T) {
	e := newEdge(t, "one")
	e.View.Upstreams = append(e.View.Upstreams, upstream("partner", "a:2"))
	s := e.state()
	for target, want := range map[Target]string{
		{Endpoint: "node-a"}:               "specify emqx a:1 or partner a:2",
		{Endpoint: "x"}:                    "endpoints: node-a a:1, node-b b:1",
		{Upstream: "x", Endpoint: "a:1"}:   "upstreams: emqx, new, partner",
		{Upstream: "new", Endpoint: "a:1"}: "endpoints: node-n n:1",
		{Host: "x"}:                        "hosts: a, b, n",
	} {
		_, err := s.Find(target)
		if missing, ok := errors.AsType[NotFoundError](err); !ok || !strings.Contains(string(missing), want) {
			t.Errorf("%+v: %v, want %q", target, err, want)
		}
	}
}

func TestAWithdrawalOutlastsTheMemoryOfGossipAndEndsWithAnAnnouncement(t *testing.T) {
	e := newEdge(t, "one")
	endpoint := &e.View.Upstreams[0].Endpoints[0]
	endpoint.Absent, endpoint.Connections = true, 5
	for i, step := range []struct {
		gossip discovery.Presence
		want   bool
	}{
		{discovery.Unknown, false}, {discovery.Withdrawn, true}, {discovery.Unknown, true},
		{discovery.Announced, false}, {discovery.Unknown, false},
	} {
		if endpoint.Discovery = step.gossip; e.state().Endpoints[0].Withdrawn != step.want {
			t.Errorf("step %d: want withdrawn to be %v", i, step.want)
		}
	}
}
