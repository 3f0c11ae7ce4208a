package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

func TestCompatANodeOutsideItsClusterStaysWithoutClientsAfterAHandover(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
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
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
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

func TestCompatTheFleetThatIsLockedOutIsRememberedAfterAHandover(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		node := startFake(t, acknowledge)
		l := startUpgradableWith(t, first, fmt.Sprintf(`
listeners:
  mqtt: {bind: 127.0.0.1:0, routes: [{client_id: "known-*", upstream: emqx}]}
upstreams:
  emqx: {endpoints: %s}
`, endpoints(node.address())))
		addr := l.addr("mqtt")
		var fleet []*device
		for i := range 12 {
			fleet = append(fleet, must.Value(introduce(dial(t, addr), fmt.Sprint("known-", i), 600))(t))
		}
		repeatedly(t, func(n int) { knock(addr, testmqtt.Connect(fmt.Sprint("renamed-", n%20), 0)) })
		l.awaitProblem("logins_refused", "it serves 12 clients")
		for _, d := range fleet {
			must.Succeed(t, d.leave())
		}

		// The new process has never seen the fleet, so it knows its size only from the history.
		l.upgradeTo(second)
		const beforePeak = "it serves 0 of recently "
		message := l.awaitProblem("logins_failing", beforePeak).Message
		_, rest, _ := strings.Cut(message, beforePeak)
		var peak int
		must.Value(fmt.Sscan(rest, &peak))(t)
		if peak < len(fleet) { // It can be more, because a refused client is connected for a moment.
			t.Error(message)
		}
	})
}

func TestCompatAnEndpointThatRefusesConnectionsStaysDownAfterAHandover(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		dead := deadAddress(t)
		l := startUpgradableWith(t, first, mqttTo("emqx", "endpoints: "+endpoints(dead)))
		if _, err := connect(l.addr("mqtt"), nil, "unlucky"); err == nil {
			t.Fatal("the closed port has accepted a client")
		}
		l.awaitState(dead, false, "connection refused")

		// One failure does not eject the endpoint, and no client tries it again, so the new process knows only the inherited error.
		l.upgradeTo(second)
		l.awaitState(dead, false, "connection refused")
	})
}

func TestCompatAProbationContinuesAfterAHandover(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		nodes := startCheckedCluster(t).nodes
		const check = "send_proxy: v2, health: {active: {type: mqtt, interval: 100ms, timeout: 1h, rise: 1, fall: 1}}, "
		l := startUpgradableWith(t, first, mqttTo("emqx", check+"endpoints: "+endpoints(nodes[0].Addr(), nodes[1].Addr(), nodes[2].Addr())))
		crashing := nodes[1]
		eventually(t, func() string { // Outages count only after the first successful check.
			crashing.SetFault(broker.Full)
			l.awaitState(crashing.Addr(), false, "check failed")
			crashing.SetFault(broker.Healthy)
			if got := l.awaitState(crashing.Addr(), true, ""); !strings.Contains(got.Reason, "probation") {
				return fmt.Sprintf("%+v, want a probation", got)
			}
			return ""
		})
		l.upgradeTo(second)
		l.awaitState(crashing.Addr(), true, "probation")
	})
}
