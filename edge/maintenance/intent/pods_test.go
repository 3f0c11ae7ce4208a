package intent

import (
	"testing"

	"github.com/mqedge/mqedge/discovery"
)

// withPods returns two edges on which the endpoints a and b of emqx are pods.
func withPods(t *testing.T) (one, two *edge) {
	one, two = pair(t)
	for _, e := range []*edge{one, two} {
		e.first().Pod, e.View.Upstreams[0].Endpoints[1].Pod = "uid-a", "uid-b"
	}
	return one, two
}

func (e *edge) first() *Endpoint { return &e.View.Upstreams[0].Endpoints[0] }

func TestADrainDoesNotPassToAPodWithTheSameAddressAndName(t *testing.T) {
	for _, target := range []Target{{Endpoint: "node-a"}, {Host: "node-a"}, {Host: "a"}} {
		one, two := withPods(t)
		command, err := one.Drain(one.find(target), How{})
		one.must(err)
		two.learn(one)
		for _, e := range []*edge{one, two} {
			e.wantDrained("emqx a:1")
			subject := e.first().subject("emqx")
			before := e.state().Drains
			e.first().Pod = "uid-successor"
			e.wantDrained()
			if before.ForAnother(command, subject) || !e.state().Drains.ForAnother(command, subject) {
				t.Errorf("%+v: a wait would not tell the pod from its successor", target)
			}
		}
	}
}

func TestADrainFollowsItsPodToAnotherAddress(t *testing.T) {
	e, _ := withPods(t)
	e.drain(Target{Endpoint: "node-a"}, false)
	e.first().Address = "c:1"
	e.wantDrained("emqx c:1")
	e.enable(Target{Endpoint: "node-a"}, false)
	e.wantDrained()
}

func TestATerminatingPodStaysWithdrawnUntilAnotherHasItsAddress(t *testing.T) {
	e, _ := withPods(t)
	e.first().Connections = 3
	for _, step := range []struct {
		what     string
		absent   bool
		presence discovery.Presence
		want     bool
	}{
		{"not serving", true, discovery.Announced, false},
		{"terminating", false, discovery.Withdrawn, true},
		{"terminating and not serving", true, discovery.Withdrawn, true},
		{"gone", true, discovery.Unknown, true},
		{"replaced", false, discovery.Announced, false},
	} {
		e.first().Absent, e.first().Discovery = step.absent, step.presence
		if got := e.state().Endpoints[0].Withdrawn; got != step.want {
			t.Errorf("%s: withdrawn is %v", step.what, got)
		}
	}
}
