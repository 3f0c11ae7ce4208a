package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// siteHost is the host that has an endpoint in two upstreams of a site.
const siteHost = "127.0.0.2"

// site is a gossip cluster with brokers, and a configuration that both a released version and the current one accept.
type site struct {
	*cluster
	release *release // It is nil unless the site comes from newSiteWith.
	// The upstream emqx has the endpoints plain, spare and onHost. The upstream next has nextPlain and nextOnHost.
	plain, spare, onHost, nextPlain, nextOnHost string
}

// newSite returns a site for versions that have shares.
func newSite(t *testing.T) *site {
	at := func(host string) string { return startFakeAt(t, host+":0", acknowledge).address() }
	return &site{
		cluster: newCluster(t),
		plain:   at("127.0.0.1"), spare: at("127.0.0.1"), onHost: at(siteHost), nextPlain: at("127.0.0.1"), nextOnHost: at(siteHost),
	}
}

// newSiteWith returns a site for a release and the current version.
func newSiteWith(t *testing.T, r *release) *site {
	s := newSite(t)
	s.release = r
	return s
}

// config returns the configuration of a new member.
func (s *site) config() string {
	return s.upstreamsAndListeners() + strings.TrimSuffix(s.section(""), "}\n") + ", state_file: gossip.state}\n"
}

func (s *site) upstreamsAndListeners() string {
	routes := ""
	if s.release == nil || s.release.has(sharesAndBlocks) {
		routes = ", routes: [{share: 0%, upstream: next}]"
	}
	return fmt.Sprintf(`
listeners:
  mqtt: {bind: "127.0.0.1:0", upstream: emqx%s}
  next: {bind: "127.0.0.1:0", upstream: next}
upstreams:
  emqx: {balance: round_robin, endpoints: %s}
  next: {endpoints: %s}
`, routes, endpoints(s.plain, s.spare, s.onHost), endpoints(s.nextPlain, s.nextOnHost))
}

// edge starts a member with a program.
func (s *site) edge(program string) *edge {
	s.t.Helper()
	e := s.prepare(s.config()).withProgram(program)
	e.launch()
	e.awaitReady()
	return e
}

// mixedEdges starts host-1 with the released version and host-2 with the current one.
func (s *site) mixedEdges() (old, current *edge) {
	s.t.Helper()
	old, current = s.edge(s.release.program(s.t)), s.edge(mqedge)
	old.awaitMetric("mqedge_gossip_members", 2)
	current.awaitMetric("mqedge_gossip_members", 2)
	return old, current
}

// awaitHost waits until the endpoints on siteHost are drained for a reason. With "" it waits for the end of their drains.
func (s *site) awaitHost(e *edge, reason string) {
	s.t.Helper()
	e.awaitDrain("emqx", s.onHost, reason)
	e.awaitDrain("next", s.nextOnHost, reason)
}

// ownCommand is command with the program that the edge runs, as an operator on its host would give it.
func (e *edge) ownCommand(name string, args ...string) {
	e.t.Helper()
	if out, errs, code := runVersion(e.t, e.cmd.Path, append([]string{name, "--admin", e.admin}, args...)...); code != 0 {
		e.t.Fatalf("mqedge %s %v: %d %s%s", name, args, code, out, errs)
	}
}

// awaitBlock waits until the edge refuses a client, or until it accepts the client.
func (e *edge) awaitBlock(id string, blocked bool) {
	e.t.Helper()
	addr := e.addr("mqtt")
	eventually(e.t, func() string {
		d, err := connect(addr, nil, id)
		if err == nil {
			d.Close()
		}
		if refused := err != nil && strings.Contains(err.Error(), "not accepted"); blocked && !refused || !blocked && err != nil {
			return fmt.Sprintf("connecting %s gives the error %v, want blocked = %v", id, err, blocked)
		}
		return ""
	})
}

// awaitConnections waits until an endpoint of the upstream emqx has n connections.
func (e *edge) awaitConnections(address string, n int) {
	e.t.Helper()
	eventually(e.t, func() string {
		if got := e.endpoint("emqx", address).Connections; got != n {
			return fmt.Sprintf("%s has %d connections, want %d", address, got, n)
		}
		return ""
	})
}

