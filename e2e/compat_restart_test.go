package e2e

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestCompatSharedCommandsSurviveRestartsWithAnotherVersion(t *testing.T) {
	t.Parallel()
	previous := previousProgram(t)
	const reason = "drained by hand on host-1"
	s := newSite(t)
	e := s.edge(previous)
	e.ownCommand("drain", "emqx", s.plain)
	e.ownCommand("drain", "emqx", s.spare)
	e.ownCommand("route", "mqtt", "next", "30%")
	e.ownCommand("kick", "first", "--for", "1h")

	e = e.restart(mqedge)
	e.awaitDrain("emqx", s.plain, reason)
	e.awaitDrain("emqx", s.spare, reason)
	e.ownCommand("enable", "emqx", s.spare)
	e.ownCommand("drain", "--host", siteHost)
	e.awaitShare("next", 30)
	e.awaitBlock("first", true)
	e.ownCommand("route", "mqtt", "next", "60%")
	e.ownCommand("kick", "--undo", "first")
	e.ownCommand("kick", "second", "--for", "1h")

	e = e.restart(previous)
	e.awaitDrain("emqx", s.plain, reason)
	e.awaitDrain("emqx", s.spare, "")
	s.awaitHost(e, reason)
	e.ownCommand("enable", "emqx", s.onHost)
	e.ownCommand("enable", "next", s.nextOnHost)
	e.awaitShare("next", 60)
	e.awaitBlock("first", false)
	e.awaitBlock("second", true)
	e.ownCommand("route", "mqtt", "next", "0%")
	e.ownCommand("kick", "--undo", "second")

	e = e.restart(mqedge)
	e.awaitDrain("emqx", s.plain, reason)
	s.awaitHost(e, "")
	e.awaitShare("next", 0)
	e.awaitBlock("second", false)
}

func TestCompatTheStateFilesOfGossipAndHooksWorkInBothVersions(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		c := newCluster(t)
		node := startFake(t, acknowledge)
		p := startProvider(t, "127.0.0.1:0", "client.authenticate", "message.publish")
		config := strings.Replace(c.fedByGossip(", state_file: gossip.state"), "upstreams:\n", fmt.Sprintf(
			"  hooks: {bind: 127.0.0.1:0, protocol: grpc, upstream: hooks}\n"+
				"upstreams:\n  hooks: {endpoints: %s, exhook: {state_file: hooks.state}}\n",
			endpoints(p.addr)), 1)
		writer := c.prepare(config).withProgram(first)
		writer.launch()
		agent := c.agentWith(announced(node.address()))
		writer.awaitReady()
		writer.awaitEndpoints("emqx", node.address())
		loaded, err := startEMQX(t, writer.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials()).load()
		must.Succeed(t, err)
		agent.signal(syscall.SIGKILL)
		agent.exit()
		writer.signal(syscall.SIGTERM)
		writer.exit()
		p.Stop()

		reader := c.prepare(config).withProgram(second)
		for _, file := range []string{"gossip.state", "hooks.state"} {
			mustWrite(t, reader.path(file), mustRead(t, writer.path(file)))
		}
		reader.launch()
		reader.awaitReady()
		mustConnect(t, reader.addr("mqtt"), nil, "again")
		again, err := startEMQX(t, reader.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials()).load()
		if err != nil || again != loaded {
			t.Errorf("without a provider EMQX gets %q, %v, want %q", again, err, loaded)
		}
	})
}

func TestCompatTheStateFileOfCommandsWorksInBothVersions(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		const reason = "drained by hand"
		s := newSite(t)
		e := newEdge(t, s.upstreamsAndListeners()+"state_file: records\n").withProgram(first) // Without gossip nothing else has the records.
		e.launch()
		e.awaitReady()
		e.ownCommand("drain", "emqx", s.plain)
		e.ownCommand("drain", "--host", siteHost)
		e.ownCommand("route", "mqtt", "next", "30%")
		e.ownCommand("kick", "first", "--for", "1h")

		e = e.restart(second)
		e.awaitDrain("emqx", s.plain, reason)
		s.awaitHost(e, reason)
		e.awaitShare("next", 30)
		e.awaitBlock("first", true)
		e.ownCommand("enable", "--host", siteHost)
		e.ownCommand("kick", "--undo", "first")
		e.ownCommand("kick", "second", "--for", "1h")

		e = e.restart(first)
		e.awaitDrain("emqx", s.plain, reason)
		s.awaitHost(e, "")
		e.awaitShare("next", 30)
		e.awaitBlock("first", false)
		e.awaitBlock("second", true)
	})
}
