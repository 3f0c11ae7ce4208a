package reach

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
)

// firstChoices counts what a pool picks, and ends each login before it dials.
type firstChoices struct {
	pool   *balancer.Pool
	counts map[string]int
}

func (c firstChoices) Pick(info balancer.PickInfo) (balancer.Lease, error) {
	if lease, err := c.pool.Pick(info); err == nil {
		c.counts[lease.Addr()]++
		lease.Done(balancer.Broken)
	}
	return balancer.Lease{}, balancer.ErrNoEndpoint
}

// poolWithProbation returns two endpoints that have a connection, and the empty endpoint "crashed", which has had two outages.
func poolWithProbation(t *testing.T) *balancer.Pool {
	pool := balancer.New("emqx", balancer.Options{Policy: balancer.LeastConn, MaxFails: 1, FailTimeout: time.Hour})
	pool.Update([]balancer.Endpoint{{Addr: "a"}, {Addr: "b"}, {Addr: "crashed"}})
	for _, m := range pool.Members() {
		lease := must.Value(pool.Take(m.ID))(t)
		lease.Established(time.Millisecond)
		if m.Addr != "crashed" {
			continue
		}
		lease.Done(balancer.Served)
		for range 2 {
			eject(t, pool, m)
			lease = must.Value(pool.Take(m.ID))(t)
			lease.Done(balancer.Served)
		}
	}
	return pool
}

func TestOnlyClientsThatCannotBeRetriedSometimesBeginAtAnEndpointOnProbation(t *testing.T) {
	for client, c := range map[string]struct {
		login    Login
		min, max int
	}{
		"mqtt":         {Login{Connect: connect}, 0, 0},
		"tcp":          {Login{}, 500, 1500},
		"retry: false": {Login{Connect: connect, OneEndpoint: true}, 500, 1500},
		"tries: 1":     {Login{Connect: connect, Search: balancer.Search{Tries: 1}}, 500, 1500},
	} {
		choices := firstChoices{poolWithProbation(t), make(map[string]int)}
		for range 9000 {
			l := c.login
			l.Caller, l.Upstream = new(caller), choices
			l.Run()
		}
		if n := choices.counts["crashed"]; n < c.min || n > c.max {
			t.Errorf("%s: the endpoint on probation got %d of 9000 clients, want %d to %d", client, n, c.min, c.max)
		}
	}
}
