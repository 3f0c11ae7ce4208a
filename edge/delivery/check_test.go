package delivery_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/probe"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func startNodes(t *testing.T, count int) (nodes []*broker.Node, endpoints []balancer.Endpoint) {
	return startNodesIn(t, broker.NewCluster(), count)
}

func startNodesIn(t *testing.T, cluster *broker.Cluster, count int) (nodes []*broker.Node, endpoints []balancer.Endpoint) {
	for range count {
		n, err := cluster.Start(broker.Options{Addr: testport.Reserve(t), ProxyProtocol: true})
		must.Succeed(t, err)
		t.Cleanup(n.Close)
		nodes, endpoints = append(nodes, n), append(endpoints, balancer.Endpoint{Addr: n.Addr()})
	}
	return nodes, endpoints
}

func configOf(endpoints []balancer.Endpoint) delivery.Config {
	pool := balancer.New("emqx", balancer.Options{})
	pool.Update(endpoints)
	return delivery.Config{
		Topic: "check", Dialer: dial.Dialer{Proxy: 2}, Policy: delivery.Avoid, Pool: pool,
		Known: func() []balancer.Endpoint { return endpoints },
	}
}

func startCheck(t *testing.T, endpoints []balancer.Endpoint) *delivery.Check {
	return startCheckWith(t, configOf(endpoints), delivery.Options{})
}

