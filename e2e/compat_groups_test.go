package e2e

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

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

func TestCompatNodeDrainsAndGroupBlocksReachBothVersions(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		const reason = "drained by hand on host-1"
		s := newSite(t)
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
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		const reason = "drained by hand"
		s := newSite(t)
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
