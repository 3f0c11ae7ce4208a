package e2e

import (
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/mqedge/mqedge/internal/standin/broker"
)

// connectVanished connects devices with persistent sessions to one node, and returns their ids. They cannot move live, and never reconnect.
func (s *rollingSite) connectVanished(count int, to *standInNode) (ids []string) {
	s.t.Helper()
	for _, n := range s.nodes() {
		if n != to {
			s.first.command("drain", n.name, "--keep")
		}
	}
	for range count {
		name := uniqueName("vanished")
		ids = append(ids, name)
		connect := plainKind.connect(name, "")
		connect.ProtocolVersion, connect.Connect.Clean = 4, false
		connect.Connect.WillFlag, connect.Connect.WillTopic, connect.Connect.WillPayload = true, "status", []byte("offline")
		connectStrictly(s.t, (&liveRig{upgradable: s.first}).dial("tcp"), name, connect)
	}
	for _, n := range s.nodes() {
		if n != to {
			s.first.command("enable", n.name)
		}
	}
	s.awaitDrained()
	return ids
}

func TestLongARollingRestartContinuesWithoutOneVanishedDeviceOnEachNode(t *testing.T) {
	t.Parallel()
	s := startRollingSite(t)
	for _, n := range s.nodes() {
		s.connectVanished(1, n)
	}
	j := s.roll("n1 n2 n3 --over 0 --return-timeout 1s")
	s.finish(j, s.nodes()...)
	j.wantExit(0, "access log", "3 of 3", "3 clients did not come back")
}

func TestLongARollingRestartStopsIfManyDevicesAreAbsentUntilTheLimitIsRaised(t *testing.T) {
	t.Parallel()
	s := startRollingSite(t)
	s.connectVanished(3, s.n1)
	j := s.roll("n1 --over 0 --return-timeout 1s")
	j.wantExit(5, "3 of 3", "--max-absent-percent 67")
	s.awaitDrained(s.n1)

	s.finish(s.roll("n1 --resume --return-timeout 1s --max-absent-percent 67"), s.n1)
}

func TestLongTheLimitForAbsentClientsCanBeZeroAndIsZeroForADrain(t *testing.T) {
	t.Parallel()
	s := startRollingSite(t)
	s.connectVanished(1, s.n1)
	s.roll("n1 --over 0 --return-timeout 1s --max-absent-percent 0").wantExit(5, "1 of 1")
	s.first.begin("drain n1 --wait --return-timeout 1s").wantExit(5, "1 of 1")
	s.first.begin("drain n1 --wait --return-timeout 1s --max-absent-percent 2").wantExit(0, "access log")
}

// A repeated command finds the node empty, so only the edges know how many clients it had.
func TestLongARepeatedDrainStillKnowsTheShareOfAbsentClients(t *testing.T) {
	t.Parallel()
	nodeA, nodeB := liveNodes(t)
	a, b := nodeA.tcp, nodeB.tcp
	all := newCluster(t).edges(2, "send_proxy: v2, endpoints: "+endpoints(a, b), "")
	all[1].command("drain", "emqx", b)
	all[0].awaitCommandedDrain(b, true)
	for i := range 20 {
		if i < 2 {
			connectWithSession(t, all[1], fmt.Sprint("vanished-", i))
		} else {
			mustConnect(t, all[1].addr("mqtt"), nil, fmt.Sprint("clean-", i))
		}
	}
	all[1].command("enable", "emqx", b)
	all[0].awaitCommandedDrain(b, false)
	all[0].begin("drain emqx "+a+" --over 0 --wait --return-timeout 1s").wantExit(5, "2 of 20")
	all[0].begin("drain emqx "+a+" --wait --return-timeout 1s --max-absent-percent 10").wantExit(0, "2 of 20")
}

// awaitDown stops a node, and waits until the first edge has noticed that.
func (s *rollingSite) awaitDown(n *standInNode) {
	s.t.Helper()
	n.Close()
	s.first.awaitVerdicts("emqx", "down", 1)
	s.first.begin("drain " + n.name + " --wait --return-timeout 0").wantExit(0) // The edge looks at its checks for each report.
}

func TestLongARollingRestartCanBeResumedAfterAToleratedDeviceHasReturned(t *testing.T) {
	t.Parallel()
	s := startRollingSite(t)
	slow := s.connectVanished(1, s.n1)[0]
	j := s.roll("n1 --over 0 --return-timeout 1s")
	s.script.awaitCall(j, "n1")
	s.awaitDown(s.n1)
	s.n1.restartIn(s.brokers)
	s.script.exit(255)
	j.wantExit(1, "--resume")

	(&liveRig{upgradable: s.second, pki: newAuthority(t)}).login("tcp", slow, session311)
	s.first.upgrade()
	s.awaitVerdicts("passes", 3)
	s.first.begin("drain n1 --wait --return-timeout 1s").wantExit(5, "did not come back in time (1 of 1)")
	s.finish(s.roll("n1 --resume --return-timeout 1s"), s.n1)
}

// faultyLink forwards connections to a node, like a network that can fail.
type faultyLink struct {
	*fake
	open sync.Map    // Its keys are the connections.
	down atomic.Bool // New connections are closed at once.
}

func startFaultyLink(t *testing.T, to string) *faultyLink {
	l := new(faultyLink)
	l.fake = startRawFake(t, "127.0.0.2:0", func(near net.Conn) {
		if l.down.Load() {
			return
		}
		far, err := net.Dial("tcp", to)
		if err != nil {
			return
		}
		defer far.Close()
		l.open.Store(near, nil)
		go func() {
			io.Copy(far, near)
			far.Close()
		}()
		io.Copy(near, far)
	})
	return l
}

func (l *faultyLink) breakConnections() {
	for conn := range l.open.Range {
		conn.(net.Conn).Close()
	}
}

func TestLongAShortNetworkFaultHidesNoLostSession(t *testing.T) {
	t.Parallel()
	for name, refusesConnections := range map[string]bool{"broken connections": false, "an outage": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := broker.NewCluster()
			a, _ := startStandIn(t, nodes, broker.Options{Addr: "127.0.0.2:0"})
			b, other := startStandIn(t, nodes, broker.Options{Addr: "127.0.0.3:0"})
			toA := startFaultyLink(t, a.tcp)
			const upstream = "send_proxy: v2, health: {delivery: {on_split: report}}, endpoints: [{address: %q, node: a}, {address: %q, node: b}]"
			e := start(t, mqttTo("emqx", fmt.Sprintf(upstream, toA.address(), b.tcp)))
			e.awaitVerdicts("emqx", "passes", 2)
			e.command("drain", "b")
			connectWithSession(t, e, "dev")
			e.command("enable", "b")
			roll := e.begin("rolling-restart a --over 0 --return-timeout 1h -- false")
			roll.awaitLine("1 client with a persistent session is not back yet")

			passes := func() int { return strings.Count(e.stderr.String(), "node passes the delivery check") }
			before := passes()
			toA.down.Store(refusesConnections)
			toA.breakConnections()
			if refusesConnections {
				e.awaitVerdicts("emqx", "down", 1)
				e.begin("drain a --wait --return-timeout 0").wantExit(0) // The edge looks at its checks for each report.
				toA.down.Store(false)
			}
			roll.await("the delivery check to pass again", func() bool { return passes() > before })
			other.SetFault(broker.Alone)
			connectWithSession(t, e, "dev")
			roll.wantExit(5, "1 persistent session lost")
			if !refusesConnections {
				e.begin("drain a --wait --max-absent-percent 2").wantExit(5, "1 persistent session lost")
			}
		})
	}
}
