package e2e

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/demo/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

// These tests cover the formats that the fourth release has added: translated connections, drains of nodes, blocks of groups, the verdicts
// of the delivery check, and problems. Each format is written by either version and read by the other.

// inBothOrdersSinceTheFourth runs a test in both orders with each release that has these formats.
func inBothOrdersSinceTheFourth(t *testing.T, test func(t *testing.T, first, second string)) {
	withReleases(t, func(t *testing.T, r release) { r.inBothOrders(t, test) }, fourthRelease, fifthRelease, sixthRelease)
}

func TestCompatTranslatedClientsStayConnectedAndMoveLiveAfterAHandover(t *testing.T) {
	inBothOrdersSinceTheFourth(t, func(t *testing.T, first, second string) {
		a, b := liveNodes(t)
		r := newLiveRig(t, a, b)
		r.configure(r.config(translating))
		r.install(first)
		devices := r.start().changedDevices()
		r.moveAfterEachHandover(devices, a, b, first, second)
		for _, d := range devices {
			d.awaitWills(0)
			d.stream.Close()
		}
		for _, d := range devices { // The saved CONNECT still had the will.
			if d.kind.will {
				d.awaitWills(1)
			}
		}
	})
}

func TestCompatATranslatedClientIsHandedOverInTheMiddleOfAPacket(t *testing.T) {
	inBothOrdersSinceTheFourth(t, func(t *testing.T, first, second string) {
		a, b := liveNodes(t)
		r := newLiveRig(t, a, b)
		r.configure(r.config(translating))
		r.install(first)
		d := mustConnect(t, r.start().addr("tcp"), nil, "device")
		packetID := []byte{0, 1}
		publish := testmqtt.Packet(packetPublishQ1, testmqtt.String("topic"), packetID, bytes.Repeat([]byte("x"), 100))
		half := len(publish) / 2

		// The response to the ping shows that the first process has read the write that also has the first half.
		must.Succeed(t, d.exchange(append([]byte{packetPingreq, 0}, publish[:half]...), packetPingresp))
		r.upgradeTo(second)
		must.Succeed(t, d.exchange(publish[half:], packetPuback))
		must.Succeed(t, d.ping())
	})
}

// addToN1 gives the node n1 another address in the upstream next, and returns it. The command that drained the node has not seen this
// endpoint, so it is drained only if the edge understands the record of the node.
func (s *site) addToN1(e *edge) string {
	s.t.Helper()
	added := startFake(s.t, acknowledge).address()
	config := string(mustRead(s.t, e.path("mqedge.yaml")))
	known := fmt.Sprintf("{address: %q, node: n1}", s.nextPlain)
	both := fmt.Sprintf("%s, {address: %q, node: n1}", known, added)
	e.configure(strings.Replace(config, known, both, 1))
	e.ownCommand("reload")
	return added
}

// blockGroups blocks a group of each kind with the edge's own program.
func (e *edge) blockGroups() {
	e.t.Helper()
	for _, group := range blockedGroups() {
		e.ownCommand("kick", append(group, "--for", "1h", "--yes")...)
	}
}

func (e *edge) unblockGroups() {
	e.t.Helper()
	for _, group := range blockedGroups() {
		e.ownCommand("kick", append(group, "--undo")...)
	}
}

func blockedGroups() [][]string {
	return [][]string{{"--username", "acme"}, {"--client-id-prefix", "evil-"}, {"--address", "127.0.9.0/24"}}
}

// awaitGroupBlocks waits until the edge refuses a client of each group, or until it accepts them. It must accept others in any case.
func (e *edge) awaitGroupBlocks(blocked bool) {
	e.t.Helper()
	eventually(e.t, func() string {
		d, accepted := e.loginAs("device", "acme")
		d.Close()
		if accepted == blocked {
			return fmt.Sprintf("the user name is accepted: %t", accepted)
		}
		return ""
	})
	e.awaitBlock("evil-1", blocked)
	eventually(e.t, func() string {
		accepted := e.acceptsClientFrom(net.IPv4(127, 0, 9, 1))
		if accepted == blocked {
			return fmt.Sprintf("the network is accepted: %t", accepted)
		}
		return ""
	})
	e.wantLogin("device", "other", true).Close()
}

func (e *edge) acceptsClientFrom(source net.IP) bool {
	e.t.Helper()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: source}}
	c, err := dialer.Dial("tcp", e.addr("mqtt"))
	if err != nil {
		return false
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(patience()))
	c.Write(testmqtt.Connect("device", 60)) // If this fails, so does the read.
	connack := make([]byte, 4)
	_, err = io.ReadFull(c, connack)
	return err == nil && connack[3] == 0
}

