package gossipsource

import (
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testlog"
)

// serveAtFirst lets the first endpoint serve one connection.
func serveAtFirst(t *testing.T, pool *balancer.Pool) {
	lease := must.Value(pool.Take(pool.Members()[0].ID))(t)
	lease.Established(time.Millisecond)
	lease.Answered(time.Millisecond)
	lease.Done(balancer.Served)
}

// While all nodes are reported as down, they are back in the pool. So one outage can remove a node twice.
func TestOneRestartOfAllAnnouncedNodesLeadsToNoProbation(t *testing.T) {
	g, pool := newSource(&testlog.Buffer{})
	a, b := announced("a:1", gossip.Present), announced("b:1", gossip.Present)
	const up, down = gossip.Up, gossip.Down
	for _, health := range [][2]gossip.Health{{up, up}, {down, up}, {down, down}, {down, up}, {up, up}} {
		a.Health, b.Health = health[0], health[1]
		g.update([]gossip.Endpoint{a, b})
		serveAtFirst(t, pool)
	}
	g.update([]gossip.Endpoint{a, b, announced("c:1", gossip.Present)}) // A probation would not apply to one of two.
	if reason := pool.Status().Endpoints[0].Reason; reason != "" {
		t.Errorf("the reason is %q", reason)
	}
}

func TestOutagesThatAnAgentNoticesFirstLeadToProbation(t *testing.T) {
	for situation, c := range map[string]struct {
		health    gossip.Health
		times     int
		ejected   bool
		inFile    []string
		probation bool
	}{
		"two crashes":                   {health: gossip.Down, times: 2, probation: true},
		"one crash":                     {health: gossip.Down, times: 1},
		"one crash that the edge saw":   {health: gossip.Down, times: 1, ejected: true},
		"two drains":                    {health: gossip.Draining, times: 2},
		"the file keeps it in the pool": {health: gossip.Down, times: 2, inFile: []string{"a:1"}},
	} {
		t.Run(situation, func(t *testing.T) {
			pool := balancer.New("emqx", balancer.Options{MaxFails: 1})
			g := newRig(&testlog.Buffer{}, pool, c.inFile...)
			up, second, third := announced("a:1", gossip.Present), announced("b:1", gossip.Present), announced("c:1", gossip.Present)
			up.Source = "gossip"
			away := up
			away.Health = c.health
			g.update([]gossip.Endpoint{up, second, third})
			for range c.times {
				serveAtFirst(t, pool)
				if c.ejected {
					lease := must.Value(pool.Take(pool.Members()[0].ID))(t)
					lease.Done(balancer.ConnectFailed)
				}
				g.update([]gossip.Endpoint{away, second, third})
				g.update([]gossip.Endpoint{away, second, third})
				g.update([]gossip.Endpoint{up, second, third})
			}
			if reason := pool.Status().Endpoints[0].Reason; strings.Contains(reason, "probation") != c.probation {
				t.Errorf("the reason is %q; want a probation: %v", reason, c.probation)
			}
		})
	}
}
