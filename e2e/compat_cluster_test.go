package e2e

import (
	"strings"
	"testing"
)

func TestCompatADrainEvictsTheClientsOfBothVersions(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		const reason = "drained by hand on host-1"
		s := newSite(t)
		from, to := s.mixedEdges(first, second)
		crowd(t, to, 6)
		from.ownCommand("drain", "emqx", s.spare, "--keep")
		from.ownCommand("drain", "emqx", s.plain)
		to.awaitDrain("emqx", s.spare, reason)
		to.awaitDrain("emqx", s.plain, reason)
		to.awaitConnections(s.plain, 0)
		to.awaitConnections(s.spare, 2)

		from.ownCommand("enable", "emqx", s.spare)
		to.awaitDrain("emqx", s.spare, "")
		to.ownCommand("enable", "emqx", s.plain)
		from.awaitDrain("emqx", s.plain, "")
	})
}

func TestCompatThePreviousReleaseObeysAndEndsTheDrainOfAHost(t *testing.T) {
	t.Parallel()
	const reason = "drained by hand on host-2"
	s := newSite(t)
	previous, current := s.mixedEdges(previousProgram(t), mqedge)
	current.ownCommand("drain", "--host", siteHost)
	s.awaitHost(previous, reason)
	current.ownCommand("enable", "--host", siteHost)
	s.awaitHost(previous, "")

	current.ownCommand("drain", "--host", siteHost)
	s.awaitHost(previous, reason)
	previous.ownCommand("enable", "emqx", s.onHost)
	current.awaitDrain("emqx", s.onHost, "")
	current.awaitDrain("next", s.nextOnHost, reason)
	previous.ownCommand("enable", "next", s.nextOnHost)
	s.awaitHost(current, "")

	// The drain of the host has ended too, so it does not apply to an endpoint that is added there.
	added := startFakeAt(t, siteHost+":0", acknowledge).address()
	current.reload(strings.Replace(string(mustRead(t, current.path("mqedge.yaml"))), s.spare, added, 1))
	current.awaitDrain("emqx", added, "")
}

func TestCompatHostDrainsSharesAndBlocksReachBothVersions(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		const reason = "drained by hand on host-1"
		s := newSite(t)
		from, to := s.mixedEdges(first, second)
		from.ownCommand("drain", "--host", siteHost)
		s.awaitHost(to, reason)
		to.ownCommand("enable", "--host", siteHost)
		s.awaitHost(from, "")

		moved := mustConnect(t, to.addr("mqtt"), nil, "moved")
		from.ownCommand("route", "mqtt", "next", "100%")
		to.awaitShare("next", 100)
		awaitClosed(t, moved)
		to.ownCommand("route", "mqtt", "next", "0%")
		from.awaitShare("next", 0)

		blocked := mustConnect(t, to.addr("mqtt"), nil, "blocked")
		from.ownCommand("kick", "blocked", "--for", "1h")
		awaitClosed(t, blocked)
		to.awaitBlock("blocked", true)
		to.ownCommand("kick", "--undo", "blocked")
		from.awaitBlock("blocked", false)
	})
}

func TestCompatAShortenedBlockEndsOnBothVersions(t *testing.T) {
	t.Parallel()
	previous, current := newSite(t).mixedEdges(previousProgram(t), mqedge)
	current.ownCommand("kick", "blocked", "--for", "1h")
	previous.awaitBlock("blocked", true)
	current.ownCommand("kick", "blocked", "--for", "1s")
	previous.awaitBlock("blocked", false)
	current.awaitBlock("blocked", false)
}
