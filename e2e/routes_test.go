package e2e

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	paho3 "github.com/eclipse/paho.mqtt.golang"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
)

// nodes are brokers, each of which is the only endpoint of an upstream.
type nodes map[string]*recorder

func startNodes(t testing.TB, names ...string) nodes {
	t.Helper()
	all := nodes{}
	for _, name := range names {
		all[name] = startBrokerWith(t, broker.Options{})
	}
	return all
}

// yaml returns the section upstreams.
func (n nodes) yaml() string {
	text := "upstreams:\n"
	for name, node := range n {
		text += fmt.Sprintf("  %s: {endpoints: %s}\n", name, endpoints(node.Addr()))
	}
	return text
}

// of returns the name of the upstream whose broker a client is connected to.
func (n nodes) of(id string) string {
	for name, node := range n {
		node.mu.Lock()
		_, found := node.clients[id]
		node.mu.Unlock()
		if found {
			return name
		}
	}
	return "none"
}

func from(address string) func(*paho3.ClientOptions) {
	return func(o *paho3.ClientOptions) {
		o.SetDialer(&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}, Timeout: patience()})
	}
}

func TestClientsGoWhereTheirAddressNamesAndCertificateSay(t *testing.T) {
	t.Parallel()
	pki := newAuthority(t)
	server := pki.issue("server", ca.Leaf{DNSNames: []string{"edge.example", "*.a.example"}})
	meter := pki.issue("meter", ca.Leaf{CommonName: "meter-7", Client: true})
	all := startNodes(t, "office", "a", "gateways", "tenant", "meters", "rest")
	e := start(t, fmt.Sprintf(`
listeners:
  mqtts:
    bind: 127.0.0.1:0
    tls: {certificates: [%s], client_auth: request, client_ca_file: %q}
    routes:
      - {source: [127.0.0.7, 192.0.2.0/24], upstream: office}
      - {sni: "*.A.example", upstream: a}
      - {client_id: "gw-*", upstream: gateways}
      - {username: [nobody, "tenant-b/*"], upstream: tenant}
      - {client_cn: "meter-*", upstream: meters}
    upstream: rest
%s`, server.yaml(), pki.file(), all.yaml()))

	asks := pki.trusting()
	asks.ServerName = "x.a.example"
	for id, c := range map[string]struct {
		upstream string
		config   *tls.Config
		option   func(*paho3.ClientOptions)
	}{
		"gw-office": {"office", pki.trusting(), from("127.0.0.7")},
		"gw-sni":    {"a", asks, nil},
		"gw-1":      {"gateways", pki.trusting(meter), nil},
		"user":      {"tenant", pki.trusting(), func(o *paho3.ClientOptions) { o.SetUsername("tenant-b/x") }},
		"meter":     {"meters", pki.trusting(meter), nil},
		"other":     {"rest", pki.trusting(), func(o *paho3.ClientOptions) { o.SetUsername("tenant-a/x") }},
	} {
		options := []func(*paho3.ClientOptions){func(o *paho3.ClientOptions) { o.SetTLSConfig(c.config) }}
		if c.option != nil {
			options = append(options, c.option)
		}
		dial311(t, "ssl://"+e.addr("mqtts"), id, options...)
		if got := all.of(id); got != c.upstream {
			t.Errorf("%s went to %s, want %s", id, got, c.upstream)
		}
	}

	e.awaitMetric(`mqedge_connections_routed_total{listener="mqtts",route="client_id",upstream="gateways"}`, 1)
	e.awaitMetric(`mqedge_connections_routed_total{listener="mqtts",route="rest",upstream="rest"}`, 1)
	status, _, _ := run(t, "status", "--admin", e.admin)
	for _, words := range []string{"ROUTE OF mqtts", "sni *.A.example", "(the rest)"} {
		if !strings.Contains(status, words) {
			t.Errorf("mqedge status lacks %q:\n%s", words, status)
		}
	}
}

