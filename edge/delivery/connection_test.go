package delivery_test

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// awaitPassing waits until a node passes, with or without the confirmation of another one, and returns the check's connection.
func awaitPassing(t *testing.T, c *delivery.Check, address string, confirmed bool) (connection delivery.Connection) {
	t.Helper()
	testwait.For(t, func() string {
		state, _ := c.StateOf("", address)
		if state.Verdict != delivery.Passes || state.Unconfirmed == confirmed {
			return fmt.Sprintf("the state is %+v", state)
		}
		connection = state.Connection
		return ""
	})
	return connection
}

func TestARestartRenewsOnlyTheConnectionToThatNode(t *testing.T) {
	cluster := broker.NewCluster()
	nodes, endpoints := startNodesIn(t, cluster, 2)
	restarts, stays := endpoints[0].Addr, endpoints[1].Addr
	c := startCheck(t, endpoints)
	before, other := awaitPassing(t, c, restarts, true), awaitPassing(t, c, stays, true)

	nodes[0].Close()
	awaitPassing(t, c, stays, false)
	t.Cleanup(must.Value(cluster.Start(broker.Options{Addr: restarts, ProxyProtocol: true}))(t).Close)
	if after := awaitPassing(t, c, restarts, true); after.Series != before.Series || after.Number == before.Number {
		t.Errorf("the connection %v became %v, want another number in the same series", before, after)
	}
	if after := awaitPassing(t, c, stays, true); after != other {
		t.Errorf("the other node's connection %v became %v", other, after)
	}
}

func TestOnlyAReloadWithAnotherAccountBeginsANewSeries(t *testing.T) {
	_, endpoints := startNodes(t, 1)
	config := configOf(endpoints)
	c := startCheckWith(t, config, delivery.Options{})
	before := awaitPassing(t, c, endpoints[0].Addr, true)

	c.Configure(config)
	if after := awaitPassing(t, c, endpoints[0].Addr, true); after != before {
		t.Errorf("a reload without changes turned the connection %v into %v", before, after)
	}
	config.Username = "another"
	c.Configure(config)
	if after := awaitPassing(t, c, endpoints[0].Addr, true); after.Series == before.Series {
		t.Errorf("the connection %v became %v, which looks like a restart", before, after)
	}
}

func TestAnInheritedVerdictDoesNotCountWithoutAConnection(t *testing.T) {
	_, endpoints := startNodes(t, 1)
	inherited := map[string]delivery.Judgement{endpoints[0].Addr: {Verdict: delivery.Passes, Heard: true}}
	c := delivery.New(delivery.Options{Before: inherited, Log: slog.New(slog.DiscardHandler)})
	c.Configure(configOf(endpoints))
	if state, known := c.StateOf("", endpoints[0].Addr); !known || state.Verdict != delivery.Waiting {
		t.Errorf("the state is %+v, and known is %t; want a known node that is waiting", state, known)
	}
}

func TestAStoppedNodeIsReportedAsUnreachableBeforeTheRoundEnds(t *testing.T) {
	_, endpoints := startNodes(t, 1)
	stopped := balancer.Endpoint{Addr: testport.Reserve(t)}
	changed := make(chan struct{}, 1)
	c := startCheckWith(t, configOf(append(endpoints, stopped)), delivery.Options{Interval: time.Hour, Changed: func() { beat.Wake(changed) }})
	testwait.For(t, func() string {
		if len(changed) == 0 || !c.Unreachable("", stopped.Addr) {
			return "the check has not reported the stopped node"
		}
		return ""
	})
	if c.Unreachable("", endpoints[0].Addr) {
		t.Error("the running node is unreachable too")
	}
}
