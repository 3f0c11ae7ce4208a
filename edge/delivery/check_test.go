package delivery_test

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/demo/fakecluster"
	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/internal/must"
	"github.com/mqedge/mqedge/internal/testport"
	"github.com/mqedge/mqedge/internal/testwait"
	"github.com/mqedge/mqedge/proxy/dial"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func startNodes(t *testing.T, count int) (nodes []*fakecluster.Node, endpoints []balancer.Endpoint) {
	cluster := fakecluster.New()
	for range count {
		n, err := cluster.Start(fakecluster.Options{Host: "127.0.0.1"})
		must.Succeed(t, err)
		t.Cleanup(n.Close)
		nodes, endpoints = append(nodes, n), append(endpoints, balancer.Endpoint{Addr: n.Addr()})
	}
	return nodes, endpoints
}

func startCheck(t *testing.T, endpoints []balancer.Endpoint) *delivery.Check {
	pool := balancer.New("emqx", balancer.Options{})
	pool.Update(endpoints)
	c := delivery.New(delivery.Options{Upstream: "emqx", ClientID: "check", Interval: 100 * time.Millisecond, Log: slog.New(slog.DiscardHandler)})
	c.Configure(delivery.Config{
		Account: delivery.Account{Topic: "check"}, Dialer: dial.Dialer{Proxy: 2}, Policy: delivery.Avoid, Pool: pool,
		Known: func() []balancer.Endpoint { return endpoints },
	})
	var running sync.WaitGroup
	running.Go(func() { c.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return c
}

// await waits until the nodes with these indexes have these verdicts, and all others pass.
func await(t *testing.T, c *delivery.Check, want map[int]delivery.Verdict) {
	t.Helper()
	testwait.For(t, func() string {
		for i, n := range c.Result().Nodes {
			if verdict, listed := want[i]; listed && n.Verdict != verdict || !listed && n.Verdict != delivery.Passes || n.Withheld != (verdict == delivery.Outside) {
				return fmt.Sprintf("node %d is %+v", i, n)
			}
		}
		return ""
	})
}

func TestEachFaultOfANodeHasItsVerdictInALargeCluster(t *testing.T) {
	nodes, endpoints := startNodes(t, 15)
	c := startCheck(t, endpoints)
	for fault, verdict := range map[fakecluster.Fault]delivery.Verdict{
		fakecluster.Alone: delivery.Outside, fakecluster.NotDelivering: delivery.Outside, fakecluster.Hung: delivery.Unchecked,
	} {
		await(t, c, nil)
		nodes[7].SetFault(fault)
		await(t, c, map[int]delivery.Verdict{7: verdict})
		nodes[7].SetFault(fakecluster.Healthy)
	}
	await(t, c, nil)
}

func TestANodeThatIsFullOrSlowToLogInIsNotWithheld(t *testing.T) {
	nodes, endpoints := startNodes(t, 5)
	nodes[0].SetFault(fakecluster.Full)
	nodes[1].SetLoginDelay(time.Hour)
	c := startCheck(t, endpoints)
	await(t, c, map[int]delivery.Verdict{0: delivery.Unchecked, 1: delivery.Unchecked})
	nodes[0].SetFault(fakecluster.Healthy)
	await(t, c, map[int]delivery.Verdict{1: delivery.Unchecked})
}

func TestANodeIsCheckedOnceThroughAnyOfItsEndpoints(t *testing.T) {
	_, endpoints := startNodes(t, 3)
	endpoints[0].Node = "first"
	c := startCheck(t, slices.Insert(endpoints, 0, balancer.Endpoint{Addr: testport.Reserve(t), Node: "first"}))
	await(t, c, nil)
	if got := c.Result().Nodes; len(got) != 3 || got[0].Name != "first" {
		t.Errorf("the nodes are %+v", got)
	}
}
