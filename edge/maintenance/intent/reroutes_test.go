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
