package balancer_test

import (
	"slices"
	"testing"

	"github.com/mqedge/mqedge/balancer"
)

func TestAnAdoptedConnectionCountsLikeOthers(t *testing.T) {
	p := newPool(balancer.Options{Policy: balancer.LeastConn}, endpoints(1, 1))
	adopted := p.AdoptConnection("A", "", "")
	if l := pick(t, p); l.Addr() != "B" {
		t.Errorf("%s was picked, though it has more connections", l.Addr())
	}
	if adopted.Addr() != "A" || adopted.Upstream() != "emqx" {
		t.Errorf("the lease is for %s of %s", adopted.Addr(), adopted.Upstream())
	}
	if a := status(t, p, "A"); a.Connections != 1 || a.ConnectsTotal != 0 {
		t.Errorf("%+v; want one connection, and none attempted by this process", a)
	}
	adopted.Done(balancer.Served)
	if a := status(t, p, "A"); a.Connections != 0 {
		t.Errorf("%d connections after the end of the only one", a.Connections)
	}
}

func TestAConnectionIsAdoptedAboveTheLimitOfItsEndpoint(t *testing.T) {
	p := newPool(balancer.Options{}, []balancer.Endpoint{{Addr: "A", MaxConnections: 1}})
	pick(t, p)
	p.AdoptConnection("A", "", "")
	if a := status(t, p, "A"); a.Connections != 2 {
		t.Errorf("%d connections, want 2", a.Connections)
	}
	mustFindNone(t, p)
}

func TestAConnectionMayBeAdoptedBeforeItsEndpointIsFound(t *testing.T) {
	p := balancer.New("emqx", balancer.Options{})
	adopted := p.AdoptConnection("A", "", "")
	mustFindNone(t, p)
	if n := p.Connections("A"); n != 1 {
		t.Errorf("%d connections, want 1", n)
	}
	p.Update(endpoints(1))
	if a := status(t, p, "A"); a.Connections != 1 {
		t.Errorf("%d connections once the endpoint is found, want 1", a.Connections)
	}
	adopted.Done(balancer.Served)
}

func TestTheEndOfAnAdoptedConnectionDoesNotRestoreItsEndpoint(t *testing.T) {
	p := newPool(balancer.Options{MaxFails: 1}, endpoints(1, 1))
	p.Adopt([]balancer.HealthState{{Addr: "A", Ejected: true, Cause: "refused clients"}}, false)
	l := p.AdoptConnection("A", "", "")
	l.Done(balancer.Served)
	if a := status(t, p, "A"); !a.Ejected {
		t.Errorf("%+v, want it ejected: the connection was made before", a)
	}
}

func TestRemovedEndpointsAreListedWhileTheyHaveConnections(t *testing.T) {
	p := newPool(balancer.Options{}, []balancer.Endpoint{{Addr: "A"}, {Addr: "C", Name: "node3"}, {Addr: "D"}})
	takeAt(t, p, "A")
	last := takeAt(t, p, "C")
	p.AdoptConnection("B", "node2", "")
	drain(p, "C", "D")
	p.Update(endpoints(1))
	want := []balancer.EndpointStatus{
		{Address: "B", Name: "node2", Up: true, Connections: 1},
		{Address: "C", Name: "node3", Up: true, Draining: true, Drained: true, Reason: "drained by hand", Connections: 1, ConnectsTotal: 1},
	}
	if got := p.Absent(); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	last.Done(balancer.Served)
	if got := p.Absent(); !slices.Equal(got, want[:1]) {
		t.Errorf("after the last connection of C: %+v", got)
	}
}
