package e2e

import (
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/standin/codec"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

const (
	// realClusterVariable names two nodes of a real cluster to test with. docs/internals/testing.md has the format.
	realClusterVariable = "MQEDGE_TEST_EMQX"

	livePassword = "correct-horse-battery"
	willPayload  = "offline"

	// directHeader is the PROXY header of a client that connects to a node without an edge.
	directHeader = "PROXY TCP4 127.0.0.1 127.0.0.1 1 1\r\n"
)

// liveTransports are the names of the listeners of a liveRig.
var liveTransports = []string{"tcp", "tls", "ws", "wss"}

const translating = "move: live, live_move: {translate: true, session_expiry: 2h}"

const graceOff = `move: live, live_move: {translate: true, grace: "off"}`

// liveNode has the addresses of a node, which require the PROXY protocol.
type liveNode struct{ host, tcp, ws string }

// liveNodes returns two nodes of one cluster: a real one if the environment names it, otherwise the stand-in.
func liveNodes(t testing.TB) (a, b liveNode) {
	t.Helper()
	value := os.Getenv(realClusterVariable)
	if value == "" {
		c := broker.NewCluster()
		a, _ = startStandIn(t, c, broker.Options{Addr: "127.0.0.2:0"})
		b, _ = startStandIn(t, c, broker.Options{Addr: "127.0.0.3:0"})
		return a, b
	}
	f := strings.Fields(value)
	if len(f) != 4 {
		t.Fatalf("%s is %q, want: HOST1 HOST2 MQTT_PORT WEBSOCKET_PORT", realClusterVariable, value)
	}
	node := func(host string) liveNode {
		return liveNode{host, net.JoinHostPort(host, f[2]), net.JoinHostPort(host, f[3])}
	}
	return node(f[0]), node(f[1])
}

// startStandIn adds a node to a cluster. It requires the PROXY protocol, and has a WebSocket port on the host of o.Addr.
func startStandIn(t testing.TB, c *broker.Cluster, o broker.Options) (liveNode, *broker.Node) {
	t.Helper()
	host, _, err := net.SplitHostPort(o.Addr)
	must.Succeed(t, err)
	o.Addr, o.WebSocketAddr = testport.Reserved(t, o.Addr), testport.ReserveAt(t, host).String()
	o.ProxyProtocol = true
	n, err := c.Start(o)
	must.Succeed(t, err)
	t.Cleanup(n.Close)
	return liveNode{host, n.Addr(), n.WebSocketAddr()}, n
}

// liveRig is an edge in front of two nodes.
type liveRig struct {
	*upgradable
	a, b liveNode
	pki  *authority
	cert keyPair
}

// newLiveRig prepares an edge without starting it.
func newLiveRig(t testing.TB, a, b liveNode) *liveRig {
	t.Helper()
	r := &liveRig{upgradable: newUpgradable(t, ""), a: a, b: b, pki: newAuthority(t)}
	r.cert = r.pki.server()
	r.configure(r.config("move: live"))
	return r
}

// startLiveRig starts an edge with move: live in front of liveNodes.
func startLiveRig(t testing.TB) *liveRig {
	t.Helper()
	a, b := liveNodes(t)
	return newLiveRig(t, a, b).start()
}

// start runs the edge with node b drained, so that devices connect to node a.
func (r *liveRig) start() *liveRig {
	r.t.Helper()
	r.launch()
	r.awaitReady()
	r.drain(r.b)
	return r
}

// config returns a configuration in which both upstreams have these settings.
func (r *liveRig) config(settings string) string {
	return fmt.Sprintf(`
log: {level: debug}
listeners:
  tcp: {bind: 127.0.0.1:0, upstream: emqx}
  tls: {bind: 127.0.0.4:0, upstream: emqx, tls: {certificates: [%[1]s]}}
  ws:  {bind: 127.0.0.5:0, upstream: emqx-ws, protocol: mqtt_ws}
  wss: {bind: 127.0.0.6:0, upstream: emqx-ws, protocol: mqtt_ws, tls: {certificates: [%[1]s]}}
upstreams:
  emqx:    {send_proxy: v2, endpoints: %[2]s, %[4]s}
  emqx-ws: {send_proxy: v2, endpoints: %[3]s, %[4]s}
`, r.cert.yaml(), endpoints(r.a.tcp, r.b.tcp), endpoints(r.a.ws, r.b.ws), settings)
}

// join makes the edge a gossip member with this configuration.
func (r *liveRig) join(c *cluster, config string) {
	r.t.Helper()
	mustWrite(r.t, r.path("keys"), []byte(c.keys))
	r.configure(config + c.section(""))
}

func (r *liveRig) enable(n liveNode) {
	r.t.Helper()
	r.call("POST", "/api/v1/hosts/"+n.host+"/enable")
}

// drain returns as soon as the drain has begun, so a test can act in the middle of a move.
func (r *liveRig) drain(n liveNode) {
	r.t.Helper()
	r.call("POST", "/api/v1/hosts/"+n.host+"/drain")
}

// drainTo enables one node and drains the other: with the command if it has flags, otherwise through the API.
func (r *liveRig) drainTo(to, from liveNode, flags ...string) {
	r.t.Helper()
	r.enable(to)
	if len(flags) == 0 {
		r.drain(from)
		return
	}
	r.command(append([]string{"drain", "--host", from.host}, flags...)...)
}

// awaitOn waits until a node has this many connections from the edge.
func (r *liveRig) awaitOn(n liveNode, want int) {
	r.t.Helper()
	eventually(r.t, func() string {
		if got := r.endpoint("emqx", n.tcp).Connections + r.endpoint("emqx-ws", n.ws).Connections; got != want {
			return fmt.Sprintf("%s has %d connections, want %d", n.host, got, want)
		}
		return ""
	})
}

func (r *liveRig) awaitFallbacks(upstream, reason string, want int) {
	r.t.Helper()
	r.awaitMetric(fmt.Sprintf(`mqedge_live_move_fallbacks_total{reason=%q,upstream=%q}`, reason, upstream), float64(want))
}

// awaitObstacle waits until the list of connections has this many clients that cannot move for a reason.
func (r *liveRig) awaitObstacle(reason string, want int) {
	r.t.Helper()
	eventually(r.t, func() string {
		if list := r.call("GET", "/api/v1/connections"); strings.Count(list, `"`+reason+`"`) != want {
			return fmt.Sprintf("want %d connections with %s: %s", want, reason, list)
		}
		return ""
	})
}

func (r *liveRig) dial(transport string) io.ReadWriteCloser {
	r.t.Helper()
	switch transport {
	case "tcp":
		return dial(r.t, r.addr(transport))
	case "tls":
		return dialTLS(r.t, r.addr(transport), r.pki.trusting())
	}
	return codec.WebSocket(openMQTTWebSocket(r.t, new(net.Dialer), r.pki.trusting(), transport+"://"+r.addr(transport)+"/mqtt"))
}

// clientKind is what a client asks for in its CONNECT.
type clientKind struct {
	name              string
	version           byte
	persistent, will  bool
	expiry, willDelay uint32 // In seconds.
	anonymous         bool   // The broker assigns the client id.
	authMethod        string
}

var (
	plainKind       = clientKind{name: "5", version: 5}
	willKind        = clientKind{name: "5-will", version: 5, will: true} // It cannot move over WebSocket.
	delayedWillKind = clientKind{name: "5-delayed-will", version: 5, persistent: true, expiry: 60, will: true, willDelay: 1}
)

var cleanWillKind = clientKind{name: "311-clean-will", version: 4, will: true}

func (k clientKind) connect(id, willTopic string) packets.Packet {
	pk := codec.New(packets.Connect, 0)
	pk.ProtocolVersion = k.version
	pk.Properties = packets.Properties{
		SessionExpiryInterval: k.expiry, SessionExpiryIntervalFlag: k.expiry > 0, AuthenticationMethod: k.authMethod,
	}
	pk.Connect = packets.ConnectParams{
		ProtocolName: []byte("MQTT"), Clean: !k.persistent, Keepalive: 600,
		UsernameFlag: true, Username: []byte("device"), PasswordFlag: true, Password: []byte(livePassword),
	}
	if k.version == 3 {
		pk.Connect.ProtocolName = []byte("MQIsdp")
	}
	if !k.anonymous {
		pk.Connect.ClientIdentifier = id
	}
	if p := &pk.Connect; k.will {
		p.WillFlag, p.WillQos, p.WillTopic, p.WillPayload = true, 1, willTopic, []byte(willPayload)
		p.WillProperties.WillDelayInterval = k.willDelay
	}
	return pk
}

// liveDevice is a client of the edge. Its backend is connected directly to node a, exchanges messages with it and receives its will.
type liveDevice struct {
	*strictClient
	kind    clientKind
	backend *strictClient
}

func (r *liveRig) device(transport string, kind clientKind) *liveDevice {
	r.t.Helper()
	name := uniqueName(kind.name + "-" + transport)
	backend := connectBackend(r.t, r.a, name)
	return &liveDevice{connectStrictly(r.t, r.dial(transport), name, kind.connect(name, backend.name)), kind, backend}
}

// uniqueName returns a client id that no other test has used, since a real cluster keeps their sessions.
func uniqueName(prefix string) string { return prefix + "-" + rand.Text()[:8] }

func connectBackend(t testing.TB, n liveNode, device string) *strictClient {
	t.Helper()
	name := "backend-of-" + device
	return connectStrictly(t, dialNode(t, n), name, plainKind.connect(name, ""))
}

// dialNode connects to a node without an edge.
func dialNode(t testing.TB, n liveNode) net.Conn {
	t.Helper()
	c := dial(t, n.tcp)
	_, err := io.WriteString(c, directHeader)
	must.Succeed(t, err)
	return c
}

// devices connects a device of each kind over each transport.
func (r *liveRig) devices(kinds ...clientKind) (all []*liveDevice) {
	r.t.Helper()
	for _, transport := range liveTransports {
		for _, kind := range kinds {
			all = append(all, r.device(transport, kind))
		}
	}
	return all
}

// devicesWithWills connects a device that has a will and can move over each transport.
func (r *liveRig) devicesWithWills() []*liveDevice {
	r.t.Helper()
	return []*liveDevice{r.device("tcp", willKind), r.device("tls", willKind), r.device("ws", delayedWillKind), r.device("wss", delayedWillKind)}
}

// movableDevices connects every kind of device that can move, over each transport.
func (r *liveRig) movableDevices() []*liveDevice {
	r.t.Helper()
	return append(r.devicesWithWills(), r.devices(movableKinds()...)...)
}

// changedDevices connects every kind of device that can move only with live_move.
func (r *liveRig) changedDevices() []*liveDevice {
	r.t.Helper()
	all := r.devices(willKind, clientKind{name: "5-persistent-will", version: 5, persistent: true, expiry: 60, will: true})
	for _, kind := range []clientKind{
		cleanWillKind, {name: "311-clean", version: 4}, {name: "311-anonymous", version: 4, anonymous: true},
		{name: "311-persistent-will", version: 4, persistent: true, will: true}, {name: "31-clean-will", version: 3, will: true},
	} {
		all = append(all, r.device("tcp", kind), r.device("tls", kind))
	}
	return all
}

// movableKinds returns the kinds of clients that can move over every transport.
func movableKinds() []clientKind {
	return []clientKind{
		plainKind,
		delayedWillKind,
		{name: "5-persistent", version: 5, persistent: true, expiry: 60},
		{name: "5-assigned-id", version: 5, anonymous: true},
		{name: "311-persistent", version: 4, persistent: true},
	}
}

// underTraffic runs action while the devices and their backends publish to each other at every QoS. Afterwards all must be connected and
// have every message, and no will must have been published.
func underTraffic(devices []*liveDevice, action func()) {
	each := func(f func(from, to *strictClient)) {
		for _, d := range devices {
			f(d.strictClient, d.backend)
			f(d.backend, d.strictClient)
		}
	}
	awaitNewMessages := func() {
		sent := make(map[*strictClient]int)
		each(func(from, _ *strictClient) { from.locked(func() { sent[from] = from.sent }) })
		each(func(from, to *strictClient) {
			to.await("a new message", func() bool { return to.received[2] > sent[from] })
		})
	}
	each(func(from, to *strictClient) { from.locked(func() { from.receiver = to }) })
	awaitNewMessages()
	action()
	awaitNewMessages()
	each(func(from, _ *strictClient) { from.locked(func() { from.receiver = nil }) })
	each(func(from, to *strictClient) {
		from.await("acknowledgements", func() bool { return len(from.outgoing) == 0 })
		to.await("all messages", func() bool { return to.received == [3]int{from.sent, from.sent, from.sent} && len(to.incoming) == 0 })
	})
	for _, d := range devices {
		d.awaitWills(0)
	}
}

// awaitWills waits until the device's will has been published this many times.
func (d *liveDevice) awaitWills(want int) {
	d.t.Helper()
	d.backend.await(fmt.Sprintf("exactly %d wills", want), func() bool { return d.backend.wills == want })
}

// awaitSessionEnd waits until the broker reports that the device's topic has no subscriber.
func (d *liveDevice) awaitSessionEnd() {
	d.t.Helper()
	eventually(d.t, func() string {
		if d.backend.exchange(message(d.name, "probe", 1), packets.Puback) != packets.CodeNoMatchingSubscribers.Code {
			return "the session of " + d.name + " lingers"
		}
		return ""
	})
}
