package e2e

import (
	"fmt"
	"strings"
	"testing"
)

func TestCompatWaitsAndDryRunsCountTheClientsOfBothVersions(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		s := newSite(t)
		from, to := s.mixedEdges(first, second)
		crowd(t, to, 6)
		eventually(t, func() string { // An edge is known to report only some time after it has joined.
			out, errs, code := runVersion(t, from.cmd.Path, "drain", "--admin", from.admin, "--dry-run", "emqx", s.plain)
			if code != 0 || !strings.Contains(out, "; 2 will reconnect") {
				return fmt.Sprintf("the dry run exits with %d: %s%s", code, out, errs)
			}
			return ""
		})
		from.ownCommand("drain", "emqx", s.plain, "--wait")
		if ep := to.endpoint("emqx", s.plain); ep.Connections != 0 {
			t.Errorf("after the wait: %+v", ep)
		}
	})
}

func TestCompatTheOtherVersionLearnsHowManyConnectionsADrainHasClosed(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		drained, spare := startFake(t, acknowledge).address(), startFake(t, acknowledge).address()
		c, upstream := newCluster(t), "endpoints: "+endpoints(drained, spare)
		asked := newUpgradable(t, c.edgeConfig(upstream, ""))
		mustWrite(t, asked.path("keys"), []byte(c.keys))
		asked.install(first)
		asked.launch()
		asked.awaitReady()
		asking := c.prepare(c.edgeConfig(upstream, "")).withProgram(second)
		asking.launch()
		asking.awaitReady()
		asking.awaitMetric("mqedge_gossip_members", 2)
		asked.ownCommand("drain", "emqx", spare)
		connectWithSession(t, asked.edge, "vanished")
		crowd(t, asked.edge, 4)
		asked.ownCommand("enable", "emqx", spare)
		asked.ownCommand("drain", "emqx", drained, "--over", "0s")
		asked.awaitConnections(drained, 0)

		// The command finds the endpoint empty, so only the edge's count tells it that there were five clients.
		wantShareOfAbsent := func() {
			t.Helper()
			eventually(t, func() string { // An edge is known to report only some time after it has joined.
				out, errs, code := runVersion(t, second, "drain", "--admin", asking.admin, "emqx", drained, "--wait", "--return-timeout", "1s")
				if code != 5 || !strings.Contains(errs, "(1 of 5)") {
					return fmt.Sprintf("exit code %d, want 5 and 1 of 5 clients absent: %s%s", code, out, errs)
				}
				return ""
			})
		}
		wantShareOfAbsent()
		asked.upgradeTo(second)
		wantShareOfAbsent()
	})
}
