package balancer_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/balancer"
)

func excluding(holds balancer.Firmness, addrs ...string) balancer.Exclusion {
	return balancer.Exclusion{Holds: holds, Reason: func(e balancer.Endpoint) string {
		if slices.Contains(addrs, e.Addr) {
			return "no hooks"
		}
		return ""
	}}
}

func TestAnExcludedEndpointGetsNoConnectionsUntilItIsRestored(t *testing.T) {
	eachPolicy(t, func(t *testing.T, policy balancer.Policy) {
		p := newPool(balancer.Options{Policy: policy}, endpoints(1, 1))
		p.Exclude("hooks", excluding(balancer.WhileOthersAreUp, "B"))
		p.Update(endpoints(1, 1))
		if got := serve(t, p, 100); got["B"] != 0 {
			t.Errorf("served %v", got)
		}
		if s := status(t, p, "B"); !s.Excluded || !s.Draining || !s.Up || s.Reason != "no hooks" || len(p.Down()) > 0 {
			t.Errorf("status %+v, down %v", s, p.Down())
		}
		p.Exclude("hooks", balancer.Exclusion{})
		if got := serve(t, p, 100); got["B"] == 0 {
			t.Errorf("served %v after the end", got)
		}
	})
}

func TestAnExcludedEndpointIsNoAlternativeToOneThatWorks(t *testing.T) {
	set := endpoints(1, 1)
	set[0].MaxConnections = 1
	p := newPool(balancer.Options{}, set)
	p.Exclude("hooks", excluding(balancer.WhileOthersAreUp, "B"))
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

func TestExcludedEndpointsAreTheLastResortUnlessTheExclusionAlwaysHolds(t *testing.T) {
	p := newPool(balancer.Options{MaxFails: 1}, endpoints(1, 1))
	p.Exclude("hooks", excluding(balancer.Always, "A", "B"))
	mustFindNone(t, p)
	p.Exclude("hooks", excluding(balancer.WhileOthersAreUp, "A", "B"))
	if got := serve(t, p, 10); got["A"] == 0 || got["B"] == 0 || p.Takes() {
		t.Errorf("served %v; takes moved clients: %v", got, p.Takes())
	}

	p.Exclude("hooks", excluding(balancer.WhileOthersAreUp, "B"))
	failAt(t, p, "A", 1, errors.New("refused"))
	if got, s := serve(t, p, 10), status(t, p, "B"); got["B"] != 10 || s.Excluded || !strings.Contains(s.Reason, "no alternative") {
		t.Errorf("served %v while A is down; status %+v", got, s)
	}
	p.Exclude("hooks", excluding(balancer.Always, "B"))
	if got := serve(t, p, 10); got["B"] != 0 {
		t.Errorf("served %v", got)
	}
}

func TestTheWeakestExclusionsYieldFirst(t *testing.T) {
	p := newPool(balancer.Options{}, endpoints(1, 1, 1))
	p.Exclude("hooks", excluding(balancer.WhileOthersAreUp, "B"))
	p.Exclude("delivery", excluding(balancer.WhileOthersServe, "B", "C"))
	if got := serve(t, p, 10); got["A"] != 10 {
		t.Errorf("served %v", got)
	}
	drain(p, "A")
	if got := serve(t, p, 10); got["C"] != 10 || p.Takes() || status(t, p, "C").Excluded || !status(t, p, "B").Excluded {
		t.Errorf("served %v while A is drained; takes moved clients: %v", got, p.Takes())
	}
	p.Exclude("delivery", balancer.Exclusion{})
	if !status(t, p, "B").Excluded || !p.Takes() {
		t.Error("the end of one owner's exclusion has ended that of the other, or has not restored C")
	}
}

func TestAnExclusionAppliesToAnEndpointThatAppearsLater(t *testing.T) {
	p := newPool(balancer.Options{}, endpoints(1))
	p.Exclude("delivery", excluding(balancer.WhileOthersServe, "B"))
	p.Update(endpoints(1, 1))
	if got := serve(t, p, 10); got["B"] != 0 {
		t.Errorf("served %v", got)
	}
}

func TestAnExclusionInAdvanceIsHiddenUntilItsEndpointIsUp(t *testing.T) {
	p := newPool(balancer.Options{MaxFails: 1}, endpoints(1, 1))
	inAdvance := excluding(balancer.WhileOthersServe, "B")
	inAdvance.HiddenWhileDown = true
	p.Exclude("hooks", inAdvance)
	if s := status(t, p, "B"); !s.Excluded || s.Reason != "no hooks" {
		t.Errorf("status while up = %+v, want it excluded", s)
	}
	p.Exclude("hooks", balancer.Exclusion{})
	failAt(t, p, "B", 1, errors.New("refused"))
	p.Exclude("hooks", inAdvance)
	if s := status(t, p, "B"); s.Up || s.Excluded || strings.Contains(s.Reason, "no hooks") {
		t.Errorf("status while down = %+v, want only its failure", s)
	}
}

func TestAPoolNamesTheRemedyOnlyWhileItsExclusionHolds(t *testing.T) {
	for holds, want := range map[balancer.Firmness]string{balancer.Always: "A no hooks enable them", balancer.WhileOthersAreUp: "  "} {
		p := newPool(balancer.Options{}, endpoints(1))
		e := excluding(holds, "A")
		e.Remedy = "enable them"
		p.Exclude("hooks", e)
		if addr, reason, remedy := p.Withheld(); addr+" "+reason+" "+remedy != want {
			t.Errorf("Withheld() with firmness %d = %q, %q, %q; want %q", holds, addr, reason, remedy, want)
		}
	}
}
