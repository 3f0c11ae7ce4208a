package intent

import (
	"slices"
	"testing"
)

// rerouteTo sets the share of the upstream new, and returns the eviction that follows.
func (e *edge) rerouteTo(size int) Reroute {
	e.must(e.SetShare(Route{"front", "new"}, size, 0, false))
	return e.state().Reroutes[0]
}

func TestForcingARerouteReachesOtherEdgesButNoLaterChange(t *testing.T) {
	a, b := pair(t)
	a.rerouteTo(20_000)
	a.must(a.ForceReroute("front", false))
	b.learn(a)
	if !a.state().Reroutes[0].Force || !b.state().Reroutes[0].Force {
		t.Error("an edge does not force the move")
	}
	for _, size := range []int{50_000, 20_000} {
		if a.rerouteTo(size).Force {
			t.Errorf("the change to %d is forced", size)
		}
	}
}

func TestARerouteIsUndoneByTheShareThatItsClientsHad(t *testing.T) {
	e := newEdge(t, "one")
	e.rerouteTo(10_000)
	e.must(e.FinishReroute("front"))
	for _, step := range []struct{ size, undo int }{{20_000, 10_000}, {50_000, 10_000}, {10_000, 50_000}} {
		if got := e.rerouteTo(step.size).Undo; !slices.Equal(got, []ShareOf{{"new", step.undo}}) {
			t.Errorf("%+v: got %v", step, got)
		}
	}
}

// The upstreams have an endpoint in common, so each new name may continue each previous one.
func TestARenameBesideAChangedShareEvictsNobodyWhoIsInTheRightUpstream(t *testing.T) {
	for _, routes := range [][]ShareRoute{nil, {{Upstream: "other", InFile: 10_000}}} {
		e := newEdge(t, "one")
		e.View.Upstreams = []Upstream{upstream("emqx", "a:1", "b:1"), upstream("new", "b:1", "n:1")}
		e.reload()
		e.state()
		e.must(e.FinishReroute("front"))

		e.View.Upstreams = []Upstream{upstream("cluster", "a:1"), upstream("other", "b:1")}
		e.View.Listeners[0].Routes = routes
		e.reload()
		r := e.state().Reroutes[0]
		if r.Evicts("emqx", "cluster", true) {
			t.Errorf("with the routes %v, the clients of a renamed upstream are evicted to it", routes)
		}
		if !r.Evicts("new", "cluster", true) {
			t.Errorf("with the routes %v, clients that leave the share stay", routes)
		}
	}
}
