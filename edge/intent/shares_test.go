package intent

import "testing"

func (e *edge) setShare(size int, local bool) {
	e.t.Helper()
	l := e.View.Listeners[0]
	e.must(e.SetShare(Route{l.Name, l.Routes[0].Upstream}, size, l.Routes[0].InFile, local))
}

func TestAShareEndsWithTheFileAndDoesNotReturnWithIt(t *testing.T) {
	one, two := pair(t)
	one.setShare(20_000, false)
	two.learn(one)
	one.View.Listeners[0].Routes[0].InFile = 50_000
	one.wantShare(-1)
	two.learn(one)
	two.wantShare(20_000)
	one.View.Listeners[0].Routes[0].InFile = 0
	one.wantShare(-1)
	two.learn(one)
	two.wantShare(-1)
}

func TestALocalShareOverridesTheSharedOneUntilThisEdgeSetsAnother(t *testing.T) {
	one, two := pair(t)
	two.setShare(0, true)
	one.Now = two.Now
	one.setShare(20_000, false)
	two.learn(one)
	two.wantShare(0)
	two.setShare(30_000, false)
	two.wantShare(30_000)
	two.setShare(0, false)
	two.wantShare(-1)
}

func TestAShareFollowsARenameButNotAnotherCluster(t *testing.T) {
	e := newEdge(t, "one")
	e.setShare(20_000, false)
	e.View.Upstreams[1].Name, e.View.Listeners[0].Routes[0].Upstream, e.View.Listeners[0].Name = "next", "next", "mqtt"
	e.reload()
	e.wantShare(20_000)
	e.View.Upstreams[1], e.View.Listeners[0].Routes[0].Upstream = upstream("other", "o:1"), "other"
	e.reload()
	e.wantShare(-1)
}

func TestAChangedShareEvictsOnlyClientsThatEnterOrLeaveItsUpstream(t *testing.T) {
	e := newEdge(t, "one")
	e.state()
	e.must(e.FinishReroute("front"))
	if e.reload(); len(e.state().Reroutes) != 0 {
		t.Fatal("a reload without a change evicts clients")
	}
	e.setShare(20_000, false)
	r := e.state().Reroutes[0]
	for _, c := range []struct {
		from, to      string
		byShare, want bool
	}{{"emqx", "new", true, true}, {"new", "emqx", true, true}, {"emqx", "new", false, false}, {"emqx", "other", true, false}, {"new", "new", true, false}, {"new", "", true, false}} {
		if r.Evicts(c.from, c.to, c.byShare) != c.want {
			t.Errorf("%+v", c)
		}
	}
	e.View.Listeners[0].Routes = nil
	if r := e.state().Reroutes[0]; !r.Evicts("new", "emqx", true) {
		t.Error("the clients of a removed share stay")
	}
}
