package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/standin/broker"
)

func TestLongEnableWaitLeavesANodeDrainedUntilItIsFit(t *testing.T) {
	t.Parallel()
	s := startRollingSite(t)
	s.loadHooks(s.second.edge)
	s.first.command("drain", "n1", "--unless-last", "--wait")
	s.n1.unloadHooks()
	s.n1.restartIn(broker.NewCluster())
	s.awaitVerdicts("outside", 1)
	s.first.begin("enable n1 --wait --local --timeout 1s").wantExit(3, "outside its cluster") // A slow second edge would give 4.
	s.awaitDrained(s.n1)

	s.n1.restartIn(s.brokers)
	s.awaitVerdicts("passes", 3)
	j := s.first.begin("enable n1 --wait")
	j.awaitLine("n1", "its hooks")
	s.awaitDrained(s.n1)
	s.n1.loadHooks(s.second.edge)
	j.wantExit(0, "enabled")
	s.awaitDrained()
}

func TestLongDrainUnlessLastKeepsTheLastFitNodeOfEveryEdge(t *testing.T) {
	t.Parallel()
	s := startRollingSite(t)
	s.n3.Close()
	s.awaitVerdicts("down", 1)
	s.second.command("drain", "n2", "--local")
	s.first.begin("drain n1 --unless-last --wait").wantExit(1, "no fit endpoint", "host-2", nothingDrained)

	s.first.command("drain", "n2", "--unless-last", "--wait")
	s.first.begin("drain n1 --unless-last").wantExit(1, "no fit endpoint", nothingDrained)
	s.awaitDrained(s.n2)
}

func TestLongDrainUnlessLastAndEnableWaitRestartHookServers(t *testing.T) {
	t.Parallel()
	s := startRollingSite(t)
	s.n1.loadHooks(s.first.edge)
	loadHooksAt(s.second.edge, s.n2, s.n3)
	awaitLoaded := func(server *provider, want float64) {
		for _, e := range s.edges() {
			e.awaitMetric(fmt.Sprintf(`mqedge_exhook_provider_loaded{endpoint=%q,upstream="hooks"}`, server.addr), want)
		}
	}
	for _, e := range s.edges() { // A hook server also counts as loaded while the status has no node yet.
		e.awaitStatus("@" + s.net)
	}
	awaitLoaded(s.hookServers[1], 1)
	for i, server := range s.hookServers {
		other := s.hookServers[1-i]
		s.first.command("drain", "hooks", server.addr, "--unless-last", "--wait")
		s.first.begin("drain hooks "+other.addr+" --unless-last").wantExit(1, "no fit endpoint", nothingDrained)

		server.Stop()
		awaitLoaded(server, 0)
		j := s.first.begin("enable hooks " + server.addr + " --wait")
		j.awaitLine("waiting", server.addr)
		s.second.awaitCommandedDrain(server.addr, true)
		restarted := startProvider(t, server.addr, "client.authenticate")
		j.wantExit(0, "enabled")
		if got := restarted.received(); strings.Count(strings.Join(got, " "), "OnProviderLoaded") < len(s.nodes()) {
			t.Errorf("the hook server was enabled after the calls %q, want OnProviderLoaded of each node", got)
		}
		for _, n := range s.nodes() {
			if !n.admits("device", journeyPassword) {
				t.Errorf("%s refuses a device", n.name)
			}
		}
	}
}

func TestLongEnableWaitDoesNotTrustAProbeFromBeforeTheStop(t *testing.T) {
	t.Parallel()
	s := newRollingSite(t)
	const slowToFail = "active: {type: mqtt, interval: 1s, timeout: 1s, fall: 100}"
	s.startEdges(s.member("delivery: {}", slowToFail), s.member("delivery: {}", slowToFail))
	s.first.command("enable", "n1", "--wait")
	s.first.command("drain", "n1", "--wait")
	s.n1.Close()
	j := s.first.begin("enable n1 --wait")
	j.awaitLine("waiting", "n1")
	s.awaitDrained(s.n1)
	s.n1.restartIn(s.brokers)
	j.wantExit(0, "enabled", "cannot tell") // The upstream ws has no check.
}
