package e2e

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// node is a broker that can refuse clients.
type node struct {
	*fake
	ill   atomic.Bool            // answers CONNECT with "server unavailable"
	asked atomic.Pointer[string] // the CONNECT of the latest probe, without its first bytes
}

func startNode(t testing.TB, address string) *node {
	t.Helper()
	n := &node{}
	n.fake = startRawFake(t, address, n.serve)
	return n
}

func (n *node) serve(c net.Conn) {
	r := bufio.NewReader(c)
	_, body, err := readPacket(r)
	if err != nil {
		return
	}
	if connect := string(body); strings.Contains(connect, "mqedge-probe-") {
		n.asked.Store(&connect)
	}
	code := byte(0)
	if n.ill.Load() {
		code = 3
	}
	_, err = c.Write([]byte{packetConnack, 2, 0, code})
	for err == nil && code == 0 {
		var kind byte
		if kind, _, err = readPacket(r); err == nil && kind == packetPingreq {
			_, err = c.Write([]byte{packetPingresp, 0})
		}
	}
}

// api is the HTTP API of an EMQX node.
type api struct {
	*http.Server
	answer atomic.Pointer[http.HandlerFunc]
}

func startAPI(t testing.TB, address string) *api {
	t.Helper()
	l := testport.ListenAt(t, address)
	a := &api{}
	a.Server = &http.Server{Addr: l.Addr().String(), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		(*a.answer.Load())(w, r)
	})}
	a.respond(running)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		a.Serve(l) // until Close
	}()
	t.Cleanup(func() {
		a.Close()
		<-ended
	})
	return a
}

func (a *api) respond(h http.HandlerFunc) { a.answer.Store(&h) }

// running is the answer to /status and to availability_check.
func running(w http.ResponseWriter, _ *http.Request) {
	fmt.Fprint(w, "Node emqx@127.0.0.1 is started\nemqx is running")
}

func stopped(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Retry-After", "15")
	http.Error(w, "Node emqx@127.0.0.1 is stopped\nemqx is not_running", http.StatusServiceUnavailable)
}

// evacuating is the answer of a node that moves its clients to other nodes.
func evacuating(w http.ResponseWriter, _ *http.Request) {
	http.Error(w, `{"code":"NODE_EVACUATING","message":"Node Evacuating"}`, http.StatusServiceUnavailable)
}

// twoNodes starts nodes with different IP addresses. Their APIs have the same port.
func twoNodes(t testing.TB) (nodes [2]*node, apis [2]*api, port int) {
	t.Helper()
	network := fmt.Sprintf("127.%d.%d.", 64+rand.IntN(32), rand.IntN(256)) // where no other test takes the port
	for i, host := range [2]string{network + "21", network + "22"} {
		nodes[i] = startNode(t, host+":0")
		apis[i] = startAPI(t, fmt.Sprintf("%s:%d", host, port))
		port = portOf(t, apis[i].Addr)
	}
	return nodes, apis, port
}

// frequentChecks find a failure within a second. The long timeout prevents false alarms on a busy machine.
const frequentChecks = "interval: 100ms, timeout: 20s, rise: 2, fall: 2"

const mqttCheck = `{type: mqtt, interval: 200ms, timeout: 20s}`

// awaitState waits until an endpoint is up or down and its reason contains the words. Without words, the reason must be empty.
func (e *edge) awaitState(address string, up bool, words ...string) endpointState {
	e.t.Helper()
	var got endpointState
	eventually(e.t, func() string {
		got = e.endpoint("emqx", address)
		if got.Up != up || !containsAll(got.Reason, words) || len(words) == 0 && got.Reason != "" {
			return fmt.Sprintf("%+v, want up %v and a reason with %q", got, up, words)
		}
		return ""
	})
	return got
}

// mustBeReady checks that the next answer of /readyz is 200.
func (e *edge) mustBeReady(when string) {
	e.t.Helper()
	if status, body, err := e.request("GET", "/readyz", ""); status != 200 {
		e.t.Fatalf("/readyz %s: %d %s %v", when, status, body, err)
	}
}

// awaitUnreached waits until /readyz names the endpoint that has failed. It must not answer 200 meanwhile.
func (e *edge) awaitUnreached(address string) {
	e.t.Helper()
	eventually(e.t, func() string {
		status, body, err := e.request("GET", "/readyz", "")
		if status == 200 {
			e.t.Fatalf("/readyz answers 200 although no endpoint has worked: %s", body)
		}
		if !strings.Contains(body, "no endpoint that has worked yet ("+address) {
			return fmt.Sprintf("/readyz: %d %s %v", status, body, err)
		}
		return ""
	})
}

const checkLogin = "password: " + livePassword

// checkedCluster is three nodes, which the configuration calls n1, n2 and n3.
type checkedCluster struct {
	nodes  [3]*broker.Node
	logins atomic.Int64 // Of delivery checks, with the right password.
}

func startCheckedCluster(t testing.TB) *checkedCluster {
	c, cluster := new(checkedCluster), broker.NewCluster()
	for i := range c.nodes {
		_, c.nodes[i] = startStandIn(t, cluster, broker.Options{Addr: "127.0.0.2:0", Authenticate: c.authenticate})
	}
	return c
}

func (c *checkedCluster) authenticate(_ context.Context, connect packets.Packet, _ net.Addr) byte {
	switch {
	case !strings.Contains(connect.Connect.ClientIdentifier, "-delivery-"):
	case string(connect.Connect.Password) != livePassword:
		return packets.ErrBadUsernameOrPassword.Code
	default:
		c.logins.Add(1)
	}
	return 0
}

// config has the upstreams emqx and ws. One of them has a delivery check with these keys.
func (c *checkedCluster) config(checked, keys string) string {
	var tcp, ws []string
	for i, n := range c.nodes {
		tcp = append(tcp, fmt.Sprintf("{address: %q, node: n%d}", n.Addr(), i+1))
		ws = append(ws, fmt.Sprintf("{address: %q, node: n%d}", n.WebSocketAddr(), i+1))
	}
	health := map[string]string{checked: fmt.Sprintf("delivery: {username: edge, %s}", keys)}
	return fmt.Sprintf(`
admin: {bind: 127.0.0.1:0}
drain: {over: 0s}
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx, max_connections: 100}
  ws:   {bind: 127.0.0.5:0, upstream: ws, protocol: mqtt_ws, max_connections: 100}
upstreams:
  emqx: {send_proxy: v2, balance: round_robin, move: live, endpoints: [%s], health: {%s}}
  ws:   {send_proxy: v2, endpoints: [%s], health: {%s}}
`, strings.Join(tcp, ", "), health["emqx"], strings.Join(ws, ", "), health["ws"])
}

func (e *edge) awaitVerdicts(upstream, verdict string, want int) {
	e.t.Helper()
	e.awaitMetric(fmt.Sprintf(`mqedge_upstream_delivery_nodes{upstream=%q,verdict=%q}`, upstream, verdict), float64(want))
}

// awaitHealthy waits until each of these endpoints is known to work. A passed delivery check shows that for only one port of a node, and
// the first health check of the others comes at a random time within its interval.
func (e *edge) awaitHealthy(upstream string, addresses ...string) {
	e.t.Helper()
	for _, address := range addresses {
		eventually(e.t, func() string {
			if got := e.endpoint(upstream, address); got.Health != "up" {
				return fmt.Sprintf("%+v, want the health up", got)
			}
			return ""
		})
	}
}
