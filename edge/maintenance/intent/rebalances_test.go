package intent

import (
	"testing"
	"time"
)

func TestARebalanceOutlastsItsCommandAndRunsOnce(t *testing.T) {
	e := newEdge(t, "one")
	e.must(e.Rebalance("emqx", How{Over: new(10 * time.Minute)}))
	e.must(e.FinishRebalance(e.state().Rebalances[0]))
	if left := e.state().Rebalances; len(left) > 0 {
		t.Fatalf("a finished rebalance begins again: %+v", left)
	}
	e.must(e.Rebalance("emqx", How{Over: new(10 * time.Minute)}))
	e.state()
	e.Now = e.Now.Add(5 * time.Minute)
	e.reload()
	if left := e.state().Rebalances; len(left) != 1 || left[0].Upstream != "emqx" || left[0].Over != 10*time.Minute {
		t.Errorf("rebalances: %+v", left)
	}
}

func TestARebalanceDoesNotReturnWithItsUpstream(t *testing.T) {
	e := newEdge(t, "one")
	e.must(e.Rebalance("emqx", How{Over: new(10 * time.Minute)}))
	e.state()
	all := e.View.Upstreams
	for _, e.View.Upstreams = range [][]Upstream{all[1:], all} {
		if e.reload(); len(e.state().Rebalances) > 0 {
			t.Errorf("it runs with %d upstreams", len(e.View.Upstreams))
		}
	}
}

func TestACancelEndsARebalanceOnTheEdgesThatItConcerns(t *testing.T) {
	a, b := pair(t)
	wantRunning := func(onA, onB int) {
		t.Helper()
		b.learn(a)
		if gotA, gotB := len(a.state().Rebalances), len(b.state().Rebalances); gotA != onA || gotB != onB {
			t.Errorf("the edges have %d and %d rebalances, want %d and %d", gotA, gotB, onA, onB)
		}
	}
	a.must(a.Rebalance("emqx", How{}))
	a.must(a.CancelRebalance("emqx", true))
	wantRunning(0, 1)
	a.Now = a.Now.Add(10 * rebalanceTTL)
	a.View.Upstreams[0].Name = "brokers"
	a.reload()
	a.must(a.CancelRebalance("brokers", false))
	wantRunning(0, 0)
	a.must(a.Rebalance("brokers", How{}))
	wantRunning(1, 0)
}

func TestAutomaticRebalancingCanBeForcedButNotCanceled(t *testing.T) {
	e := newEdge(t, "one")
	e.View.Upstreams[0].RebalanceRate = 5
	e.must(e.Rebalance("emqx", How{}))
	e.state()
	if err := e.CancelRebalance("emqx", false); err == nil {
		t.Error("the cancel has succeeded")
	}
	e.must(e.Rebalance("emqx", How{Force: true}))
	if r := e.state().Rebalances[0]; !r.Force {
		t.Errorf("not forced: %+v", r)
	}
	e.must(e.CancelRebalance("emqx", false))
	if r := e.state().Rebalances[0]; r.Force || r.Rate != 5 {
		t.Errorf("not automatic again: %+v", r)
	}
}

func TestARebalanceDoesNotPassToANewUpstreamWithTheSameEndpoints(t *testing.T) {
	e := newEdge(t, "one")
	e.must(e.Rebalance("emqx", How{}))
	e.state()
	e.View.Upstreams[0].Name = "other"
	e.reload()
	if got := e.state().Rebalances; len(got) != 0 {
		t.Errorf("the rebalances are %+v", got)
	}
}
