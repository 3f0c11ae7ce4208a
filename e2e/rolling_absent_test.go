package e2e

import (
	"fmt"
	"testing"
)

// connectVanished connects devices with persistent sessions to one node. They cannot move live, and never reconnect.
func (s *rollingSite) connectVanished(count int, to *rollingNode) {
	s.t.Helper()
	for _, n := range s.nodes() {
		if n != to {
			s.first.command("drain", n.name, "--keep")
		}
	}
	for range count {
		name := uniqueName("vanished")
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
	for i := range 20 {
		if i < 2 {
			connectWithSession(t, all[1], fmt.Sprint("vanished-", i))
		} else {
			mustConnect(t, all[1].addr("mqtt"), nil, fmt.Sprint("clean-", i))
		}
	}
	all[1].command("enable", "emqx", b)
	all[0].begin("drain emqx "+a+" --over 0 --wait --return-timeout 1s").wantExit(5, "2 of 20")
	all[0].begin("drain emqx "+a+" --wait --return-timeout 1s --max-absent-percent 10").wantExit(0, "2 of 20")
}
