package intent

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// sharedAddress is the endpoint that the upstreams of these tests have in common.
const sharedAddress = "a:1"

// configureSharing gives each of the current upstreams the shared address, and leaves connections to it in the removed ones.
func (e *edge) configureSharing(current, removed []string) {
	var upstreams []string
	for _, name := range current {
		upstreams = append(upstreams, name+" "+sharedAddress)
	}
	e.configure("static", upstreams...)
	for _, name := range removed {
		withClients := Endpoint{Address: sharedAddress, Absent: true, Connections: 5}
		e.View.Upstreams = append(e.View.Upstreams, Upstream{Name: name, Removed: true, Endpoints: []Endpoint{withClients}})
	}
}

// upstreamsOf returns the upstreams that a command for the shared address of one upstream means.
func (e *edge) upstreamsOf(upstream string) (names []string) {
	s := e.state()
	for _, endpoint := range s.Of(Target{Upstream: upstream, Endpoint: sharedAddress}) {
		names = append(names, endpoint.Upstream)
	}
	slices.Sort(names)
	return names
}

// Two upstreams are drained, enabled and renamed at random. Under all its names, each must follow its own commands and no others.
func TestARenameChangesNeitherWhoIsDrainedNorWhomACommandMeans(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		names := [2][]string{{"emqx"}, {"ws"}} // The current name is the first.
		var drained [2]bool
		var steps []string
		e := newEdge(t, "one")
		configure := func() {
			e.configureSharing([]string{names[0][0], names[1][0]}, slices.Concat(names[0][1:], names[1][1:]))
		}
		configure()
		for step := range 12 {
			which := random.IntN(2)
			target := Target{Upstream: names[which][0], Endpoint: sharedAddress}
			switch action := random.IntN(3); {
			case action == 0 && len(names[which]) <= maxFormerNames:
				names[which] = slices.Insert(names[which], 0, fmt.Sprint("name", step))
				steps = append(steps, "rename "+target.Upstream+" to "+names[which][0])
				configure()
			case action == 1:
				steps = append(steps, "enable "+target.Upstream)
				e.enable(target, false)
				drained[which] = false
			default:
				steps = append(steps, "drain "+target.Upstream)
				e.drain(target, false)
				drained[which] = true
			}

			for i, all := range names {
				for _, name := range all {
					if _, got := e.state().Drains.Of(Subject{Place: Place{name, sharedAddress}}); got != drained[i] {
						t.Fatalf("seed %d, after %q: whether %s is drained is %t", seed, steps, name, got)
					}
				}
				if got := e.upstreamsOf(all[0]); !slices.Equal(got, slices.Sorted(slices.Values(all))) {
					t.Fatalf("seed %d, after %q: a command for %s means %q", seed, steps, all[0], got)
				}
			}
		}
	}
}

func TestADrainDoesNotPassToASkippedUpstreamWhenThatIsDeleted(t *testing.T) {
	one, two := pair(t)
	one.configureSharing([]string{"emqx", "ws"}, nil)
	two.configureSharing([]string{"emqx", "ws"}, nil)
	two.configureSharing([]string{"emqx"}, []string{"ws"}) // The new file reaches this edge before the command does.
	target := Target{Upstream: "emqx", Endpoint: sharedAddress}
	command, err := one.Drain(target, How{})
	one.must(err)
	two.learn(one)
	one.configureSharing([]string{"emqx"}, []string{"ws"})
	for _, e := range []*edge{one, two} {
		e.wantDrained("emqx a:1")
		for upstream, wantWait := range map[string]bool{"emqx": true, "ws": false} {
			waits := !e.state().Drains.ForAnother(command, Subject{Place: Place{upstream, sharedAddress}})
			if waits != wantWait {
				t.Errorf("whether the command waits for the clients of %s is %t", upstream, waits)
			}
		}
	}

	// A new command cannot know to which upstream those clients belong now, so it covers them.
	one.drain(target, false)
	one.wantDrained("emqx a:1", "ws a:1")
	one.enable(target, false)
	one.wantDrained()
}