func TestWebSocketClientsGoByPathAndHost(t *testing.T) {
	t.Parallel()
	e := start(t, fmt.Sprintf(`
listeners:
  ws:
    bind: 127.0.0.1:0
    protocol: mqtt_ws
    routes:
      - {host: "*.b.example", upstream: host}
      - {path: /tenant, upstream: path}
    upstream: rest
upstreams:
  host: {endpoints: %s}
  path: {endpoints: %s}
  rest: {endpoints: %s}
`, endpoints(startWebSocketBroker(t)), endpoints(startWebSocketBroker(t)), endpoints(startWebSocketBroker(t))))
	dial311(t, "ws://"+e.addr("ws")+"/tenant/mqtt?x=1", "by-path")
	dial311(t, "ws://"+e.addr("ws")+"/tenants", "by-neither")
	dial311(t, "ws://"+e.addr("ws")+"/tenant", "by-host", func(o *paho3.ClientOptions) {
		o.SetHTTPHeaders(http.Header{"Host": {"X.b.example:8083"}})
	})
	for id, want := range map[string]string{"by-path": "path", "by-neither": "rest", "by-host": "host"} {
		got := fetch[[]struct{ Upstream string }](e, "/api/v1/connections?client_id="+id)
		if len(got) != 1 || got[0].Upstream != want {
			t.Errorf("%s: %+v, want one to %s", id, got, want)
		}
	}
}

func TestCallersOfServicesGoByTheirAddress(t *testing.T) {
	t.Parallel()
	e := start(t, fmt.Sprintf(`
listeners:
  grpc:
    bind: 127.0.0.1:0
    protocol: grpc
    routes: [{source: 127.0.0.7, upstream: first}]
    upstream: second
upstreams:
  first: {endpoints: %s}
  second: {endpoints: %s}
`, endpoints(startService(t, "first")), endpoints(startService(t, "second"))))
	for source, want := range map[string]string{"127.0.0.7": "first hello", "127.0.0.8": "second hello"} {
		dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(source)}}
		c, err := grpc.NewClient("passthrough:///"+e.addr("grpc"), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy(),
			grpc.WithDefaultCallOptions(grpc.ForceCodec(raw{})), grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
				return dialer.DialContext(ctx, "tcp", addr)
			}))
		must.Succeed(t, err)
		t.Cleanup(func() { c.Close() })
		ctx, cancel := context.WithTimeout(context.Background(), patience())
		defer cancel()
		in, out := []byte("hello"), []byte(nil)
		if err := c.Invoke(ctx, "/any.Service/Unary", &in, &out); err != nil || string(out) != want {
			t.Errorf("from %s: %q %v, want %q", source, out, err, want)
		}
	}
}

func TestAReloadSendsNewClientsElsewhereAndKeepsTheOthers(t *testing.T) {
	t.Parallel()
	all := startNodes(t, "old", "new")
	const listener = "listeners: {mqtt: {bind: 127.0.0.1:0, routes: [%s]%s}}\n%s"
	e := start(t, fmt.Sprintf(listener, "{client_id: nobody, upstream: new}", ", upstream: old", all.yaml()))
	before := mustConnect(t, e.addr("mqtt"), nil, "before")

	e.reload(fmt.Sprintf(listener, `{client_id: "a*", upstream: new}, {client_id: "b*", upstream: old}`, "", all.yaml()))
	mustConnect(t, e.addr("mqtt"), nil, "after")
	if all.of("before") != "old" || all.of("after") != "new" {
		t.Errorf("the client before went to %s, the one after to %s", all.of("before"), all.of("after"))
	}
	if _, err := connect(e.addr("mqtt"), nil, "c"); err == nil || !strings.Contains(err.Error(), "not accepted") {
		t.Errorf("a client without a route: %v", err)
	}
	if line := e.awaitAccess("mqtt_client_id", "c"); line["reason"] != "no_route" {
		t.Errorf("access log: %v", line)
	}
	must.Succeed(t, before.ping())
}

