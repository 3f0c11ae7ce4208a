package intent

import (
	"testing"
	"time"
)

func TestARebalanceOutlastsItsCommandAndARenameAndRunsOnce(t *testing.T) {
	e := newEdge(t, "one")
	e.must(e.Rebalance("emqx", 10*time.Minute, false))
	e.must(e.FinishRebalance(e.state().Rebalances[0]))
	if left := e.state().Rebalances; len(left) > 0 {
		t.Fatalf("a finished rebalance begins again: %+v", left)
	}
	e.must(e.Rebalance("emqx", 10*time.Minute, false))
	e.state()
	e.Now = e.Now.Add(5 * time.Minute)
	e.View.Upstreams[0].Name = "brokers"
	e.reload()
	if left := e.state().Rebalances; len(left) != 1 || left[0].Upstream != "brokers" || left[0].Over != 10*time.Minute {
		t.Errorf("rebalances: %+v", left)
	}
}

func TestARebalanceDoesNotReturnWithItsUpstream(t *testing.T) {
	e := newEdge(t, "one")
	e.must(e.Rebalance("emqx", 10*time.Minute, false))
	e.state()
	all := e.View.Upstreams
	for _, e.View.Upstreams = range [][]Upstream{all[1:], all} {
		if e.reload(); len(e.state().Rebalances) > 0 {
			t.Errorf("it runs with %d upstreams", len(e.View.Upstreams))
		}
	}
}
