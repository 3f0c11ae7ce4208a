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
	releases.each(t, func(t *testing.T, r *release) {
		const reason = "drained by hand on host-1"
		s := newSiteWith(t, r)
		e := s.edge(r.program(t))
		e.ownCommand("drain", "emqx", s.plain)
		e.ownCommand("drain", "emqx", s.spare)
		if r.has(sharesAndBlocks) {
			e.ownCommand("route", "mqtt", "next", "30%")
			e.ownCommand("kick", "first", "--for", "1h")
		}

		e = e.restart(mqedge)
		e.awaitDrain("emqx", s.plain, reason)
		e.awaitDrain("emqx", s.spare, reason)
		e.ownCommand("enable", "emqx", s.spare)
		e.ownCommand("drain", "--host", siteHost)
		if r.has(sharesAndBlocks) {
			e.awaitShare("next", 30)
			e.awaitBlock("first", true)
			e.ownCommand("route", "mqtt", "next", "60%")
			e.ownCommand("kick", "--undo", "first")
			e.ownCommand("kick", "second", "--for", "1h")
		}

		e = e.restart(r.program(t))
		e.awaitDrain("emqx", s.plain, reason)
		e.awaitDrain("emqx", s.spare, "")
		s.awaitHost(e, reason)
		e.ownCommand("enable", "emqx", s.onHost)
		e.ownCommand("enable", "next", s.nextOnHost)
		if r.has(sharesAndBlocks) {
			e.awaitShare("next", 60)
			e.awaitBlock("first", false)
			e.awaitBlock("second", true)
			e.ownCommand("route", "mqtt", "next", "0%")
			e.ownCommand("kick", "--undo", "second")
		}

		// The file of records still has the commands that the released version has ended.
		e = e.restart(mqedge)
		e.awaitDrain("emqx", s.plain, reason)
		s.awaitHost(e, "")
		if r.has(sharesAndBlocks) {
			e.awaitShare("next", 0)
			e.awaitBlock("second", false)
		}
	})
}

func TestCompatStateFilesWorkInTheReleasedAndTheCurrentVersion(t *testing.T) {
	releases.each(t, stateFilesWorkInBothVersions)
}

func stateFilesWorkInBothVersions(t *testing.T, r *release) {
	before := r.program(t)
	for _, programs := range [][2]string{{before, mqedge}, {mqedge, before}} {
		c := newCluster(t)
		node := startFake(t, acknowledge)
		p := startProvider(t, "127.0.0.1:0", "client.authenticate", "message.publish")
		config := strings.Replace(c.fedByGossip(", state_file: gossip.state"), "upstreams:\n", fmt.Sprintf(
			"  hooks: {bind: 127.0.0.1:0, protocol: grpc, upstream: hooks}\nupstreams:\n  hooks: {endpoints: %s, exhook: {state_file: hooks.state}}\n", endpoints(p.addr)), 1)
		first := c.prepare(config).withProgram(programs[0])
		first.launch()
		agent := c.agentWith(announced(node.address()))
		first.awaitReady()
		first.awaitEndpoints("emqx", node.address())
		loaded, err := startEMQX(t, first.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials()).load()
		must.Succeed(t, err)
		agent.signal(syscall.SIGKILL)
		agent.exit()
		first.signal(syscall.SIGTERM)
		first.exit()
		p.Stop()

		second := c.prepare(config).withProgram(programs[1])
		for _, file := range []string{"gossip.state", "hooks.state"} {
			mustWrite(t, second.path(file), mustRead(t, first.path(file)))
		}
		second.launch()
		second.awaitReady()
		mustConnect(t, second.addr("mqtt"), nil, "again")
		again, err := startEMQX(t, second.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials()).load()
		if err != nil || again != loaded {
			t.Errorf("%v: without a provider EMQX gets %q, %v, want %q", programs, again, err, loaded)
		}
	}
}

func TestCompatTheStateFileWorksInReleasedAndCurrentVersions(t *testing.T) {
	releases.with(commandStateFile).inBothOrders(t, func(t *testing.T, first, second string) {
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