func TestAListOfClientsInAFileIsWatchedAndABadOneIsNotUsed(t *testing.T) {
	t.Parallel()
	all := startNodes(t, "gateways", "rest")
	config := fmt.Sprintf("listeners: {mqtt: {bind: 127.0.0.1:0, routes: [{client_id_file: gateways.txt, upstream: gateways}], upstream: rest}}\n%s", all.yaml())
	e := newEdge(t, config)
	var names strings.Builder
	for i := range 10_000 {
		fmt.Fprintf(&names, "gw-%d\n", i)
	}
	mustWrite(t, e.path("gateways.txt"), []byte("# ten thousand\n"+names.String()))
	e.launch()
	e.awaitReady()
	want := func(id, upstream string) {
		t.Helper()
		mustConnect(t, e.addr("mqtt"), nil, id)
		if got := all.of(id); got != upstream {
			t.Errorf("%s went to %s, want %s", id, got, upstream)
		}
	}
	want("gw-9999", "gateways")
	want("gate-1", "rest")

	mustWrite(t, e.path("gateways.txt"), []byte("gate-*\n"))
	e.awaitLog("changed list is in use", "gateways.txt")
	want("gate-2", "gateways")
	want("gw-1", "rest")

	mustWrite(t, e.path("gateways.txt"), []byte("gw-*\nbad\x01name\n"))
	e.awaitLog("changed list cannot be used; the previous list stays in use", "listeners.mqtt.routes[0].client_id_file", "gateways.txt line 2", "remove it")
	want("gate-3", "gateways")
	want("gw-2", "rest")
	if e.hup() {
		t.Error("a reload accepted the bad list")
	}
	want("gate-4", "gateways")
}

func TestLongAShareOfTheClientsIsTheSameOnEveryEdgeAndGrows(t *testing.T) {
	t.Parallel()
	const clients = 60
	all := startNodes(t, "old", "new")
	config := func(share string) string {
		return fmt.Sprintf("listeners: {mqtt: {bind: 127.0.0.1:0, routes: [{share: %s, upstream: new}], upstream: old}}\n%s", share, all.yaml())
	}
	moved := func(e *edge) map[string]bool {
		t.Helper()
		found := map[string]bool{}
		before := all["new"].total()
		for i := range clients {
			id := fmt.Sprintf("device-%d", i)
			d, err := connect(e.addr("mqtt"), nil, id)
			must.Succeed(t, err)
			must.Succeed(t, d.leave())
			if n := all["new"].total(); n > before {
				found[id], before = true, n
			}
		}
		return found
	}
	one, other := start(t, config("30%")), start(t, config("30%"))
	some := moved(one)
	if len(some) == 0 || len(some) > clients/2 || fmt.Sprint(some) != fmt.Sprint(moved(other)) {
		t.Errorf("%d of %d clients have moved, or others on the second edge", len(some), clients)
	}
	one.reload(config("70%"))
	more := moved(one)
	for id := range some {
		if !more[id] {
			t.Errorf("%s went back", id)
		}
	}
	if len(more) <= len(some) {
		t.Errorf("%d clients at 30 %%, %d at 70 %%", len(some), len(more))
	}
	for share, want := range map[string]int{"0%": 0, "100%": clients} {
		one.reload(config(share))
		if n := len(moved(one)); n != want {
			t.Errorf("%d clients at %s", n, share)
		}
	}
}

func TestConnectionsOfARouteAreHandedOverToTheNextProcess(t *testing.T) {
	t.Parallel()
	all := startNodes(t, "gateways", "rest")
	l := startUpgradable(t, fmt.Sprintf(`
drain: {over: 1s, deadline: 20s}
listeners: {mqtt: {bind: 127.0.0.1:0, routes: [{client_id: "gw-*", upstream: gateways}], upstream: rest}}
%s`, all.yaml()))
	gateway, other := mustConnect(t, l.addr("mqtt"), nil, "gw-1"), mustConnect(t, l.addr("mqtt"), nil, "d-1")
	l.upgrade()
	eventually(t, func() string {
		if n := l.listener("mqtt").Active; n != 2 {
			return fmt.Sprintf("the next process has %d connections", n)
		}
		return ""
	})
	must.Succeed(t, gateway.ping())
	must.Succeed(t, other.ping())
	if n := all["gateways"].total() + all["rest"].total(); n != 2 {
		t.Errorf("%d connections came to the brokers", n)
	}
	mustConnect(t, l.addr("mqtt"), nil, "gw-2")
	if got := all.of("gw-2"); got != "gateways" {
		t.Errorf("a new gateway went to %s", got)
	}
}
