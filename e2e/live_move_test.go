package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/codec"
)

func TestLiveMovesKeepEveryKindOfClientAndItsMessages(t *testing.T) {
	t.Parallel()
	r := startLiveRig(t)
	devices := r.movableDevices()
	underTraffic(devices, func() { r.drainTo(r.b, r.a, "--wait") })
	r.awaitOn(r.b, len(devices))
	underTraffic(devices, func() { r.drainTo(r.a, r.b, "--wait") })
	r.awaitOn(r.a, len(devices))
	for _, upstream := range []string{"emqx", "emqx-ws"} { // Each has half of the devices, which moved twice.
		r.awaitMetric(fmt.Sprintf("mqedge_live_moves_total{upstream=%q}", upstream), float64(len(devices)))
	}
}

func TestLiveMovesKeepTheWillAndTheEndOfTheSession(t *testing.T) {
	t.Parallel()
	r := startLiveRig(t)
	vanishing, leaving := r.movableDevices(), r.devicesWithWills()
	r.drainTo(r.b, r.a, "--wait")
	r.awaitOn(r.b, len(vanishing)+len(leaving))
	for _, d := range vanishing {
		d.awaitWills(0)
		d.stream.Close()
	}
	for _, d := range leaving {
		d.locked(func() { d.send(codec.New(packets.Disconnect, 0)) })
	}
	for _, d := range vanishing {
		if d.kind.will {
			d.awaitWills(1)
		}
		if !d.kind.persistent {
			d.awaitSessionEnd()
		}
	}
	for _, d := range leaving {
		d.awaitEnd()
		if !d.kind.persistent {
			d.awaitSessionEnd()
		}
		d.awaitWills(0)
	}
}

func TestLiveMovesFollowAWithdrawal(t *testing.T) {
	t.Parallel()
	a, b := liveNodes(t)
	c, r := newCluster(t), newLiveRig(t, a, b)
	agent := c.agentWith(announced(a.tcp))
	r.join(c, strings.Replace(r.config("move: live"), "endpoints: "+endpoints(a.tcp, b.tcp), "gossip: emqx", 1))
	r.launch()
	r.awaitReady()
	r.awaitEndpoints("emqx", a.tcp)
	devices := []*liveDevice{r.device("tcp", willKind), r.device("tls", willKind)}
	c.agentWith(announced(b.tcp))
	r.awaitEndpoints("emqx", a.tcp, b.tcp)
	underTraffic(devices, func() {
		agent.withdrawAll()
		r.awaitConnections(b.tcp, len(devices))
	})
}

func TestLongLiveMovesFollowARebalance(t *testing.T) {
	t.Parallel()
	r := startLiveRig(t)
	var devices []*liveDevice
	for range 10 {
		devices = append(devices, r.device("tcp", willKind))
	}
	r.enable(r.b)
	underTraffic(devices, func() {
		r.command("rebalance", "emqx")
		r.awaitOn(r.b, len(devices)/2)
	})
}

func TestLongLiveMovesFollowADrainOnAnotherEdge(t *testing.T) {
	t.Parallel()
	a, b := liveNodes(t)
	c, asked, other := newCluster(t), newLiveRig(t, a, b), newLiveRig(t, a, b)
	asked.join(c, asked.config("move: live"))
	asked.start()
	other.join(c, other.config("move: live"))
	other.launch()
	other.awaitReady()
	other.awaitDrain("emqx", b.tcp, "drained by hand on host-1")
	asked.awaitMetric("mqedge_gossip_members", 2)
	underTraffic(append(asked.devicesWithWills(), other.devicesWithWills()...), func() { asked.drainTo(b, a, "--wait") })
	other.awaitOn(b, len(liveTransports))
}

func TestLiveMovesLeaveOneAccessLogLineAndNoPassword(t *testing.T) {
	t.Parallel()
	r := startLiveRig(t)
	d := r.device("tls", willKind)
	r.drainTo(r.b, r.a, "--wait")
	var shown strings.Builder
	for _, path := range []string{"/metrics", "/api/v1/status", "/api/v1/connections", "/api/v1/drains", "/api/v1/events"} {
		shown.WriteString(r.call("GET", path))
	}
	d.stream.Close()
	if got, want := r.awaitAccess("mqtt_client_id", d.name)["upstream_addr"], r.a.tcp+", "+r.b.tcp; got != want {
		t.Errorf("upstream_addr is %q, want %q", got, want)
	}
	if lines := records(t, r.stdout.String()); len(lines) != 1 {
		t.Errorf("the access log has %d lines: %v", len(lines), lines)
	}
	if all := shown.String() + r.stdout.String() + r.stderr.String(); strings.Contains(all, livePassword) {
		t.Errorf("the password is shown:\n%s", all)
	}
}
