//go:build emqx && linux

package e2e

import (
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/test/must"
)

var emqxImage = flag.String("emqx.image", "", "the local Docker `image` of EMQX for TestRealEMQX")

// TestRealEMQX checks the promises of the README with an image of EMQX. `make test-emqx` runs it.
func TestRealEMQX(t *testing.T) {
	if *emqxImage == "" {
		t.Fatal("no image of EMQX is named; run this test with: make test-emqx IMAGE=emqx/emqx:5.8.9")
	}
	var (
		starts    = emqxCheck{"start", "EMQX starts with passwords, an ACL and ExHook"}
		initWorks = emqxCheck{"init", "its file runs, and each node calls its hooks through mqedge"}
		delivery  = emqxCheck{"delivery check", "all nodes pass it"}
		overTLS   = emqxCheck{"TLS", "messages pass in both directions with TLS 1.2 and 1.3"}
		clientIP  = emqxCheck{"real client IP", "EMQX reports the device's address and port"}
		password  = emqxCheck{"wrong password", "EMQX and the hook servers refuse it"}
		hookFails = emqxCheck{"failing hook server", "logins work with one of two, and are refused with none"}
		liveDrain = emqxCheck{"live drain", "devices change nodes; no reconnect, no lost message"}
		upgrades  = emqxCheck{"upgrade of mqedge", "TLS and WebSocket devices stay connected; no lost message"}
		restarts  = emqxCheck{"rolling restart", "TCP, TLS and WebSocket devices stay connected; no will, no lost message"}
		vanishes  = emqxCheck{"vanished device", "the will of a WebSocket device is published once"}
	)
	table := newEMQXTable(t, *emqxImage,
		starts, initWorks, delivery, overTLS, clientIP, password, hookFails, liveDrain, upgrades, restarts, vanishes)

	var r *emqxRig
	table.require(starts, func() { r = startEMQXRig(t, *emqxImage) })
	runOnCluster := table.run
	if r.isCluster() {
		table.title += ": three nodes of " + r.nodes[0].version
	} else {
		table.title += ": one node of " + r.nodes[0].version + ", because a cluster needs a licence. To test three, set " + licenceVariable + "."
		runOnCluster = func(c emqxCheck, _ func(*testing.T)) { table.skip(c, "it needs a cluster") }
	}
	table.require(initWorks, func() { theFileOfInitRuns(t, r) })
	runOnCluster(delivery, r.as(allNodesPassTheDeliveryCheck))
	table.run(overTLS, r.as(messagesPassOverTLS))
	table.run(clientIP, r.as(emqxReportsTheRealClientIP))
	table.run(password, r.as(aWrongPasswordIsRefused))
	table.run(hookFails, r.as(loginsSurviveAFailingHookServer))
	runOnCluster(liveDrain, r.as(aDrainMovesDevicesLive))
	table.run(upgrades, r.as(anUpgradeKeepsDevicesConnected))
	runOnCluster(restarts, r.as(aRollingRestartKeepsDevicesConnected))
	table.run(vanishes, r.as(aVanishedDevicePublishesItsWillOnce))
}

func theFileOfInitRuns(t *testing.T, r *emqxRig) {
	output, file := r.initialize(t)
	if want := []string{"\n    send_proxy: v2", "\n    move: live"}; !containsAll(file, want) {
		t.Fatalf("init did not write %q:\n%s\n%s", want, output, file)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the output of init:\n%s", output)
		}
	})
	r.launch()
	r.awaitReady()
	r.network.expose(r.hookListener)
	r.awaitReadyz()
	r.awaitHooks()
}

func allNodesPassTheDeliveryCheck(_ *testing.T, r *emqxRig) {
	r.awaitVerdicts("emqx", "passes", len(r.nodes))
}

func messagesPassOverTLS(_ *testing.T, r *emqxRig) {
	devices := []*liveDevice{r.device(plainKind, r.dialEdge(tls.VersionTLS12)), r.device(plainKind, r.dialEdge(tls.VersionTLS13))}
	underTraffic(devices, func() {})
}

func emqxReportsTheRealClientIP(t *testing.T, r *emqxRig) {
	d := r.device(plainKind, r.dialEdge(tls.VersionTLS13))
	var reported []string
	for _, n := range r.nodes {
		if address, ok := n.clients(t)[d.name]; ok {
			reported = append(reported, address)
		}
	}
	if want := []string{addressOf(d)}; !slices.Equal(reported, want) {
		t.Errorf("the nodes report the device at %q, want %q", reported, want)
	}
}

func addressOf(d *liveDevice) string {
	return d.stream.(interface{ LocalAddr() net.Addr }).LocalAddr().String()
}

func aWrongPasswordIsRefused(t *testing.T, r *emqxRig) {
	// EMQX itself checks the first user, and a hook server checks the second.
	for user, password := range map[string]string{edgeUser: edgePassword, "device": livePassword} {
		id := uniqueName(user)
		if err := logIn(r.dialEdge(tls.VersionTLS13), loginOf(id, user, "wrong")); !errors.Is(err, errBadCredentials) {
			t.Errorf("the login of %s with a wrong password ended with the error %v, want: %v", user, err, errBadCredentials)
		}
		if err := logIn(r.dialEdge(tls.VersionTLS13), loginOf(id, user, password)); err != nil {
			t.Errorf("the login of %s with the right password failed: %v", user, err)
		}
	}
}

