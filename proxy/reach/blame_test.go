package reach

import (
	"io"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

// A node whose cluster waits for a hung one refuses clients after 15 s.
func TestALateRefusalCountsOnlyIfOthersServedMeanwhile(t *testing.T) {
	p := balancer.New("test", balancer.Options{Policy: balancer.RoundRobin})
	p.Update([]balancer.Endpoint{{Addr: "refuses"}, {Addr: "accepts"}})
	next, err := p.Take(p.Members()[1].ID)
	must.Succeed(t, err)
	defer next.Done(balancer.Served)
	refused := &Declined{Level: mqtt.Level311, Code: 3}
	for _, c := range []struct {
		waited  time.Duration
		stalled bool
	}{{15 * time.Second, true}, {time.Millisecond, false}} {
		a := suspect{err: refused, waited: c.waited}
		if a.detectClusterStall(&next); a.clusterStalled != c.stalled {
			t.Errorf("after %v: stalled %v, want %v", c.waited, a.clusterStalled, c.stalled)
		}
	}
	next.Answered(time.Millisecond)
	a := suspect{err: refused, waited: 15 * time.Second}
	if a.detectClusterStall(&next); a.clusterStalled {
		t.Error("not blamed though another endpoint served meanwhile")
	}
}

func TestANodeThatClosesAClientButAcceptsOthersIsNotBlamed(t *testing.T) {
	for _, acceptsOthers := range []bool{true, false} {
		pool := balancer.New("emqx", balancer.Options{MaxFails: 2})
		pool.Update([]balancer.Endpoint{{Addr: "closes"}, {Addr: "accepts"}})
		id := pool.Members()[0].ID
		for client := range balancer.Key(2) {
			lease := must.Value(pool.Take(id))(t)
			if acceptsOthers {
				lease.LoginAccepted(0)
			}
			l := Login{Connect: connect, ClientKey: client + 1, current: attempt{lease: lease, connectSent: true}}
			l.blameOrDefer(closedEarly(io.EOF), 0)
			l.suspects[0].settle(true)
		}
		if pool.InUse(id) != acceptsOthers {
			t.Errorf("accepts others: %v, but in use: %v", acceptsOthers, pool.InUse(id))
		}
	}
}
