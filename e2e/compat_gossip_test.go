package e2e

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
)

func TestCompatBothVersionsFormOneCluster(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		c := newCluster(t)
		a, b := startFake(t, acknowledge), startFake(t, acknowledge)
		agent := c.prepare(c.section(announced(a.address()) + ", " + announced(b.address()))).withProgram(first)
		agent.launch()
		agent.awaitReady()
		var edges []*edge
		for _, program := range []string{first, second} {
			e := c.prepare(c.edgeConfig("gossip: emqx", ", state_file: state")).withProgram(program)
			e.launch()
			e.awaitReady()
			edges = append(edges, e)
		}
		for i, e := range edges {
			e.awaitEndpoints("emqx", a.address(), b.address())
			e.awaitMetric("mqedge_gossip_members", 3)
			e.command("drain", "emqx", a.address())
			edges[1-i].awaitDrain("emqx", a.address(), fmt.Sprintf("drained by hand on host-%d", i+2)) // the agent is host-1
			edges[1-i].command("enable", "emqx", a.address())
			e.awaitDrain("emqx", a.address(), "")
		}
		agent.signal(syscall.SIGTERM)
		agent.exit()
		for _, e := range edges {
			e.awaitMetric("mqedge_gossip_members", 2)
			if agentWithdraws := first != mqedge; agentWithdraws { // Only an agent of commit 021041bf does.
				e.awaitEndpoints("emqx")
				continue
			}
			e.awaitMetric(`mqedge_gossip_suspected{service="emqx"}`, 2)
			e.awaitEndpoints("emqx", a.address(), b.address())
		}
	})
}

func TestCompatAnUpgradeToAnotherServiceKeepsNoEndpointOfThePreviousOne(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		c := newCluster(t)
		blue, green := startFake(t, acknowledge).address(), startFake(t, acknowledge).address()
		c.agentWith(fmt.Sprintf("{service: blue, address: %s}, {service: green, address: %s}", blue, green))
		section := c.section("")
		l := newUpgradable(t, mqttTo("emqx", "gossip: blue")+section)
		mustWrite(t, l.path("keys"), []byte(c.keys))
		l.install(first)
		l.launch()
		l.awaitReady()
		l.awaitEndpoints("emqx", blue)

		l.configure(mqttTo("emqx", "gossip: green") + section)
		l.upgradeTo(second)
		// An endpoint that is wrongly kept expires later, so the test checks the first list that has the new one.
		var listed []string
		eventually(t, func() string {
			listed = nil
			for _, ep := range l.upstream("emqx").Endpoints {
				if ep.Absent == "" {
					listed = append(listed, ep.Address)
				}
			}
			if !slices.Contains(listed, green) {
				return fmt.Sprintf("the endpoints %v lack %s", listed, green)
			}
			return ""
		})
		if slices.Contains(listed, blue) {
			t.Errorf("the endpoints %v still include %s of the previous service", listed, blue)
		}
	})
}

func TestCompatAMemberLearnsAfterACrashThatItsFormerEndpointIsObsolete(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		c := newCluster(t)
		member := func(program, address string) *edge {
			// The endpoint of a dead member does not expire while it passes the check.
			config := mqttTo("emqx", "gossip: emqx, health: {active: "+mqttCheck+"}") + c.section(announced(address))
			e := c.prepare(config).withProgram(program)
			e.launch()
			e.awaitReady()
			return e
		}
		own, former, next := startFake(t, acknowledge).address(), startFake(t, acknowledge).address(), startFake(t, acknowledge).address()
		witness, crashed := member(first, own), member(second, former)
		witness.awaitEndpoints("emqx", own, former)
		crashed.signal(syscall.SIGKILL)
		crashed.exit()
		witness.awaitMetric(`mqedge_gossip_suspected{service="emqx"}`, 1)

		c.next-- // The next member gets the address of the crashed one.
		member(second, next).awaitEndpoints("emqx", own, next)
	})
}

// Commit 021041bf allows gossip without a key on loopback. These are the upgrade steps of CHANGELOG.md for such a site.
func TestCompatGossipWithoutAKeyIsUpgradedOnlyAfterItHasGotOne(t *testing.T) {
	t.Parallel()
	previous := previousProgram(t)
	for _, reloadedFirst := range []string{"edge", "agent"} {
		t.Run(reloadedFirst+" first", func(t *testing.T) {
			t.Parallel()
			c, node := newCluster(t), startBroker(t)
			launch := func(config string) *upgradable {
				l := newUpgradable(t, strings.Replace(config, "key_file: keys, ", "", 1))
				mustWrite(t, l.path("keys"), []byte(c.keys))
				l.install(previous)
				l.launch()
				return l
			}
			edgeConfig := "drain: {over: 0s}\n" + c.edgeConfig("gossip: emqx, send_proxy: v2", "")
			agentConfig := c.section(announced(node.Addr()))
			e, agent := launch(edgeConfig), launch(agentConfig)
			agent.awaitReady()
			e.awaitReady()
			clients := []*device{mustConnect(t, e.addr("mqtt"), nil, "before")}

			e.install(mqedge)
			for _, program := range []string{previous, mqedge} {
				_, errs, code := runVersion(t, program, "upgrade", "--admin", e.admin)
				said := strings.Join(strings.Fields(errs), " ")
				if code != 1 || !strings.Contains(said, "mqedge keygen") || !strings.Contains(said, "the next restart will fail") {
					t.Errorf("%s upgrade: exit code %d, want 1 with the remedy and the warning:\n%s", program, code, errs)
				}
			}
			agent.install(mqedge)
			agent.kill(syscall.SIGUSR2)
			agent.awaitLog("upgrade failed", "mqedge keygen", "the next restart will fail")

			reloads := []func(){func() { e.reload(edgeConfig) }, func() { agent.reload(agentConfig) }}
			if reloadedFirst == "agent" {
				slices.Reverse(reloads)
			}
			reloads[0]()
			e.awaitMetric("mqedge_gossip_members", 1)
			agent.awaitMetric("mqedge_gossip_members", 1)
			clients = append(clients, mustConnect(t, e.addr("mqtt"), nil, "between"))
			reloads[1]()
			e.awaitMetric("mqedge_gossip_members", 2)
			agent.upgradeTo(mqedge)
			e.upgradeTo(mqedge)
			e.awaitEndpoints("emqx", node.Addr())
			wantUndisturbed(t, e.edge, clients)
		})
	}
}
