package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// newEdgeHost returns a host whose containers have the listener mqtt.
func newEdgeHost(t *testing.T) *containerHost {
	t.Helper()
	return newContainerHost(t, fmt.Sprintf("listeners: {mqtt: {bind: %q, upstream: emqx}}\nupstreams: {emqx: {endpoints: %s}}\n",
		testport.Reserve(t), endpoints(startFake(t, acknowledge).address())))
}

func containerOf(program string) func(*edge) { return func(e *edge) { e.withProgram(program) } }

func TestANewContainerTakesTheConnectionsOnUpgradeAndOnStop(t *testing.T) {
	t.Parallel()
	containersTakeTheConnections(t, mqedge, mqedge)
}

func TestCompatAContainerOfAnotherVersionTakesTheConnectionsOnUpgradeAndOnStop(t *testing.T) {
	asUpgradeAndRollback(t, containersTakeTheConnections)
}

// containersTakeTheConnections replaces a container of the first program by one of the other program, and that by one of the first again.
func containersTakeTheConnections(t *testing.T, program, otherProgram string) {
	h := newEdgeHost(t)
	first := h.serving(containerOf(program))
	d := mustConnect(t, first.addr("mqtt"), nil, "stays")
	second := h.replace(first, containerOf(otherProgram))
	must.Succeed(t, d.ping())

	third := h.waiting(containerOf(program))
	h.command("status", 0, "has been waiting in another container")
	second.signal(syscall.SIGTERM)
	expectExit(second, 0)
	third.awaitReady()
	must.Succeed(t, d.ping())
	mustConnect(t, third.addr("mqtt"), nil, "new")
	h.command("upgrade", 1, "no other container waits", h.volume, "with -p")
}

func TestCompatAContainerTakesOverAlthoughTheKeyOfItsStateFileWasRemoved(t *testing.T) {
	t.Parallel()
	previous, h, c := previousProgram(t), newEdgeHost(t), newCluster(t)
	withoutKey := h.config + c.section("")
	withKey := strings.Replace(withoutKey, "gossip: {", `gossip: {state_file: "${STATE_DIRECTORY:-.}/gossip.json", `, 1)
	h.config, h.keys = withKey, c.keys
	old := h.serving(containerOf(previous))
	d := mustConnect(t, old.addr("mqtt"), nil, "stays")
	h.config = withoutKey
	upgraded := h.replace(old)
	upgraded.command("kick", "stolen", "--for", "1h")
	h.config = withKey
	h.replace(upgraded, containerOf(previous)).awaitBlock("stolen", true)
	must.Succeed(t, d.ping())
}

func TestLongTheNewestContainerTakesOverAndTheOthersGoOnWaiting(t *testing.T) {
	t.Parallel()
	h := newEdgeHost(t)
	first := h.serving()
	d := mustConnect(t, first.addr("mqtt"), nil, "stays")
	forgotten := h.waiting()
	forgotten.signal(syscall.SIGUSR2)
	newest := h.replace(first)
	newest.awaitLog("another container waits")
	h.command("upgrade", 0, "1 connection moved")
	expectExit(newest, 0)
	forgotten.awaitReady()
	must.Succeed(t, d.ping())
	forgotten.awaitMetric(`mqedge_upgrades_total{result="failed"}`, 0)
}

func TestLongAnUnfitContainerIsRefusedBeforeAnythingMoves(t *testing.T) {
	t.Parallel()
	for want, launch := range map[string]func(*containerHost){
		"raise --ulimit nofile from 64": func(h *containerHost) { h.waiting(func(e *edge) { e.limitOpenFiles(64) }) },
		"raise GOMEMLIMIT from 8.0 MiB": func(h *containerHost) {
			h.waiting(func(e *edge) { e.cmd.Env = append(e.cmd.Env, "GOMEMLIMIT=8MiB") })
		},
		"unknown key": func(h *containerHost) {
			e := h.waiting()
			e.configure(h.config + "added: meanwhile\n")
			h.t.Cleanup(func() { e.exit() })
		},
		"unpause or remove it": func(h *containerHost) {
			e := h.waiting()
			e.signal(syscall.SIGSTOP)
			h.t.Cleanup(func() { e.signal(syscall.SIGCONT) })
		},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			h := newEdgeHost(t)
			old := h.serving()
			d := mustConnect(t, old.addr("mqtt"), nil, "stays")
			launch(h)
			h.command("upgrade", 1, want)
			must.Succeed(t, d.ping())
			h.replace(old)
			must.Succeed(t, d.ping())
		})
	}
}

