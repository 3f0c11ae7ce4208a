package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/standin/broker"
)

func TestLongARollingRestartWaitsForANodeThatStopsAfterItsCommand(t *testing.T) {
	t.Parallel()
	s := startRollingSite(t)
	j := s.roll("n1")
	s.script.awaitCall(j, "n1")
	s.script.exit(0)
	j.awaitLine("n1", "not restarted")
	s.n1.Close()
	j.awaitLine("n1", "down")
	s.awaitDrained(s.n1)

	s.n1.restartIn(s.brokers)
	j.wantExit(0)
	s.awaitDrained()
}

func TestLongARollingRestartDoesNotMistakeAnUpgradeOfTheEdgesForARestart(t *testing.T) {
	t.Parallel()
	s := startRollingSite(t)
	j := s.roll("n1")
	s.script.awaitCall(j, "n1")
	s.script.exit(0)
	s.second.upgradeTo(mqedge)
	s.first.upgradeTo(mqedge)
	j.awaitLine("no edge has seen")
	s.awaitDrained(s.n1)

	s.n1.restartIn(s.brokers)
	j.wantExit(0)
	s.awaitDrained()
}

func TestLongARollingRestartStopsAtANodeThatReturnsAlone(t *testing.T) {
	t.Parallel()
	s := startRollingSite(t)
	j := s.roll("n1 n2")
	s.script.awaitCall(j, "n1")
	s.n1.restartIn(broker.NewCluster())
	s.script.exit(0)
	j.awaitLine("n1", "outside its cluster")
	j.interrupt()
	j.wantExit(1, "interrupt")
	s.awaitDrained(s.n1)

	s.finish(j.follow("mqedge rolling-restart"), s.n1, s.n2)
	s.awaitDrained()
}

func TestLongARollingRestartWaitsForANodeThatReturnsWithoutHooks(t *testing.T) {
	t.Parallel()
	for i, name := range []string{"first edge", "second edge"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newRollingSite(t)
			s.startEdges(s.memberSharing("drains"), s.memberSharing("drains"))
			s.awaitVerdicts("passes", 3)
			called := s.edges()[i]
			loadHooksAt(called, s.nodes()...)
			called.awaitIdentified(s.nodes()...) // The other edge hears nothing of the hooks.
			called.awaitAllInService()

			j := s.roll("n1")
			s.script.awaitCall(j, "n1")
			s.n1.unloadHooks()
			s.n1.restartIn(s.brokers)
			s.script.exit(0)
			j.awaitLine("n1", "its hooks")
			s.awaitDrained(s.n1)

			s.n1.loadHooks(called)
			j.wantExit(0)
			s.awaitDrained()
		})
	}
}

func TestLongARollingRestartWaitsForANodeThatIsAnnouncedDifferently(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ before, after, finding string }{
		"fewer endpoints": {"node: n1, service: ws", "node: n1, service: other", "upstream ws"},
		"another name":    {"node: n1", "node: renamed", "n1 is gone"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newRollingSite(t)
			var announcements []string
			for _, n := range s.nodes() {
				const format = "{node: %s, service: emqx, address: %s}, {node: %[1]s, service: ws, address: %[3]s}"
				announcements = append(announcements, fmt.Sprintf(format, n.name, n.tcp, n.ws))
			}
			agent := s.agentWith(strings.Join(announcements, ", "))
			original := string(mustRead(t, agent.path("mqedge.yaml")))
			config := s.configWith("gossip: emqx", "gossip: ws")
			s.startEdges(config+s.section(""), config+s.section(""))
			s.awaitVerdicts("passes", 3)

			j := s.roll("n1")
			s.script.awaitCall(j, "n1")
			s.n1.Close()
			agent.reload(strings.ReplaceAll(original, c.before, c.after))
			s.awaitVerdicts("passes", 2)
			s.n1.restartIn(s.brokers)
			s.awaitVerdicts("passes", 3)
			s.script.exit(0)
			j.awaitLine("waiting", c.finding)
			s.first.awaitCommandedDrain(s.n1.tcp, true)

			agent.reload(original)
			j.wantExit(0)
			s.awaitDrained()
		})
	}
}
