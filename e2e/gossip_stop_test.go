package e2e

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// quickEdge starts an edge that would disconnect the clients of a withdrawn endpoint at once.
func (c *cluster) quickEdge(upstream string) *edge {
	e := c.prepare("drain: {over: 0s}\n" + c.edgeConfig("gossip: emqx, balance: round_robin"+upstream, ""))
	e.launchWithoutEndpoints()
	return e
}

func (e *edge) stopInOrder() {
	e.t.Helper()
	e.signal(syscall.SIGTERM)
	if code := e.exit(); code != 0 {
		e.t.Errorf("exit code after SIGTERM = %d, want 0", code)
	}
}

func TestARestartOfTheOnlyAgentDisturbsNoDevice(t *testing.T) {
	t.Parallel()
	c, node := newCluster(t), startBroker(t)
	e := c.quickEdge(", send_proxy: v2")
	agent := c.agent(node, mqttCheck)
	e.awaitEndpoints("emqx", node.Addr())
	clients := []*device{mustConnect(t, e.addr("mqtt"), nil, "before")}

	agent.stopInOrder()
	e.awaitStopped("host-2")
	clients = append(clients, mustConnect(t, e.addr("mqtt"), nil, "meanwhile"))
	c.quickEdge(", send_proxy: v2").awaitEndpoints("emqx", node.Addr())
	e.awaitNoProblems()

	c.next = 1
	c.agent(node, mqttCheck)
	e.awaitMetric(`mqedge_gossip_suspected{service="emqx"}`, 0)
	wantUndisturbed(t, e, clients)
}

func TestAnAgentWhoseFirstCheckFailsAfterARestartMovesNoDevice(t *testing.T) {
	t.Parallel()
	c, node := newCluster(t), startBroker(t)
	e := c.quickEdge(", send_proxy: v2")
	agent := c.agent(node, mqttCheck)
	e.awaitEndpoints("emqx", node.Addr())
	clients := []*device{mustConnect(t, e.addr("mqtt"), nil, "before")}
	c.agent(startBroker(t), mqttCheck)
	agent.stopInOrder()

	c.next = 1
	_, closedPort, _ := strings.CutLast(deadAddress(t), ":")
	c.agent(node, fmt.Sprintf("{type: tcp, port: %s}", closedPort))
	e.awaitProblem("endpoint_down", "its agent reports that it is down")
	wantUndisturbed(t, e, clients)
}

func TestLongARetiredHostLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	for _, stopsFirst := range []string{"node", "agent"} {
		t.Run(stopsFirst+" first", func(t *testing.T) {
			t.Parallel()
			c, retired, remaining := newCluster(t), startFake(t, acknowledge), startFake(t, acknowledge)
			e := c.quickEdge("") // It has neither clients nor an active check.
			agent := c.agentWith(fmt.Sprintf("{service: emqx, address: %s, check: {type: tcp, interval: 200ms, timeout: 20s}}", retired.address()))
			c.agentWith(announced(remaining.address()))
			e.awaitEndpoints("emqx", retired.address(), remaining.address())
			if stopsFirst == "node" {
				retired.stop()
				e.awaitEndpoints("emqx", remaining.address())
				agent.stopInOrder()
			} else {
				agent.stopInOrder()
				e.awaitStopped("host-2")
				retired.stop()
			}
			eventually(t, func() string {
				if listed := e.upstream("emqx").Endpoints; len(listed) != 1 {
					return fmt.Sprintf("the endpoints are %+v, want only the remaining one", listed)
				}
				return ""
			})
			e.awaitNoProblems()
		})
	}
}

func TestAStoppedEdgeKeepsItsNodesInUseAndIsNotWaitedFor(t *testing.T) {
	t.Parallel()
	c, a, b := newCluster(t), startFake(t, acknowledge).address(), startFake(t, acknowledge).address()
	e := c.quickEdge("")
	announcing := c.prepare(mqttTo("emqx", "gossip: emqx") + c.section(announced(a)+", "+announced(b)))
	announcing.launch()
	e.awaitEndpoints("emqx", a, b)
	announcing.stopInOrder()
	e.awaitStopped("host-2")
	e.awaitEndpoints("emqx", a, b)
	if out, errs, code := run(t, "drain", "emqx", a, "--wait", "--admin", e.admin); code != 0 || strings.Contains(out+errs, "host-2") {
		t.Errorf("drain --wait: exit code %d, want 0 and no word of the stopped edge:\n%s%s", code, out, errs)
	}
}

func TestLongTheStopOfASidecarWithholdsNoFurtherNode(t *testing.T) {
	t.Parallel()
	hosts, c := newInternet(t, uniqueName("stopped-sidecar"), 2).hosts, newCluster(t)
	a, b := startLoopbackHost(t, c, hosts[0], mqedge), startLoopbackHost(t, c, hosts[1], mqedge)
	for _, n := range slices.Concat(a.nodes[:], b.nodes[:]) {
		n.ownPasswords.Store(true) // So only reports can withhold a node. A challenge would rightly find that its hook calls fail.
	}
	e, withoutHooks := a.startEdge(c, mqedge), b.nodes[1]
	withoutHooks.unloadHooks()
	e.awaitWithheld("emqx", withoutHooks.tcp, unloadedReason)

	b.agent.stopInOrder()
	e.awaitStopped("agent-2")
	for _, got := range e.upstream("emqx").Endpoints {
		if want := got.Address == withoutHooks.tcp; got.Draining != want {
			t.Errorf("endpoint = %+v, want withheld = %t", got, want)
		}
	}
}
