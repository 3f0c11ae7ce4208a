package e2e

import (
	"crypto/tls"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// connectSix returns how many of six new clients have gone to a node.
func (e *edge) connectSix(prefix string, n *broker.Node) int {
	e.t.Helper()
	before := e.endpoint("emqx", n.Addr()).Connects
	for i := range 6 {
		mustConnect(e.t, e.addr("mqtt"), nil, fmt.Sprint(prefix, i))
	}
	return e.endpoint("emqx", n.Addr()).Connects - before
}

func TestLongANodeOutsideItsClusterGetsNoClientsAcrossAReloadAndAnUpgrade(t *testing.T) {
	t.Parallel()
	for checked, fault := range map[string]broker.Fault{"emqx": broker.Alone, "ws": broker.NotDelivering} {
		t.Run(checked, func(t *testing.T) {
			t.Parallel()
			c := startCheckedCluster(t)
			lone, config := c.nodes[2], c.config(checked, checkLogin)
			e := startUpgradable(t, config)
			e.awaitVerdicts(checked, "passes", 3)
			lone.SetFault(fault)
			e.awaitStatus("node n3", "is outside its cluster: messages between it and n1, n2 are lost", "it gets no new clients")
			e.awaitLog("node is outside its cluster", "n3")
			wantExcluded := func(when string) {
				t.Helper()
				if got, ws := e.connectSix(when, lone), e.endpoint("ws", lone.WebSocketAddr()); got != 0 || !ws.Draining {
					t.Errorf("%s, the node got %d clients, and its WebSocket port is %+v", when, got, ws)
				}
			}
			wantExcluded("at first")

			testwait.Until(t, "a second login at each node", func() bool { return c.logins.Load() >= 6 })
			logins := c.logins.Load()
			e.reload(config + "log: {level: debug}\n")
			wantExcluded("after a reload")
			if c.logins.Load() != logins {
				t.Error("the reload has made the check log in again")
			}
			e.upgrade()
			wantExcluded("after an upgrade")

			lone.SetFault(broker.Healthy)
			e.awaitVerdicts(checked, "passes", 3)
			if got := e.connectSix("joined", lone); got == 0 {
				t.Error("the node gets no clients after it has joined")
			}
		})
	}
}

func TestTheDeliveryCheckSpeaksTheProtocolOfTheEndpoints(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ checked, listener, changed string }{
		{"emqx", "upstream: emqx,", "upstream: emqx, protocol: tcp,"},
		{"emqx", "upstream: emqx,", "upstream: emqx, protocol: auto,"},
		{"ws", "listeners:", "listeners:\n  bytes: {bind: 127.0.0.6:0, upstream: ws, protocol: tcp, max_connections: 100}"},
	} {
		t.Run(row.changed, func(t *testing.T) {
			t.Parallel()
			c := startCheckedCluster(t)
			c.nodes[2].SetFault(broker.Alone)
			e := start(t, strings.NewReplacer(row.listener, row.changed, "move: live,", "").Replace(c.config(row.checked, checkLogin)))
			e.awaitVerdicts(row.checked, "outside", 1)
			if got := e.connectSix("device", c.nodes[2]); got != 0 {
				t.Errorf("the node got %d clients", got)
			}
		})
	}
}

func TestAnUnusedUpstreamGetsNoDeliveryCheckAndHoldsNoNodeBack(t *testing.T) {
	t.Parallel()
	c := startCheckedCluster(t)
	closedPort := deadAddress(t)
	config := strings.NewReplacer(
		"upstream: ws,", "upstream: emqx,",
		"protocol: mqtt_ws,", "protocol: mqtt_ws, websocket: {terminate: true},",
		c.nodes[0].WebSocketAddr(), closedPort,
		"health: {}", "health: {active: {type: tcp, interval: 200ms}, delivery: {}}",
	).Replace(c.config("emqx", checkLogin))
	e := start(t, config)
	e.awaitVerdicts("emqx", "passes", 3)
	e.awaitLog("endpoint is down", closedPort)
	if _, checked := e.metrics()[`mqedge_upstream_delivery_nodes{upstream="ws",verdict="passes"}`]; checked {
		t.Error("the unused upstream has a delivery check")
	}
	e.command("drain", "n1", "--unless-last", "--wait")
	e.command("enable", "n1", "--wait")
	e.begin("enable ws "+closedPort+" --wait --timeout 1s").wantExit(3, "is not fit in upstream ws")
}

