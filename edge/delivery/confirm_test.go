package delivery_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// holdSecondLogins makes nodes answer "server busy" once the check is connected, so that the test decides when a second login counts.
func holdSecondLogins(nodes ...*guardedNode) { answerFurtherLogins(packets.ErrServerBusy, nodes...) }

func answerFurtherLogins(code packets.Code, nodes ...*guardedNode) {
	for _, n := range nodes {
		n.furtherCode.Store(uint32(code.Code))
	}
}

// awaitRetry waits until the check has acted on the node's current answer to a second login, which it shows by trying again.
func awaitRetry(t *testing.T, n *guardedNode) {
	t.Helper()
	want := n.refusals.Load() + 2
	testwait.Until(t, "two more refusals", func() bool { return n.refusals.Load() >= want })
}

// connectionsTo waits until all nodes pass, and returns the check's connections to them.
func connectionsTo(t *testing.T, c *delivery.Check, nodes []*guardedNode) (all []delivery.Connection) {
	t.Helper()
	await(t, c, nil)
	for _, n := range nodes {
		all = append(all, awaitPassing(t, c, n.address, true))
	}
	return all
}

func wantSameConnections(t *testing.T, c *delivery.Check, nodes []*guardedNode, before []delivery.Connection) {
	t.Helper()
	if after := connectionsTo(t, c, nodes); !slices.Equal(after, before) {
		t.Errorf("the connections %v became %v, which looks like a restart", before, after)
	}
}

func TestASecondLoginWithholdsANodeThatAdmittedTheCheckOnlyWhileItBooted(t *testing.T) {
	t.Parallel()
	for _, count := range []int{2, 3} {
		t.Run(fmt.Sprint(count, " nodes"), func(t *testing.T) {
			t.Parallel()
			nodes, endpoints := startGuardedNodes(t, count)
			c := startCheck(t, endpoints)
			booting := nodes[0]
			before := connectionsTo(t, c, nodes)

			booting.Close()
			holdSecondLogins(booting)
			booting.start(t)
			testwait.Until(t, "a new connection", func() bool { return awaitPassing(t, c, booting.address, true) != before[0] })
			booting.refuses.Store(true)
			await(t, c, map[int]delivery.Verdict{0: delivery.Unchecked}, 0)

			answerFurtherLogins(packets.CodeSuccess, booting)
			booting.refuses.Store(false)
			wantSameConnections(t, c, nodes[1:], before[1:])
		})
	}
}

func TestASecondLoginFindsTheNodeThatKeepsRefusingAfterAPowerCut(t *testing.T) {
	t.Parallel()
	nodes, endpoints := startGuardedNodes(t, 3)
	holdSecondLogins(nodes...)
	c := startCheck(t, endpoints)
	await(t, c, nil)
	answerFurtherLogins(packets.ErrNotAuthorized, nodes...)
	awaitRetry(t, nodes[0])

	nodes[0].refuses.Store(true)
	answerFurtherLogins(packets.CodeSuccess, nodes[1:]...)
	await(t, c, map[int]delivery.Verdict{0: delivery.Unchecked}, 0)
}

func TestASecondLoginThatABusyNodeRefusesWithholdsNothing(t *testing.T) {
	t.Parallel()
	for _, code := range []packets.Code{
		packets.ErrServerBusy, packets.ErrServerUnavailable, packets.ErrQuotaExceeded,
		packets.ErrConnectionRateExceeded, packets.ErrUseAnotherServer,
	} {
		t.Run(code.Reason, func(t *testing.T) {
			t.Parallel()
			nodes, endpoints := startGuardedNodes(t, 3)
			holdSecondLogins(nodes[0])
			c := startCheck(t, endpoints)
			before := connectionsTo(t, c, nodes)
			answerFurtherLogins(code, nodes[0])
			awaitRetry(t, nodes[0])
			wantSameConnections(t, c, nodes, before)
		})
	}
}

func TestASecondLoginThatAFullNodeClosesWithholdsNothing(t *testing.T) {
	t.Parallel()
	nodes, endpoints := startGuardedNodes(t, 3)
	holdSecondLogins(nodes[0])
	c := startCheck(t, endpoints)
	before := connectionsTo(t, c, nodes)
	nodes[0].SetFault(broker.Full)
	awaitRetry(t, nodes[0])
	wantSameConnections(t, c, nodes, before)
}

func TestASecondLoginAfterAPasswordChangeWithholdsNothing(t *testing.T) {
	t.Parallel()
	for _, count := range []int{1, 2, 3} {
		t.Run(fmt.Sprint(count, " nodes"), func(t *testing.T) {
			t.Parallel()
			nodes, endpoints := startGuardedNodes(t, count)
			holdSecondLogins(nodes...)
			c := startCheck(t, endpoints)
			before := connectionsTo(t, c, nodes)
			answerFurtherLogins(packets.ErrBadUsernameOrPassword, nodes...)
			for range count { // A node is also asked to vouch for each of the others.
				awaitRetry(t, nodes[0])
			}
			wantSameConnections(t, c, nodes, before)
		})
	}
}

func TestASecondLoginKeepsTheConnectionToAHealthyNodeAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	nodes, endpoints := startGuardedNodes(t, 3)
	inherited := make(map[string]delivery.Judgement)
	for _, n := range nodes {
		inherited[n.address] = delivery.Judgement{Verdict: delivery.Passes, Heard: true}
	}
	holdSecondLogins(nodes...)
	c := startCheckWith(t, configOf(endpoints), delivery.Options{Before: inherited})
	before := connectionsTo(t, c, nodes)
	answerFurtherLogins(packets.CodeSuccess, nodes...)
	awaitConfirmed(t, nodes)
	wantSameConnections(t, c, nodes, before)
}
