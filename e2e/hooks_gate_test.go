package e2e

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/internal/test/must"
)

const missingNodes = `mqedge_exhook_nodes{hooks="missing",upstream="hooks"}`

// gated is two EMQX nodes with their own addresses, and a provider that authenticates.
type gated struct {
	t *testing.T
	*cluster
	good, bad *fake
	provider  *provider
}

func newGated(t *testing.T) *gated {
	c := newCluster(t)
	return &gated{
		t: t, cluster: c, provider: startProvider(t, "127.0.0.1:0", "client.authenticate"),
		good: startFakeAt(t, c.net+"101:0", acknowledge), bad: startFakeAt(t, c.net+"102:0", acknowledge),
	}
}

// config serves hooks and clients.
func (g *gated) config(health string) string {
	return fmt.Sprintf(`
state_file: state.json
listeners:
  hooks: {bind: "127.0.0.1:0", protocol: grpc, upstream: hooks}
  mqtt: {bind: "127.0.0.1:0", upstream: emqx}
upstreams:
  hooks: {endpoints: %s, exhook: {state_file: hooks.json}}
  emqx: {balance: round_robin, endpoints: %s, health: {%s}}
`, endpoints(g.provider.addr), endpoints(g.good.address(), g.bad.address()), health)
}

// loadedNode returns the EMQX node of an endpoint, which has loaded its hooks at e.
func (g *gated) loadedNode(e *edge, f *fake) *emqx {
	g.t.Helper()
	host, _, _ := net.SplitHostPort(f.address())
	n := startEMQX(g.t, e.addr("hooks"), "emqx@"+host, insecure.NewCredentials())
	n.awaitLoad()
	return n
}

func (e *edge) awaitExcluded(f *fake, want bool) {
	e.t.Helper()
	eventually(e.t, func() string {
		if s := e.endpoint("emqx", f.address()); s.Draining != want || want && !strings.Contains(s.Reason, "has unloaded its hooks") {
			return fmt.Sprintf("%+v, want excluded: %v", s, want)
		}
		return ""
	})
}

// wantNewClientsAt connects four clients, and checks how many of them an endpoint has got.
func (e *edge) wantNewClientsAt(f *fake, want int) (clients []*device) {
	e.t.Helper()
	before := e.endpoint("emqx", f.address()).Connects
	for i := range 4 {
		clients = append(clients, mustConnect(e.t, e.addr("mqtt"), nil, fmt.Sprint("device-", i)))
	}
	if got := e.endpoint("emqx", f.address()).Connects - before; got != want {
		e.t.Errorf("%d of 4 clients went to %s, want %d", got, f.address(), want)
	}
	return clients
}

func TestANodeWithoutHooksGetsNoNewClientsAcrossAReloadAndAnUpgrade(t *testing.T) {
	t.Parallel()
	g := newGated(t)
	config := g.config("on_down: close, active: {type: tcp, fall: 100}")
	l := startUpgradable(t, config)
	e := l.edge
	node := g.loadedNode(e, g.bad)
	connected := e.wantNewClientsAt(g.bad, 2)
	node.unloadHooks()
	e.awaitExcluded(g.bad, true)
	e.wantNewClientsAt(g.bad, 0)

	e.reload(config)
	e.wantNewClientsAt(g.bad, 0)
	for _, d := range connected {
		must.Succeed(t, d.ping())
	}
	l.upgrade()
	e.awaitMetric(missingNodes, 1)
	e.wantNewClientsAt(g.bad, 0)

	g.loadedNode(e, g.bad)
	e.awaitExcluded(g.bad, false)
	e.wantNewClientsAt(g.bad, 2)
}

func TestANodeWithoutHooksStaysExcludedAfterARestartAndIsReportedUntilItStops(t *testing.T) {
	t.Parallel()
	g := newGated(t)
	e := start(t, g.config(""))
	g.loadedNode(e, g.bad).unloadHooks()
	e.awaitExcluded(g.bad, true)
	e = e.restart(mqedge)
	e.wantNewClientsAt(g.bad, 0)
	e.awaitMetric(missingNodes, 1)
	g.bad.stop()
	e.awaitMetric(missingNodes, 0)
}

func TestAnExclusionEndsWhenASidecarStopsServingHooks(t *testing.T) {
	t.Parallel()
	sidecarStopsServingHooks(t, mqedge)
}

func TestCompatAnExclusionEndsOnThePreviousReleaseWhenASidecarStopsServingHooks(t *testing.T) {
	t.Parallel()
	sidecarStopsServingHooks(t, previousProgram(t))
}

func sidecarStopsServingHooks(t *testing.T, programOfEdge string) {
	g := newGated(t)
	e := g.prepare(g.section("") + g.config("")).withProgram(programOfEdge)
	e.launch()
	e.awaitReady()
	gossip := g.section("")
	sidecar := g.prepare(gossip + hooking("exhook: {}", g.provider))
	sidecar.launch()
	sidecar.awaitReady()
	g.loadedNode(sidecar, g.bad).unloadHooks()
	e.awaitExcluded(g.bad, true)
	sidecar.reload(gossip + hooking("hash_metadata: client", g.provider)) // It now balances plain gRPC.
	e.awaitExcluded(g.bad, false)
	e.wantNewClientsAt(g.bad, 2)
}