func TestTheDeliveryCheckUsesTheTLSOfItsUpstream(t *testing.T) {
	t.Parallel()
	pki := newAuthority(t)
	files := pki.server()
	pair, err := tls.LoadX509KeyPair(files.cert, files.key)
	must.Succeed(t, err)
	n := startBrokerWith(t, broker.Options{ProxyProtocol: true, TLS: &tls.Config{Certificates: []tls.Certificate{pair}}})
	e := balanced(t, fmt.Sprintf(`{send_proxy: v2, tls: {ca_file: %q}, health: {delivery: {}}, endpoints: %s}`, pki.file(), endpoints(n.Addr())))
	e.awaitVerdicts("emqx", "passes", 1)
}

func TestCloseDisconnectsTheClientsOfANodeOutsideItsCluster(t *testing.T) {
	t.Parallel()
	c := startCheckedCluster(t)
	e := start(t, c.config("emqx", checkLogin+", on_split: close"))
	e.awaitVerdicts("emqx", "passes", 3)
	for i := range 6 { // These clients could move live.
		id := fmt.Sprint("device-", i)
		connectStrictly(t, dial(t, e.addr("mqtt")), id, plainKind.connect(id, ""))
	}
	c.nodes[0].SetFault(broker.NotDelivering)
	e.awaitMetric(closedAsOutside, 2)
	e.awaitActive("mqtt", 4)
}

func TestLongARefusedDeliveryCheckOnlyReportsWhatToAllow(t *testing.T) {
	t.Parallel()
	c := startCheckedCluster(t)
	c.nodes[2].SetFault(broker.Alone)
	e := start(t, c.config("emqx", "password: wrong, topic: checks/edge"))
	e.awaitVerdicts("emqx", "unchecked", 3)
	e.awaitStatus("the login is refused: Bad User Name or Password", "health.delivery.username", "checks/edge/#")
	if got := e.connectSix("refused", c.nodes[2]); got != 2 {
		t.Errorf("the third node got %d of 6 clients", got)
	}
	e.reload(c.config("emqx", checkLogin))
	e.awaitStatus("node n3", "it gets no new clients")
	e.reload(c.config("", ""))
	if got := e.connectSix("unchecked", c.nodes[2]); got != 2 {
		t.Errorf("without the check, the third node got %d of 6 clients", got)
	}
}

func TestLongTwoEdgesCheckOneClusterWithoutDisturbingEachOther(t *testing.T) {
	t.Parallel()
	c := startCheckedCluster(t)
	first, second := start(t, c.config("emqx", checkLogin)), start(t, c.config("emqx", checkLogin))
	c.nodes[1].SetFault(broker.Hung)
	for _, e := range []*edge{first, second} {
		e.awaitStatus("node n2", "cannot be checked for delivery")
		e.awaitVerdicts("emqx", "passes", 2)
	}
	c.nodes[1].SetFault(broker.Healthy)
	for _, e := range []*edge{first, second} {
		e.awaitVerdicts("emqx", "passes", 3)
	}
}

func TestLongARestartedNodeGetsNoClientsBeforeItIsHeard(t *testing.T) {
	t.Parallel()
	cluster, at := broker.NewCluster(), testport.ReserveAt(t, "127.0.0.3")
	c := &checkedCluster{}
	options := broker.Options{Addr: "127.0.0.2:0"}
	for i := range c.nodes {
		if i == 2 {
			options = broker.Options{Addr: at.String()}
		}
		_, c.nodes[i] = startStandIn(t, cluster, options)
	}
	e := start(t, c.config("emqx", checkLogin))
	e.awaitVerdicts("emqx", "passes", 3)
	c.nodes[2].Close()
	e.awaitProblem("endpoint_down", at.String())
	if dead := e.endpoint("emqx", at.String()); dead.Up || dead.Draining {
		t.Errorf("the dead node is %+v", dead)
	}
	_, restarted := startStandIn(t, broker.NewCluster(), options)
	if got := e.connectSix("device", restarted); got != 0 {
		t.Errorf("the node got %d clients", got)
	}
	e.awaitVerdicts("emqx", "outside", 1)
}

