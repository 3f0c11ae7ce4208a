package e2e

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestUpgradingAnAgentDrainsNoEndpoint(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	a := startBrokerWith(t, broker.Options{ProxyProtocol: true})
	announce := fmt.Sprintf(`{service: emqx, address: %s, send_proxy: v2, check: %s}`, a.Addr(), mqttCheck)
	agent := newUpgradable(t, c.section(announce))
	mustWrite(t, agent.path("keys"), []byte(c.keys))
	agent.launch()
	agent.awaitReady()
	edge := newUpgradable(t, `
listeners:
  mqtt: {bind: "127.0.0.1:0", upstream: emqx}
upstreams:
  emqx: {send_proxy: v2, gossip: emqx}
`+c.section(""))
	mustWrite(t, edge.path("keys"), []byte(c.keys))
	edge.launch()
	edge.awaitReady()
	edge.awaitEndpoints("emqx", a.Addr())
	d := mustConnect(t, edge.addr("mqtt"), nil, "stays")

	members := func(l *upgradable, want ...*upgradable) {
		t.Helper()
		eventually(t, func() string {
			var alive []string
			for _, m := range fetch[[]struct {
				Name  string `json:"name"`
				Alive bool   `json:"alive"`
			}](l.edge, "/api/v1/members") {
				if m.Alive {
					alive = append(alive, m.Name)
				}
			}
			if len(alive) != len(want) {
				return fmt.Sprintf("%v are alive, want %d", alive, len(want))
			}
			return ""
		})
	}
	members(edge, edge, agent)
	for range 2 {
		agent.upgrade()
		agent.awaitLog("gossip started")
		members(edge, edge, agent)
		must.Succeed(t, d.ping())
	}
	if text := edge.stderr.String(); strings.Contains(text, "was withdrawn") || strings.Contains(text, "endpoint is down") {
		t.Error("the edge drained the endpoint of an agent that was upgraded")
	}

	edge.upgrade()
	mustConnect(t, edge.addr("mqtt"), nil, "at once") // the new process knows the endpoints at once
	if n := strings.Count(edge.stderr.String(), "upstream emqx has no endpoints"); n > 0 {
		t.Error("the edge lost its endpoints")
	}
	members(agent, edge, agent)
	agent.kill(syscall.SIGTERM)
	edge.awaitStopped("host-1")
	edge.awaitEndpoints("emqx", a.Addr())
}

func TestLongSharedDrainsSurviveAnUpgrade(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	a, b := startFake(t, acknowledge), startFake(t, acknowledge)
	other := c.edges(1, "endpoints: "+endpoints(a.address(), b.address()), "")[0]
	l := newUpgradable(t, c.edgeConfig("endpoints: "+endpoints(a.address(), b.address()), ""))
	mustWrite(t, l.path("keys"), []byte(c.keys))
	l.launch()
	l.awaitReady()
	other.command("drain", "emqx", a.address())
	l.awaitDrain("emqx", a.address(), "drained by hand on host-1")
	for range 2 {
		l.upgrade()
		came := a.came()
		for i := range 6 {
			mustConnect(t, l.addr("mqtt"), nil, fmt.Sprintf("at once-%d", i))
		}
		if a.came() != came {
			t.Error("the drained endpoint got a client")
		}
		l.awaitLog("gossip started")
		l.awaitDrain("emqx", a.address(), "drained by hand on host-1")
	}
	other.awaitMetric("mqedge_gossip_members", 2)
	other.command("enable", "emqx", a.address())
	l.awaitDrain("emqx", a.address(), "")
}

func TestLongHooksAreServedDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	p := startProvider(t, "127.0.0.1:0", "client.authenticate", "client.connected")
	l := startUpgradable(t, "drain: {over: 500ms, deadline: 20s}\n"+hooking("exhook: {}", p))
	node := startEMQX(t, l.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials())
	loaded, err := node.load()
	must.Succeed(t, err)
	over, ended := make(chan struct{}), make(chan error, 1)
	go func() {
		for n := 0; ; n++ {
			select {
			case <-over:
				ended <- nil
				return
			default:
			}
			if got, err := node.authenticate(fmt.Sprintf("client-%d", n)); err != nil || got != allowed {
				ended <- fmt.Errorf("call %d: %q, %v", n, got, err)
				return
			}
		}
	}()
	for range 2 {
		l.upgrade()
	}
	l.exit()
	l.awaitEnd(l.pids[0])
	close(over)
	if err := <-ended; err != nil {
		t.Error(err)
	}
	p.Stop()
	other := startEMQX(t, l.addr("hooks"), "emqx@10.0.0.2", insecure.NewCredentials())
	if again, err := other.load(); err != nil || again != loaded {
		t.Errorf("without a provider EMQX gets %q, %v, want %q as before the upgrades", again, err, loaded)
	}
}

func TestLongAnUpgradeToAFileWithoutGossipWithdrawsTheEndpoints(t *testing.T) {
	t.Parallel()
	upgradeLeavesGossip(t, mqedge, mqedge)
}

func TestCompatAnUpgradeToAFileWithoutGossipWithdrawsTheEndpoints(t *testing.T) {
	asUpgradeAndRollback(t, upgradeLeavesGossip)
}

func upgradeLeavesGossip(t *testing.T, first, second string) {
	c := newCluster(t)
	staying, leaving := startFake(t, acknowledge), startFake(t, acknowledge)
	e := c.prepare(c.fedByGossip(""))
	e.launch()
	c.agentWith(announced(staying.address()))
	withoutGossip := mqttTo("emqx", "endpoints: "+endpoints(leaving.address()))
	member := newUpgradable(t, withoutGossip+c.section(announced(leaving.address())))
	mustWrite(t, member.path("keys"), []byte(c.keys))
	member.install(first)
	member.launch()
	member.awaitReady()
	e.awaitReady()
	e.awaitEndpoints("emqx", staying.address(), leaving.address())

	member.configure(withoutGossip)
	member.install(second)
	member.upgrade()
	e.awaitLog("endpoint was withdrawn", leaving.address())
	e.awaitEndpoints("emqx", staying.address())
}