func TestANodeThatRegainedItsHooksUnnoticedReturnsWithoutClients(t *testing.T) {
	t.Parallel()
	g := newGated(t)
	var enabled atomic.Pointer[emqx]
	g.bad = startRawFake(t, g.net+"102:0", func(c net.Conn) {
		if kind, _, err := readPacket(bufio.NewReader(c)); err != nil || kind != packetConnect {
			return
		}
		if node := enabled.Load(); node != nil {
			node.authenticate("probe") // After a failure, the next probe causes another call.
		}
		c.Write([]byte{packetConnack, 2, 0, 5}) // not authorized
	})
	e := start(t, g.config(""))
	node := g.loadedNode(e, g.bad)
	node.unloadHooks()
	e.awaitExcluded(g.bad, true)
	enabled.Store(node)
	e.awaitExcluded(g.bad, false)
}

func TestADrainEvictsNoClientsTowardsANodeWithoutHooks(t *testing.T) {
	t.Parallel()
	g := newGated(t)
	e := start(t, g.config(""))
	g.loadedNode(e, g.bad).unloadHooks()
	e.awaitExcluded(g.bad, true)
	clients := e.wantNewClientsAt(g.good, 4)
	e.command("drain", "emqx", g.good.address(), "--over", "1s")
	e.awaitPause("no endpoint of emqx can take the clients")
	must.Succeed(t, clients[0].ping())
	g.loadedNode(e, g.bad)
	for _, d := range clients {
		awaitClosed(t, d.Conn)
	}
}

func TestWithoutAnyHooksClientsAreServedUnlessTheyAreToBeRefused(t *testing.T) {
	t.Parallel()
	g := newGated(t)
	e := start(t, g.config("without_hooks: refuse"))
	for _, f := range []*fake{g.good, g.bad} {
		g.loadedNode(e, f).unloadHooks()
		e.awaitExcluded(f, true)
	}
	if _, err := connect(e.addr("mqtt"), nil, "refused"); err == nil {
		t.Error("a client was accepted")
	}
	e.reload(g.config(""))
	e.wantNewClientsAt(g.bad, 2)
}

func TestCompatASidecarTellsTheEdgesWhichNodeLacksItsHooksBesideThePreviousRelease(t *testing.T) {
	t.Parallel()
	previous := previousProgram(t)
	g := newGated(t)
	member := func(program, config string) *edge {
		e := g.prepare(g.section("") + config).withProgram(program)
		e.launch()
		e.awaitReady()
		return e
	}
	member(previous, hooking("exhook: {}", g.provider)) // The others join through it.
	e, sidecar := member(mqedge, g.config("")), member(mqedge, hooking("exhook: {}", g.provider))
	node := g.loadedNode(sidecar, g.bad)
	node.unloadHooks()
	e.awaitExcluded(g.bad, true)
	e.wantNewClientsAt(g.bad, 0)

	// The node calls another member than the one that saw it unload its hooks.
	moved := startEMQX(t, e.addr("hooks"), node.node, insecure.NewCredentials())
	_, err := moved.authenticate("device")
	must.Succeed(t, err)
	e.awaitExcluded(g.bad, false)
	sidecar.awaitMetric(missingNodes, 0)
}

func TestStatusAndDoctorSayWhereAMatchIsNotCertain(t *testing.T) {
	t.Parallel()
	g := newGated(t)
	g.good = startFakeAt(t, g.net+"102:0", acknowledge)
	e := start(t, g.config(""))
	g.loadedNode(e, g.bad).unloadHooks()
	const reason = "its host has several endpoints"
	eventually(t, func() string {
		if out, _, _ := run(t, "status", "--admin", e.admin); !strings.Contains(strings.Join(strings.Fields(out), " "), reason) {
			return out
		}
		return ""
	})
	e.wantNewClientsAt(g.bad, 2)
	config, root := fmt.Sprintf("admin: {bind: %q}", e.admin)+g.config(""), fitHost(t, nil)
	if out, _ := doctorOf(t, config, "--json", "--root", root); !strings.Contains(out, reason) {
		t.Errorf("doctor does not report what the edge knows:\n%s", out)
	}
	if out, _ := doctorOf(t, config, "--json", "--root", root, "--offline"); !strings.Contains(out, "are on one host") {
		t.Errorf("doctor does not report what the file shows:\n%s", out)
	}
}

func TestLongUnusedHooksAreAProblemUntilANodeLoadsThemAtTheEdgeOrAtASidecar(t *testing.T) {
	t.Parallel()
	for _, place := range []string{"edge", "sidecar"} {
		t.Run(place, func(t *testing.T) {
			t.Parallel()
			g := newGated(t)
			e := g.prepare(g.section("") + g.config(""))
			members := map[string]*edge{"edge": e, "sidecar": g.prepare(g.section("") + hooking("exhook: {}", g.provider))}
			for _, member := range []*edge{e, members["sidecar"]} {
				member.launch()
				member.awaitReady()
			}
			mustConnect(t, e.addr("mqtt"), nil, "device")
			e.awaitProblem("hooks_unused", "upstream hooks")
			g.loadedNode(members[place], g.good)
			e.awaitNoProblems()
		})
	}
}