func TestDoctorFindsANodeOutsideItsCluster(t *testing.T) {
	t.Parallel()
	c, root := startCheckedCluster(t), fitHost(t, nil)
	config := c.config("emqx", checkLogin)
	out, code := doctorOf(t, config, "--root", root)
	// The upstream ws has no login for the check, which is worth only a note.
	if text := strings.Join(strings.Fields(out), " "); code != 0 || !containsAll(text, []string{"upstream ws: the delivery of messages cannot be checked on 3 nodes", "published to mqedge/delivery/#"}) {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	c.nodes[0].SetFault(broker.NotDelivering)
	out, code = doctorOf(t, config, "--root", root)
	if code != 1 || !containsAll(out, []string{"upstream emqx: its 3 nodes do not form one cluster", "n1 (" + c.nodes[0].Addr() + ")"}) || strings.Contains(out, "n2 ("+c.nodes[1].Addr()) {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	logins := c.logins.Load()
	if out, code = doctorOf(t, config, "--root", root, "--offline"); code != 0 || strings.Contains(out, "published") || c.logins.Load() != logins {
		t.Errorf("offline, exit code %d:\n%s", code, out)
	}
}

const closedAsOutside = `mqedge_connections_closed_total{listener="mqtt",reason="outside_cluster"}`

// longSplitPatience limits the waits for a split to last a minute.
const longSplitPatience = 5 * time.Minute

func TestLongByDefaultClientsLeaveANodeThatIsOutsideForAMinute(t *testing.T) {
	t.Parallel()
	c := startCheckedCluster(t)
	e := start(t, c.config("emqx", checkLogin))
	e.awaitVerdicts("emqx", "passes", 3)
	e.connectSix("device", c.nodes[0])
	began := time.Now()
	c.nodes[0].SetFault(broker.NotDelivering)
	e.awaitStatus("node n1", "will be moved once this has lasted a minute", "on_split")
	within(t, longSplitPatience, func() string {
		if closed := e.metrics()[closedAsOutside]; closed == 0 {
			return "no client was disconnected"
		}
		return ""
	})
	if lasted := time.Since(began); lasted < time.Minute {
		t.Errorf("a client was disconnected after %v, want at least a minute", lasted)
	}
	e.awaitMetric(closedAsOutside, 2)
	e.awaitActive("mqtt", 4)
}

// The split lasts for over a minute with `on_split: avoid`. After an upgrade and a reload, the default must act without a wait.
func TestLongTheLengthOfASplitSurvivesAnUpgradeAndAReload(t *testing.T) {
	t.Parallel()
	c := startCheckedCluster(t)
	// The second edge has the default, and so shows when the minute is over.
	e, clock := startUpgradableWith(t, mqedge, c.config("emqx", checkLogin+", on_split: avoid")), start(t, c.config("emqx", checkLogin))
	e.awaitVerdicts("emqx", "passes", 3)
	e.connectSix("device", c.nodes[0])
	c.nodes[0].SetFault(broker.NotDelivering)
	e.awaitVerdicts("emqx", "outside", 1)
	within(t, longSplitPatience, func() string {
		if !strings.Contains(clock.stderr.String(), "node is still outside its cluster") {
			return "the split has not lasted a minute"
		}
		return ""
	})
	e.upgradeTo(mqedge)
	e.awaitActive("mqtt", 6)
	e.configure(c.config("emqx", checkLogin))
	e.kill(syscall.SIGHUP)
	within(t, testwait.Patience/2, func() string { // A count that has started again would need a whole minute.
		if closed := e.metrics()[closedAsOutside]; closed != 2 {
			return fmt.Sprintf("%v clients were disconnected, want 2", closed)
		}
		return ""
	})
}
