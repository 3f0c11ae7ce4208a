package e2e

import (
	"context"
	"net"
	"strings"
	"testing"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/broker"
)

func TestLiveMovesFallBackForClientsThatCannotMove(t *testing.T) {
	t.Parallel()
	r := startLiveRig(t)
	byReason := map[string][]*liveDevice{
		"clean_session":           r.devices(clientKind{name: "311-clean", version: 4}),
		"clean_session_with_will": r.devices(clientKind{name: "311-clean-will", version: 4, will: true}),
		"will_without_delay": r.devices(
			clientKind{name: "311-will", version: 4, persistent: true, will: true},
			clientKind{name: "5-persistent-will", version: 5, persistent: true, expiry: 60, will: true}),
		"topic_aliases": r.devices(plainKind),
		"mqtt_3_1":      r.devices(clientKind{name: "31", version: 3, persistent: true}),
	}
	for _, d := range byReason["topic_aliases"] {
		pk := message(d.backend.name, "with an alias", 1)
		pk.Properties.TopicAlias, pk.Properties.TopicAliasFlag = 1, true
		d.exchange(pk, packets.Puback)
	}
	for reason, devices := range byReason {
		r.awaitObstacle(reason, len(devices))
	}
	r.drainTo(r.b, r.a)
	for reason, devices := range byReason {
		for _, d := range devices {
			d.awaitEnd()
			if !d.kind.persistent {
				d.awaitSessionEnd()
			}
		}
		r.awaitFallbacks("emqx", reason, len(devices)/2)
		r.awaitFallbacks("emqx-ws", reason, len(devices)/2)
	}
}

// EMQX would lose this will if mqedge gave it a delay.
func TestLiveMovesLeaveTheWillOfAWebSocketClientAlone(t *testing.T) {
	t.Parallel()
	r := startLiveRig(t)
	d := r.device("ws", willKind)
	r.awaitObstacle("will_without_delay", 1)
	d.stream.Close()
	d.awaitWills(1)
}

func TestLiveMovesAreForecastByADryRun(t *testing.T) {
	t.Parallel()
	for move, want := range map[string]string{
		"live":      "4 clients can move live; 1 will reconnect (1 clean session with a will)",
		"reconnect": "with move: live, 4 of them could move live",
	} {
		a, b := liveNodes(t)
		r := newLiveRig(t, a, b)
		r.configure(r.config("move: " + move))
		devices := append(r.start().devicesWithWills(), r.device("tcp", clientKind{name: "311-clean-will", version: 4, will: true}))
		r.enable(b)
		underTraffic(devices, func() {
			if out, errs, code := run(t, "drain", "--admin", r.admin, "--host", a.host, "--dry-run"); code != 0 || !strings.Contains(out, want) {
				t.Errorf("the dry run does not say %q: %d %s%s", want, code, out, errs)
			}
		})
		r.awaitOn(a, len(devices))
	}
}

// startControlledRig starts an edge in front of stand-ins, of which node b has these options.
func startControlledRig(t testing.TB, o broker.Options) (*liveRig, *broker.Node) {
	t.Helper()
	c := broker.NewCluster()
	a, _ := startStandIn(t, c, broker.Options{Addr: "127.0.0.2:0"})
	o.Addr = "127.0.0.3:0"
	b, node := startStandIn(t, c, o)
	return newLiveRig(t, a, b).start(), node
}

// authenticateOnCue returns options for a node that reports the address of each client, and then waits for the code of its CONNACK.
func authenticateOnCue() (o broker.Options, clients <-chan string, codes chan<- byte) {
	arrived, cue := make(chan string, 16), make(chan byte, 16)
	o.Authenticate = func(ctx context.Context, connect packets.Packet, client net.Addr) byte {
		if string(connect.Connect.Password) != livePassword {
			return packets.ErrBadUsernameOrPassword.Code
		}
		arrived <- client.String()
		select {
		case code := <-cue:
			return code
		case <-ctx.Done():
			return packets.ErrServerUnavailable.Code
		}
	}
	return o, arrived, cue
}

func TestLiveMovesDoNotReplayEnhancedAuthentication(t *testing.T) {
	t.Parallel()
	r, _ := startControlledRig(t, broker.Options{})
	d := r.device("tcp", clientKind{name: "scram", version: 5, authMethod: "SCRAM-SHA-256"})
	r.drainTo(r.b, r.a)
	d.awaitEnd()
	r.awaitFallbacks("emqx", "enhanced_authentication", 1)
}