// inBothDirections runs a test in which a released edge gives the first command, and one in which a current edge does. reason is that of its drains.
func inBothDirections(t *testing.T, r *release, test func(t *testing.T, s *site, from, to *edge, reason string)) {
	t.Run("from the released version", func(t *testing.T) {
		t.Parallel()
		s := newSiteWith(t, r)
		old, current := s.mixedEdges()
		test(t, s, old, current, "drained by hand on host-1")
	})
	t.Run("from the current version", func(t *testing.T) {
		t.Parallel()
		s := newSiteWith(t, r)
		old, current := s.mixedEdges()
		test(t, s, current, old, "drained by hand on host-2")
	})
}

func TestCompatADrainEvictsTheClientsOfReleasedAndCurrentEdges(t *testing.T) {
	releases.each(t, func(t *testing.T, r *release) {
		inBothDirections(t, r, func(t *testing.T, s *site, from, to *edge, reason string) {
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
	})
}

func TestCompatADryRunNamesAReleasedEdgeThatItCannotAsk(t *testing.T) {
	releases.without(edgeReports).each(t, func(t *testing.T, r *release) {
		s := newSiteWith(t, r)
		old, current := s.mixedEdges()
		crowd(t, current, 6)
		eventually(t, func() string { // A member is known to be old only some time after it has joined.
			out, errs, code := runVersion(t, mqedge, "drain", "--admin", current.admin, "--dry-run", "emqx", s.plain)
			if code != 4 || !strings.Contains(out, "; 2 will reconnect") || !strings.Contains(errs, "host-1 is too old to report") {
				return fmt.Sprintf("the dry run exits with %d: %s%s", code, out, errs)
			}
			return ""
		})
		if _, errs, code := runVersion(t, mqedge, "drain", "--admin", old.admin, "--dry-run", "emqx", s.plain); code != 4 {
			t.Errorf("a dry run on the released edge exits with %d: %s", code, errs)
		}
		for _, e := range []*edge{old, current} {
			e.awaitDrain("emqx", s.plain, "")
		}
	})
}

func TestCompatAReleasedEdgeObeysAndEndsTheDrainOfAHost(t *testing.T) {
	releases.each(t, func(t *testing.T, r *release) {
		const reason = "drained by hand on host-2"
		s := newSiteWith(t, r)
		old, current := s.mixedEdges()
		current.ownCommand("drain", "--host", siteHost)
		s.awaitHost(old, reason)
		current.ownCommand("enable", "--host", siteHost)
		s.awaitHost(old, "")

		current.ownCommand("drain", "--host", siteHost)
		s.awaitHost(old, reason)
		old.ownCommand("enable", "emqx", s.onHost)
		current.awaitDrain("emqx", s.onHost, "")
		current.awaitDrain("next", s.nextOnHost, reason)
		old.ownCommand("enable", "next", s.nextOnHost)
		s.awaitHost(current, "")

		// The drain of the host has ended too, so it does not apply to an endpoint that is added there.
		added := startFakeAt(t, siteHost+":0", acknowledge).address()
		current.reload(strings.Replace(string(mustRead(t, current.path("mqedge.yaml"))), s.spare, added, 1))
		current.awaitDrain("emqx", added, "")
	})
}

func TestCompatHostDrainsSharesAndBlocksReachReleasedAndCurrentEdges(t *testing.T) {
	releases.with(sharesAndBlocks).each(t, commandsReachBothVersions)
}

func commandsReachBothVersions(t *testing.T, r *release) {
	inBothDirections(t, r, func(t *testing.T, s *site, from, to *edge, reason string) {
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

func TestCompatAShortenedBlockEndsOnReleasedAndCurrentEdges(t *testing.T) {
	releases.with(sharesAndBlocks).each(t, shortenedBlockEnds)
}

func shortenedBlockEnds(t *testing.T, r *release) {
	old, current := newSiteWith(t, r).mixedEdges()
	current.ownCommand("kick", "blocked", "--for", "1h")
	old.awaitBlock("blocked", true)
	current.ownCommand("kick", "blocked", "--for", "1s")
	old.awaitBlock("blocked", false)
	current.awaitBlock("blocked", false)
}
