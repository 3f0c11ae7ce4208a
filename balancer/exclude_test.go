package balancer_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/balancer"
)

func excluding(strict bool, addrs ...string) balancer.Exclusions {
	e := balancer.Exclusions{Reasons: make(map[string]string), Strict: strict}
	for _, addr := range addrs {
		e.Reasons[addr] = "no hooks"
	}
	return e
}

func TestAnExcludedEndpointGetsNoConnectionsUntilItIsRestored(t *testing.T) {
	eachPolicy(t, func(t *testing.T, policy balancer.Policy) {
		p := newPool(balancer.Options{Policy: policy}, endpoints(1, 1))
		p.Exclude(excluding(false, "B"))
		p.Update(endpoints(1, 1))
		if got := serve(t, p, 100); got["B"] != 0 {
			t.Errorf("served %v", got)
		}
		if s := status(t, p, "B"); !s.Excluded || !s.Draining || !s.Up || s.Reason != "no hooks" || len(p.Down()) > 0 {
			t.Errorf("status %+v, down %v", s, p.Down())
		}
		p.Exclude(balancer.Exclusions{})
		if got := serve(t, p, 100); got["B"] == 0 {
			t.Errorf("served %v after the end", got)
		}
	})
}

func TestAnExcludedEndpointIsNoAlternativeToOneThatWorks(t *testing.T) {
	set := endpoints(1, 1)
	set[0].MaxConnections = 1
	p := newPool(balancer.Options{}, set)
	p.Exclude(excluding(false, "B"))
	mustFindNone(t, p, p.Members()[0].ID) // A has refused this client.
	l := pick(t, p)
	mustFindNone(t, p) // A is full.
	l.Done(balancer.Broken)
	drain(p, "A")
	mustFindNone(t, p)
	if p.Takes() {
		t.Error("moved clients would have somewhere to go")
	}
	if _, waitsFor := p.Surplus(0, false); waitsFor != "" {
		t.Errorf("a manual rebalance waits: %s", waitsFor)
	}
}

func TestExcludedEndpointsAreTheLastResortUnlessTheExclusionIsStrict(t *testing.T) {
	p := newPool(balancer.Options{MaxFails: 1}, endpoints(1, 1))
	p.Exclude(excluding(true, "A", "B"))
	mustFindNone(t, p)
	p.Exclude(excluding(false, "A", "B"))
	if got := serve(t, p, 10); got["A"] == 0 || got["B"] == 0 || p.Takes() {
		t.Errorf("served %v; takes moved clients: %v", got, p.Takes())
	}

	p.Exclude(excluding(false, "B"))
	failAt(t, p, "A", 1, errors.New("refused"))
	if got, s := serve(t, p, 10), status(t, p, "B"); got["B"] != 10 || s.Excluded || !strings.Contains(s.Reason, "no alternative") {
		t.Errorf("served %v while A is down; status %+v", got, s)
	}
	p.Exclude(excluding(true, "B"))
	if got := serve(t, p, 10); got["B"] != 0 {
		t.Errorf("served %v", got)
	}
}