func TestCompatNodeDrainsAndGroupBlocksReachReleasedAndCurrentEdges(t *testing.T) {
	inBothOrdersSinceTheFourth(t, func(t *testing.T, first, second string) {
		const reason = "drained by hand on host-1"
		s := newSite(t, fourthRelease)
		member := func(program string) *edge {
			e := s.prepare(s.withNode()).withProgram(program)
			e.launch()
			e.awaitReady()
			return e
		}
		from, to := member(first), member(second)
		from.awaitEdgeStates("complete complete")
		to.awaitEdgeStates("complete complete")

		from.ownCommand("drain", "n1", "--wait")
		to.awaitDrain("emqx", s.plain, reason)
		added := s.addToN1(to)
		to.awaitDrain("next", added, reason)
		to.ownCommand("enable", "n1")
		from.awaitDrain("emqx", s.plain, "")
		from.awaitDrain("next", s.nextPlain, "")

		kicked := to.wantLogin("kicked", "tenant", true)
		from.ownCommand("kick", "--username", "tenant", "--yes")
		awaitClosed(t, kicked)

		from.blockGroups()
		to.awaitGroupBlocks(true)
		to.unblockGroups()
		from.awaitGroupBlocks(false)
	})
}

func TestCompatNodeDrainsAndGroupBlocksSurviveAnUpgradeAndARestart(t *testing.T) {
	inBothOrdersSinceTheFourth(t, func(t *testing.T, first, second string) {
		const reason = "drained by hand"
		s := newSite(t, fourthRelease)
		config := s.nameNode(s.upstreamsAndListeners()) // Without gossip nothing else has the records.
		wantCommandsToHold := func(e *edge) {
			t.Helper()
			e.awaitDrain("emqx", s.plain, reason)
			e.awaitGroupBlocks(true)
		}

		upgraded := startUpgradableWith(t, first, config)
		upgraded.ownCommand("drain", "n1")
		upgraded.blockGroups()
		upgraded.upgradeTo(second)
		wantCommandsToHold(upgraded.edge)

		restarted := newEdge(t, config+"state_file: records\n").withProgram(first)
		restarted.launch()
		restarted.awaitReady()
		restarted.ownCommand("drain", "n1")
		restarted.blockGroups()
		restarted = restarted.restart(second)
		wantCommandsToHold(restarted)

		for _, e := range []*edge{upgraded.edge, restarted} {
			e.awaitDrain("next", s.addToN1(e), reason)
		}
	})
}

func TestCompatANodeOutsideItsClusterStaysWithoutClientsAfterAHandover(t *testing.T) {
	inBothOrdersSinceTheFourth(t, func(t *testing.T, first, second string) {
		c := startCheckedCluster(t)
		lone := c.nodes[2]
		l := startUpgradableWith(t, first, c.config("emqx", checkLogin))
		l.awaitVerdicts("emqx", "passes", 3)
		lone.SetFault(broker.Alone)
		l.awaitVerdicts("emqx", "outside", 1)

		// Until its check has logged in, the new process knows only the verdicts that it has inherited.
		for _, n := range c.nodes {
			n.SetLoginDelay(time.Hour)
		}
		l.upgradeTo(second)
		l.awaitVerdicts("emqx", "outside", 1)
		for _, n := range c.nodes {
			if ep := l.endpoint("emqx", n.Addr()); ep.Draining != (n == lone) {
				t.Errorf("after the handover: %+v", ep)
			}
		}
	})
}

func TestCompatAProblemKeepsItsBeginningAndIsShownByTheOtherVersion(t *testing.T) {
	inBothOrdersSinceTheFourth(t, func(t *testing.T, first, second string) {
		const kind = "certificate_urgent"
		expired := newAuthority(t).issue("edge", ca.Leaf{CommonName: "edge", NotAfter: time.Now().Add(-time.Minute)})
		l := startUpgradableWith(t, first, fmt.Sprintf(oneCertificate, expired.yaml(), endpoints(startFake(t, acknowledge).address())))
		before := l.awaitProblem(kind, "expired")
		out, errs, code := runVersion(t, second, "status", "--check", "--admin", l.admin)
		if code != 2 || !strings.Contains(out, kind) {
			t.Errorf("the check of the other version exits with %d: %s%s", code, out, errs)
		}

		l.upgradeTo(second)
		after := l.awaitProblem(kind, "expired")
		if !after.Since.Equal(before.Since) || after.Subject != before.Subject {
			t.Errorf("the problem was %+v, and is now %+v", before, after)
		}
	})
}
