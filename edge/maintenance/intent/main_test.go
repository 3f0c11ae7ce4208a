package intent

import (
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// edge is a book whose clock advances with each command.
type edge struct {
	Book
	t    testing.TB
	gone []string // The members that have left or died, as far as this edge knows.
}

// newEdge returns an edge that shares drains. Its upstream emqx has a and b, and its listener front has a share of 0 % for the upstream new.
func newEdge(t testing.TB, name string) *edge {
	e := &edge{t: t, Store: records.New(name + "~1"), Now: time.Unix(1_800_000_000, 0), View: View{
		Member: true, Shared: true, Over: time.Minute,
		Upstreams: []Upstream{upstream("emqx", "a:1", "b:1"), upstream("new", "n:1")},
		Listeners: []Listener{{Name: "front", Addresses: []string{":1883"}, Routes: []ShareRoute{{Upstream: "new", Settable: true}}}},
	}}
	e.IsRunning = func(member string) bool { return !slices.Contains(e.gone, member) }
	e.reload()
	return e
}

func upstream(name string, addresses ...string) Upstream {
	u := Upstream{Name: name, Sources: addresses}
	for _, a := range addresses {
		u.Endpoints = append(u.Endpoints, Endpoint{Address: a, Name: "node-" + a[:1]})
	}
	return u
}

func (e *edge) must(err error) {
	e.t.Helper()
	if err != nil {
		e.t.Fatal(err)
	}
	e.Now = e.Now.Add(time.Second)
}

func (e *edge) reload() { e.must(e.Configured()) }

func (e *edge) state() State {
	e.must(e.Follow(true))
	return e.Desired()
}

// learn merges the shared records of another edge, as gossip does.
func (e *edge) learn(from *edge) {
	if from.Now.After(e.Now) {
		e.Now = from.Now
	}
	for _, kind := range append(Kinds(), KindAbandonedShare) {
		for _, r := range from.Store.List(kind, from.Now) {
			if !r.Local {
				e.Store.Merge(r, e.Now)
			}
		}
	}
}

func (e *edge) find(t Target) Target {
	e.t.Helper()
	s := e.state()
	found, err := s.Find(t)
	e.must(err)
	return found
}

func (e *edge) drain(t Target, local bool) {
	e.t.Helper()
	_, err := e.Drain(e.find(t), How{Local: local})
	e.must(err)
}

func (e *edge) enable(t Target, local bool) {
	e.t.Helper()
	e.must(e.Enable(e.find(t), local))
}

func (e *edge) wantDrained(want ...string) {
	e.t.Helper()
	var got []string
	for _, endpoint := range e.state().Endpoints {
		if endpoint.Drain != nil {
			got = append(got, endpoint.Key())
		}
	}
	if !slices.Equal(got, want) {
		e.t.Errorf("drained are %q, want %q", got, want)
	}
}

// wantShare checks the share by hand of the first route. -1 means none.
func (e *edge) wantShare(want int) {
	e.t.Helper()
	got, l := -1, e.View.Listeners[0]
	if s, set := e.state().Shares[Route{l.Name, l.Routes[0].Upstream}]; set {
		got = s.Size
	}
	if got != want {
		e.t.Errorf("the share by hand is %d, want %d", got, want)
	}
}

func pair(t *testing.T) (a, b *edge) { return newEdge(t, "one"), newEdge(t, "two") }