func loginsSurviveAFailingHookServer(t *testing.T, r *emqxRig) {
	first, second := r.hookServers[0], r.hookServers[1]
	var id string // Of a device whose calls go to the first server.
	eventually(t, func() string {
		id = uniqueName("device")
		must.Succeed(t, r.logInDevice(id, livePassword))
		if !slices.Contains(first.received(), "OnClientAuthenticate "+id) {
			return "the first hook server gets no logins"
		}
		return ""
	})
	defer r.restartHookServers()

	first.Stop()
	if err := r.logInDevice(id, livePassword); err != nil {
		t.Errorf("with one hook server stopped, the right password failed: %v", err)
	}
	if err := r.logInDevice(id, "wrong"); !errors.Is(err, errBadCredentials) {
		t.Errorf("with one hook server stopped, a wrong password ended with the error %v, want: %v", err, errBadCredentials)
	}

	second.Stop()
	if r.logInDevice(id, livePassword) == nil {
		t.Error("with both hook servers stopped, a device was accepted")
	}
}

func aDrainMovesDevicesLive(t *testing.T, r *emqxRig) {
	from, to, unused := r.nodes[0], r.nodes[1], r.nodes[2]
	// All devices must begin on the first node, and end on the second.
	r.command("drain", unused.tcp, "--wait")
	defer r.command("enable", unused.tcp)
	r.command("drain", to.tcp, "--wait")
	devices := r.devices()
	r.command("enable", to.tcp)
	wantDevicesOn(t, from, devices)
	for _, d := range devices {
		d.locked(func() { d.allowsRepeats = true }) // The README lists that limit of live moves.
	}

	defer r.command("enable", from.tcp)
	var output string
	underTraffic(devices, func() { output = r.command("drain", from.tcp, "--wait") })
	if want := fmt.Sprintf("%d clients moved live; 0 had to reconnect", len(devices)); !strings.Contains(output, want) {
		t.Errorf("the drain did not report %q:\n%s", want, output)
	}
	wantDevicesOn(t, to, devices)
}

// wantDevicesOn checks that a node itself reports all devices as connected, with their real addresses.
func wantDevicesOn(t *testing.T, n *emqxContainer, devices []*liveDevice) {
	t.Helper()
	clients := n.clients(t)
	for _, d := range devices {
		if got, want := clients[d.name], addressOf(d); got != want {
			t.Errorf("the EMQX node %s reports %s at %q, want %q", n.host, d.name, got, want)
		}
	}
}

func anUpgradeKeepsDevicesConnected(t *testing.T, r *emqxRig) {
	// upgradeTo waits until the previous process has ended, so the later messages can only pass through the new one.
	underTraffic(r.devices(), func() { r.upgradeTo(mqedge) })
	if err := r.logInDevice(uniqueName("device"), livePassword); err != nil {
		t.Errorf("the first login after the upgrade failed: %v", err)
	}
}

func aRollingRestartKeepsDevicesConnected(t *testing.T, r *emqxRig) {
	// A backend that is connected directly to a node would not survive, so both ends of the traffic use the edge.
	var pairs []*liveDevice
	for _, transport := range liveTransports {
		pairs = append(pairs, r.pair(transport, cleanWillKind, willKind))
	}
	// With persistent sessions on all four transports, the test could exceed the 25 sessions of an evaluation licence.
	persistent311 := clientKind{name: "311-persistent-will", version: 4, persistent: true, will: true}
	persistent5 := clientKind{name: "5-persistent-will", version: 5, persistent: true, expiry: 60, will: true}
	pairs = append(pairs, r.pair("tls", persistent311, persistent5), r.pair("wss", persistent311, persistent5))

	args := []string{"rolling-restart", "--admin", r.admin, "--timeout", bootLimit.String()}
	for _, n := range r.nodes {
		args = append(args, "emqx@"+n.host+"="+n.container)
	}
	args = append(append(args, "--"), dockerCommand(t.Context(), "restart", "{}").Args...)
	underTraffic(pairs, func() {
		if out, err := exec.CommandContext(t.Context(), mqedge, args...).CombinedOutput(); err != nil {
			t.Fatalf("the rolling restart ended with %v:\n%s", err, out)
		}
	})
	for _, p := range pairs { // underTraffic has checked only the will of the first device.
		p.await("exactly 0 wills", func() bool { return p.wills == 0 })
	}
	for _, n := range r.nodes {
		if starts := len(emqxStarted.FindAllString(mustDocker(t, "logs", n.container), -1)); starts < 2 {
			t.Errorf("the EMQX node %s has logged %d starts, want a second one", n.host, starts)
		}
	}
	if err := r.logInDevice(uniqueName("device"), livePassword); err != nil {
		t.Errorf("the first login after the rolling restart failed: %v", err)
	}
}

func aVanishedDevicePublishesItsWillOnce(_ *testing.T, r *emqxRig) {
	var devices []*liveDevice
	for _, transport := range []string{"ws", "wss"} {
		devices = append(devices, r.device(cleanWillKind, r.dial(transport)), r.device(willKind, r.dial(transport)))
	}
	if r.isCluster() { // After a live move, two nodes have known the will, and only the last may publish it.
		for _, n := range r.nodes {
			r.command("drain", n.tcp, "--wait")
			r.command("enable", n.tcp)
		}
	}
	for _, d := range devices {
		d.exchange(message(d.backend.name, "still connected", 1), packets.Puback)
		d.awaitWills(0)
		d.stream.Close() // It sends neither DISCONNECT nor a close frame.
		d.awaitWills(1)
		d.awaitSessionEnd() // No further will can follow the end of the session.
		d.awaitWills(1)
	}
}
