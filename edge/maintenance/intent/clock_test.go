package intent

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// restartIn1970 starts the edge from its snapshot before the clock is set.
func (e *edge) restartIn1970() {
	snapshot := e.Store.Snapshot(e.Now, false)
	e.Store, e.Now = records.New("restarted~1"), time.Unix(10, 0)
	e.must(e.Store.Restore(snapshot, e.Now))
	e.reload()
}

func TestCommandsOverrideRestoredDrainsBeforeTheClockIsSet(t *testing.T) {
	for _, local := range []bool{false, true} {
		e := newEdge(t, "one")
		e.drain(Target{Host: "a"}, local)
		e.View.Upstreams[0] = upstream("emqx", "a:1", "a:2", "b:1") // Only the record of the host drains a:2.
		e.restartIn1970()
		e.wantDrained("emqx a:1", "emqx a:2")
		e.enable(Target{Upstream: "emqx", Endpoint: "a:2"}, local)
		e.wantDrained("emqx a:1")
		e.enable(Target{Host: "a"}, local)
		e.restartIn1970()
		e.wantDrained()
		e.View.Upstreams[0] = upstream("emqx", "a:1", "a:2", "a:3", "b:1")
		e.drain(Target{Upstream: "emqx", Endpoint: "a:3"}, local)
		e.wantDrained("emqx a:3")
	}
}

func TestARebalanceBeginsBeforeTheClockIsSet(t *testing.T) {
	e := newEdge(t, "one")
	e.must(e.Rebalance("emqx", How{}))
	e.must(e.FinishRebalance(e.state().Rebalances[0]))
	e.Now = e.Now.Add(rebalanceTTL)
	e.restartIn1970()
	e.must(e.Rebalance("emqx", How{}))
	if got := e.state().Rebalances; len(got) != 1 {
		t.Errorf("the rebalances are %+v", got)
	}
}