func TestLongAWaitingContainerStartsNormallyIfTheOtherCannotHandOver(t *testing.T) {
	t.Parallel()
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM} {
		t.Run(signal.String(), func(t *testing.T) {
			t.Parallel()
			h := newEdgeHost(t)
			old := h.serving()
			tooSmall := h.waiting(func(e *edge) { e.limitOpenFiles(200) })
			old.signal(signal)
			old.exit()
			tooSmall.awaitReady()
			mustConnect(t, tooSmall.addr("mqtt"), nil, "new")

			// The socket of a process that is being killed may still accept a connection, so only a later start is sure to remove it.
			tooSmall.signal(signal)
			tooSmall.exit()
			h.serving()
			if left, _ := filepath.Glob(filepath.Join(h.volume, "*.sock")); len(left) != 1 {
				t.Errorf("the volume should have only the socket of the new process: %v", left)
			}
		})
	}
}

func TestDifferentContainersWithOneVolumeDoNotWaitForEachOther(t *testing.T) {
	t.Parallel()
	h, other := newEdgeHost(t), newEdgeHost(t)
	other.volume = h.volume
	h.serving()
	other.serving()

	published := newContainerHost(t, "")
	published.volume = h.volume
	published.config = strings.Replace(h.config, "upstream: emqx", "upstream: emqx, freebind: true", 1)
	published.config = strings.Replace(published.config, h.admin, "0.0.0.0:0", 1) // Its loopback interface is down.
	published.launch(func(e *edge) { e.cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWNET }).awaitLog("msg=serving")
	h.command("upgrade", 1, "no other container waits")
}

func TestAContainerWithoutAVolumeServesAndSaysWhatAnUpgradeNeeds(t *testing.T) {
	t.Parallel()
	h := newEdgeHost(t)
	h.volume = filepath.Join(h.volume, "missing")
	mustConnect(t, h.serving().addr("mqtt"), nil, "served")
	h.command("upgrade", 1, "writable volume", h.volume)
}

func TestLongReplacingTheContainerOfASidecarFailsNoCall(t *testing.T) {
	t.Parallel()
	h := newContainerHost(t, fmt.Sprintf(`
listeners: {hooks: {bind: %q, protocol: grpc, upstream: hooks}}
upstreams: {hooks: {exhook: {}, endpoints: %s}}
`, testport.Reserve(t), endpoints(startSlowProvider(t).addr)))
	sidecar := h.serving()
	w := dialWire(t, sidecar.addr("hooks"))
	w.authenticate("first")
	w.awaitAnswers(1)
	check := keepBusy(t, w)
	h.replace(h.replace(sidecar))
	check()
}

func TestLongReplacingTheContainerOfAnAgentWithdrawsNoEndpoint(t *testing.T) {
	t.Parallel()
	c, node := newCluster(t), startBrokerWith(t, broker.Options{})
	h := newContainerHost(t, c.section(fmt.Sprintf("{service: emqx, address: %s}", node.Addr())))
	h.keys = c.keys
	agent := h.serving()
	e := c.prepare("listeners: {mqtt: {bind: '127.0.0.1:0', upstream: emqx}}\nupstreams: {emqx: {gossip: emqx}}\n" + c.section(""))
	e.launch()
	e.awaitReady()
	d := mustConnect(t, e.addr("mqtt"), nil, "stays")
	h.replace(h.replace(agent)).awaitLog("gossip started")
	must.Succeed(t, d.ping())
	mustConnect(t, e.addr("mqtt"), nil, "new")
	if strings.Contains(e.stderr.String(), "was withdrawn") {
		t.Error("the edge lost the endpoint of an agent that was replaced")
	}
}