func TestLongLiveMovesThatAreRefusedLeaveTheOldConnection(t *testing.T) {
	t.Parallel()
	for transport, upstream := range map[string]string{"tls": "emqx", "ws": "emqx-ws"} {
		refused := make(chan struct{}, 16)
		r, _ := startControlledRig(t, broker.Options{Authenticate: func(context.Context, packets.Packet, net.Addr) byte {
			refused <- struct{}{}
			return packets.ErrNotAuthorized.Code
		}})
		d := r.device(transport, delayedWillKind)
		underTraffic([]*liveDevice{d}, func() {
			r.drainTo(r.b, r.a, "--over", "1h")
			awaitValue(t, "the takeover", refused)
			r.awaitOn(r.b, 0)
		})
		r.command("drain", "--host", r.a.host, "--over", "0s")
		d.awaitEnd()
		r.awaitFallbacks(upstream, "refused", 1)
	}
}

func TestAClientStaysAndIsTriedAgainIfTheNewNodeIsUnreachable(t *testing.T) {
	t.Parallel()
	a, _ := startStandIn(t, broker.NewCluster(), broker.Options{Addr: "127.0.0.2:0"})
	dead := deadAddress(t)
	host, _, _ := strings.Cut(dead, ":")
	r := newLiveRig(t, a, liveNode{host, dead, deadAddress(t)}).start()
	d := r.device("tcp", willKind)
	r.drainTo(r.b, r.a)
	eventually(t, func() string {
		out := r.command("status")
		if waits := strings.Contains(out, "another attempt with 1 client") || strings.Contains(out, "paused"); !waits {
			return "the status does not say what the drain waits for:\n" + out
		}
		return ""
	})
	underTraffic([]*liveDevice{d}, func() {})
}

func TestLongLiveMovesFallBackIfTheNewNodeHasNoSession(t *testing.T) {
	t.Parallel()
	a, _ := startStandIn(t, broker.NewCluster(), broker.Options{Addr: "127.0.0.2:0"})
	b, _ := startStandIn(t, broker.NewCluster(), broker.Options{Addr: "127.0.0.3:0"})
	r := newLiveRig(t, a, b).start()
	d := r.device("tcp", willKind)
	r.drainTo(b, a)
	d.awaitEnd()
	r.awaitFallbacks("emqx", "session_missing", 1)
}

func TestLiveMovesFallBackIfTheNewNodeHasLowerLimits(t *testing.T) {
	t.Parallel()
	r, _ := startControlledRig(t, broker.Options{MaxPacketSize: 1024})
	d := r.device("tcp", willKind)
	r.drainTo(r.b, r.a)
	d.awaitEnd()
	r.awaitFallbacks("emqx", "limits_differ", 1)
	d.awaitSessionEnd()
	d.awaitWills(1)
}

func TestLiveMovesPublishTheWillOfAClientThatVanishesMeanwhile(t *testing.T) {
	t.Parallel()
	for name, code := range map[string]byte{"accepted": 0, "refused": packets.ErrNotAuthorized.Code} {
		t.Run(name, func(t *testing.T) {
			o, clients, codes := authenticateOnCue()
			r, _ := startControlledRig(t, o)
			d := r.device("tcp", willKind)
			r.drainTo(r.b, r.a)
			if got, want := awaitValue(t, "the takeover", clients), d.stream.(net.Conn).LocalAddr().String(); got != want {
				t.Errorf("the PROXY header of the move has %s, want %s", got, want)
			}
			d.stream.Close()
			codes <- code
			d.awaitSessionEnd()
			d.awaitWills(1)
		})
	}
}

func TestLongLiveMovesPublishTheWillIfTheNewNodeFailsMeanwhile(t *testing.T) {
	t.Parallel()
	for reason, fail := range map[string]func(*broker.Node){
		"new_node_closed": (*broker.Node).Close,
		"timeout":         func(*broker.Node) {},
	} {
		t.Run(reason, func(t *testing.T) {
			o, clients, _ := authenticateOnCue()
			r, node := startControlledRig(t, o)
			d := r.device("tcp", willKind)
			r.configure(r.config("move: live, connack_timeout: 3s"))
			r.command("reload")
			r.drainTo(r.b, r.a, "--over", "1h")
			awaitValue(t, "the takeover", clients)
			fail(node)
			d.awaitEnd()
			r.awaitFallbacks("emqx", reason, 1)
			d.awaitSessionEnd()
			d.awaitWills(1)
		})
	}
}
