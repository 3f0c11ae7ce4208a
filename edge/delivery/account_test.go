package delivery_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// guardedNode is a node that can refuse new logins while it keeps its connections.
type guardedNode struct {
	*broker.Node
	cluster *broker.Cluster
	address string
	refuses atomic.Bool

	// A further login is one that arrives while the node has a client.
	furtherCode atomic.Uint32 // The reason code for further logins, unless the node refuses all logins.
	confirmed   atomic.Bool   // A further login has been accepted, and has disconnected.
	clients     atomic.Int32
	refusals    atomic.Int32
}

func startGuardedNodes(t *testing.T, count int) (nodes []*guardedNode, endpoints []balancer.Endpoint) {
	cluster := broker.NewCluster()
	for range count {
		n := &guardedNode{cluster: cluster, address: testport.Reserve(t)}
		n.start(t)
		nodes = append(nodes, n)
		endpoints = append(endpoints, balancer.Endpoint{Addr: n.address})
	}
	return nodes, endpoints
}

func (n *guardedNode) start(t *testing.T) {
	options := broker.Options{Addr: n.address, ProxyProtocol: true, Authenticate: n.authenticate, OnEvent: n.record}
	n.Node = must.Value(n.cluster.Start(options))(t)
	t.Cleanup(n.Close)
}

func (n *guardedNode) record(e broker.Event) {
	switch e.Kind {
	case broker.Connected:
		n.clients.Add(1)
	case broker.Disconnected:
		if remaining := n.clients.Add(-1); remaining > 0 {
			n.confirmed.Store(true)
		}
	case broker.Refused:
		n.refusals.Add(1)
	}
}

func (n *guardedNode) authenticate(context.Context, packets.Packet, net.Addr) byte {
	if n.refuses.Load() {
		return packets.ErrBadUsernameOrPassword.Code
	}
	if n.clients.Load() == 0 {
		return 0
	}
	return byte(n.furtherCode.Load())
}

// awaitConfirmed waits until each node has accepted the check's second login.
func awaitConfirmed(t *testing.T, nodes []*guardedNode) {
	t.Helper()
	for _, n := range nodes {
		testwait.Until(t, "a second login", n.confirmed.Load)
	}
}

// restartAfterPasswordChange returns a check whose first node has restarted after all nodes began to refuse new logins.
func restartAfterPasswordChange(t *testing.T, count int) (c *delivery.Check, nodes []*guardedNode) {
	nodes, endpoints := startGuardedNodes(t, count)
	c = startCheck(t, endpoints)
	await(t, c, nil)
	awaitConfirmed(t, nodes)
	for _, n := range nodes {
		n.refuses.Store(true)
	}
	nodes[0].Close()
	nodes[0].start(t)
	return c, nodes
}

func awaitRemedy(t *testing.T, c *delivery.Check, text string) {
	t.Helper()
	testwait.Until(t, "the remedy names "+text, func() bool {
		var p problem.Problem
		return errors.As(c.Problem(), &p) && strings.Contains(p.Remedy, text)
	})
}

func TestARefusalCountsOnlyWhileANewLoginWorksAtAnotherNode(t *testing.T) {
	firstRefuses := map[int]delivery.Verdict{0: delivery.Unchecked}
	for _, count := range []int{2, 3, 4} {
		t.Run(fmt.Sprint(count, " nodes"), func(t *testing.T) {
			c, nodes := restartAfterPasswordChange(t, count)
			await(t, c, firstRefuses)
			awaitRemedy(t, c, "health.delivery.username")

			nodes[count-1].refuses.Store(false)
			await(t, c, firstRefuses, 0)
			awaitRemedy(t, c, "emqx ctl cluster status")

			nodes[0].refuses.Store(false)
			await(t, c, nil)
		})
	}
}

func TestALoginOutsideTheClusterDoesNotCountAgainstANode(t *testing.T) {
	c, nodes := restartAfterPasswordChange(t, 5)
	nodes[1].refuses.Store(false)
	await(t, c, map[int]delivery.Verdict{0: delivery.Unchecked}, 0)
	nodes[1].SetFault(broker.Alone)
	await(t, c, map[int]delivery.Verdict{0: delivery.Unchecked, 1: delivery.Outside})
}