func startCheckWith(t *testing.T, config delivery.Config, o delivery.Options) *delivery.Check {
	o.Upstream, o.ClientID = "emqx", "check"
	o.Interval = cmp.Or(o.Interval, 100*time.Millisecond)
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	c := delivery.New(o)
	c.Configure(config)
	var running sync.WaitGroup
	running.Go(func() { c.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return c
}

// await waits until the nodes with these indexes have these verdicts, and all others pass. Nodes that are outside must be withheld, as must
// those that are listed as unheard, and no others.
func await(t *testing.T, c *delivery.Check, want map[int]delivery.Verdict, unheard ...int) {
	t.Helper()
	testwait.For(t, func() string {
		for i, n := range c.Result().Nodes {
			verdict := cmp.Or(want[i], delivery.Passes)
			withheld := verdict == delivery.Outside || slices.Contains(unheard, i)
			if n.Verdict != verdict || n.Withheld != withheld {
				return fmt.Sprintf("node %d is %+v", i, n)
			}
		}
		return ""
	})
}

func TestEachFaultOfANodeHasItsVerdictInALargeCluster(t *testing.T) {
	nodes, endpoints := startNodes(t, 15)
	c := startCheck(t, endpoints)
	for fault, verdict := range map[broker.Fault]delivery.Verdict{
		broker.Alone: delivery.Outside, broker.NotDelivering: delivery.Outside, broker.Hung: delivery.Unchecked,
	} {
		await(t, c, nil)
		nodes[7].SetFault(fault)
		await(t, c, map[int]delivery.Verdict{7: verdict})
		nodes[7].SetFault(broker.Healthy)
	}
	await(t, c, nil)
}

func TestANodeThatClosesOrDoesNotRespondIsWithheldUntilItIsHeard(t *testing.T) {
	nodes, endpoints := startNodes(t, 5)
	nodes[0].SetFault(broker.Full)
	nodes[1].SetLoginDelay(time.Hour)
	c := startCheck(t, endpoints)
	await(t, c, map[int]delivery.Verdict{0: delivery.Down, 1: delivery.Unchecked}, 0, 1)
	nodes[0].SetFault(broker.Healthy)
	await(t, c, map[int]delivery.Verdict{1: delivery.Unchecked}, 1)
}

func TestTheLoginOfTheCheckShowsThatANodeWhichClosesClientsIsOnlyBusy(t *testing.T) {
	nodes, endpoints := startNodes(t, 5)
	nodes[1].SetFault(broker.Full)
	config := configOf(endpoints)
	config.Pool.Configure(balancer.Options{MaxFails: 1, FailTimeout: time.Hour})
	isEjected := func(node int) bool { return config.Pool.Status().Endpoints[node].Ejected }
	for i, m := range config.Pool.Members()[:2] {
		lease := must.Value(config.Pool.Take(m.ID))(t)
		lease.DoneError(balancer.Refused, balancer.ErrUnanswered)
		if !isEjected(i) {
			t.Fatalf("node %d is not ejected before the check has logged in", i)
		}
	}
	c := startCheckWith(t, config, delivery.Options{})
	await(t, c, map[int]delivery.Verdict{1: delivery.Down}, 1)
	if isEjected(0) || !isEjected(1) {
		t.Errorf("the node that accepts the check is ejected: %v, and the full one: %v; want only the latter", isEjected(0), isEjected(1))
	}
}

// probeCount is a prober that always succeeds.
type probeCount struct{ atomic.Int32 }

func (c *probeCount) Probe(context.Context, string) error {
	c.Add(1)
	return nil
}

func TestANodeIsProbedAsSoonAsItEndsTheConnectionAndStaysUpIfItRuns(t *testing.T) {
	nodes, endpoints := startNodes(t, 3)
	config := configOf(endpoints)
	config.Pool.Configure(balancer.Options{MaxFails: 1})
	var probes probeCount
	var verifying sync.WaitGroup
	verifying.Go(func() { config.Pool.Verify(t.Context(), &probes) })
	t.Cleanup(verifying.Wait)
	c := startCheckWith(t, config, delivery.Options{})
	await(t, c, nil)

	takeover := probe.Login{Dialer: config.Dialer, ClientID: nodes[0].Clients()[0].ID, Topics: []string{"other"}}
	must.Value(takeover.Open(t.Context(), nodes[0].Addr()))(t).Close()
	testwait.Until(t, "a probe", func() bool { return probes.Load() > 0 })
	await(t, c, nil)
	if e := config.Pool.Status().Endpoints[0]; !e.Up {
		t.Errorf("the running node is down: %s", e.Reason)
	}
}

func excludedIn(p *balancer.Pool) (addresses []string) {
	for _, e := range p.Status().Endpoints {
		if e.Excluded {
			addresses = append(addresses, e.Address)
		}
	}
	return addresses
}

// A node that comes back within a round would otherwise keep its verdict, and get the clients that it has just lost.
func TestALostLinkWithholdsItsNodeAtOnce(t *testing.T) {
	nodes, endpoints := startNodes(t, 3)
	config, first := configOf(endpoints), make(chan delivery.Node, 1)
	var check atomic.Pointer[delivery.Check]
	changed := func() {
		if c := check.Load(); c != nil && len(first) == 0 {
			first <- c.Result().Nodes[2]
		}
	}
	c := startCheckWith(t, config, delivery.Options{Changed: changed})
	await(t, c, nil)
	c.Judgements() // It waits until the latest result has been announced.
	check.Store(c)
	nodes[2].Close()
	testwait.Until(t, "a node is withheld", func() bool { return len(first) > 0 })
	if n := <-first; !n.Withheld || n.Verdict != delivery.Waiting {
		t.Errorf("the first change is %+v, so it took a round", n)
	}
}

func TestNoExclusionOutlastsTheCheck(t *testing.T) {
	nodes, endpoints := startNodes(t, 3)
	nodes[2].SetFault(broker.Alone)
	config, removed, kept := configOf(endpoints), configOf(endpoints).Pool, configOf(endpoints).Pool
	config.Followers = []*balancer.Pool{removed, kept}
	c := delivery.New(delivery.Options{Interval: 100 * time.Millisecond, Log: slog.New(slog.DiscardHandler)})
	c.Configure(config)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { c.Run(ctx) })
	await(t, c, map[int]delivery.Verdict{2: delivery.Outside})
	stop()
	running.Wait()
	config.Followers = []*balancer.Pool{kept}
	c.Configure(config)
	if len(excludedIn(removed)) > 0 || len(excludedIn(kept)) != 1 {
		t.Errorf("a former follower excludes %v, and the other one %v", excludedIn(removed), excludedIn(kept))
	}
	c.Close()
	if left := slices.Concat(excludedIn(config.Pool), excludedIn(kept)); len(left) > 0 {
		t.Errorf("still excluded: %v", left)
	}
}

func TestAHookThatEditsPayloadsDoesNotBlindTheCheck(t *testing.T) {
	cluster := broker.NewCluster()
	cluster.EditPayloads = func(payload []byte) []byte { return []byte("edited") }
	nodes, endpoints := startNodesIn(t, cluster, 3)
	c := startCheck(t, endpoints)
	await(t, c, nil)
	nodes[1].SetFault(broker.Alone)
	await(t, c, map[int]delivery.Verdict{1: delivery.Outside})
}

func TestNodesThatJoinOrReplaceOthersAreHeard(t *testing.T) {
	_, endpoints := startNodes(t, 14)
	c := startCheck(t, endpoints[:3])
	for _, some := range [][]balancer.Endpoint{endpoints[:3], endpoints[:12], endpoints[2:]} {
		c.Configure(configOf(some))
		await(t, c, nil)
	}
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
