package e2e

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/broker"
)

func TestAnImportWithLiveMovesKeepsAClientConnectedInDrainsByNodeName(t *testing.T) {
	t.Parallel()
	cluster, listen := broker.NewCluster(), deadAddress(t)
	nodes := []string{"emqx1@127.0.0.1", "emqx2@127.0.0.1"}
	var ports []string
	for i := range 4 {
		ports = append(ports, startNamedPort(t, cluster, nodes[i%2]))
	}
	config, said := importAsking(t, listen, ports, "", "--live-moves", "--session-expiry", "2h")
	if !strings.HasPrefix(said, "asking the endpoints") || !strings.Contains(config, "session_expiry: 7200s") || strings.Contains(said, "several endpoints") {
		t.Errorf("%s\n%s", said, config)
	}
	for i, port := range ports {
		if !strings.Contains(config, port+", node: "+nodes[i%2]) {
			t.Errorf("%s is not a port of %s:\n%s", port, nodes[i%2], config)
		}
	}
	e := start(t, config)
	e.awaitVerdicts("backend", "passes", 2)
	mustConnect(t, listen, nil, "device")
	var drains string
	for _, node := range nodes {
		drains += e.command("drain", node, "--wait")
		e.command("enable", node)
	}
	if !strings.Contains(drains, "1 client moved live; 0 had to reconnect") || strings.Contains(drains, "1 had to reconnect") {
		t.Error(drains)
	}
}

func TestLongAnImportThatAsksWritesOnlyWhatWorks(t *testing.T) {
	t.Parallel()
	const (
		active, delivery, live = "\n      active: {type: mqtt}", "\n      delivery:", "\n    move: live"
		tcp, named             = "protocol: tcp", "node:"
	)
	refusing := broker.Options{Authenticate: func(context.Context, packets.Packet, net.Addr) byte { return packets.ErrNotAuthorized.Code }}
	independent := func(t *testing.T) []string {
		return append(startOnHosts(t, broker.Options{}, 2), startOnHosts(t, broker.Options{}, 3)...)
	}
	for name, c := range map[string]struct {
		servers          func(*testing.T) []string
		directives, said string
		has, lacks       []string
	}{
		"a cluster of EMQX 6": {
			servers: func(t *testing.T) []string { return startOnHosts(t, broker.Options{Version: broker.EMQX63}, 2, 3) },
			has:     []string{active, delivery, live, "{grace: off, translate: true}", "node: node2"}, lacks: []string{tcp, "#move", "#delivery"},
		},
		"one node": {
			servers: func(t *testing.T) []string { return startOnHosts(t, broker.Options{}, 2) },
			said:    "only one node", has: []string{active}, lacks: []string{tcp, delivery, live},
		},
		"independent brokers": {
			servers: independent,
			said:    "not one cluster", has: []string{active, named}, lacks: []string{tcp, delivery, live},
		},
		"independent brokers with a hash": {
			servers: independent, directives: "hash $remote_addr;",
			has: []string{"hash_key: source_ip", "hash_strict: true", "retry: false"}, lacks: []string{named, delivery, live},
		},
		"independent brokers with the same name": {
			servers: func(t *testing.T) []string {
				return []string{startNamedPort(t, broker.NewCluster(), "emqx@127.0.0.1"), startNamedPort(t, broker.NewCluster(), "emqx@127.0.0.1")}
			},
			said: "are not one node", lacks: []string{named, delivery, live},
		},
		"ports whose node is not told": {
			servers: func(t *testing.T) []string { return startOnHosts(t, broker.Options{}, 2, 2) },
			said:    "their node is not known", has: []string{delivery}, lacks: []string{named},
		},
		"a login is needed": {
			servers: func(t *testing.T) []string { return startOnHosts(t, refusing, 2, 3) },
			said:    "create a user mqedge", has: []string{active, live, named}, lacks: []string{tcp, delivery},
		},
		"a login is needed, and clients must meet": {
			servers: func(t *testing.T) []string { return startOnHosts(t, refusing, 2, 3) }, directives: "hash $remote_addr;",
			said: "remove the # before move", has: []string{active, "#move: live"}, lacks: []string{named, delivery, live},
		},
		"a dead node": {
			servers: func(t *testing.T) []string { return append(startOnHosts(t, broker.Options{}, 2, 3), deadAddress(t)) },
			said:    "nothing listens there", has: []string{active, delivery, live, "node: node3"},
		},
		"only dead nodes": {
			servers: func(t *testing.T) []string { return []string{deadAddress(t), deadAddress(t)} },
			said:    "--live-moves has no effect", has: []string{tcp}, lacks: []string{active, named, delivery, live},
		},
		"another server among the brokers": {
			servers: func(t *testing.T) []string {
				web := httptest.NewServer(http.NotFoundHandler())
				t.Cleanup(web.Close)
				return append(startOnHosts(t, broker.Options{}, 2), web.Listener.Addr().String())
			},
			said: "not known to lead to brokers", has: []string{tcp}, lacks: []string{active},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			config, said := importAsking(t, deadAddress(t), c.servers(t), c.directives, "--live-moves")
			if !strings.Contains(said, c.said) || !containsAll(config, c.has) {
				t.Errorf("want %q and %q:\n%s\n%s", c.said, c.has, said, config)
			}
			for _, unwanted := range c.lacks {
				if strings.Contains(config, unwanted) {
					t.Errorf("the file has %q:\n%s\n%s", unwanted, said, config)
				}
			}
		})
	}
}

func TestAskingMakesAtMostOneFailingLoginForEachHost(t *testing.T) {
	t.Parallel()
	// Each number of accepted logins makes another question the first to fail: the login, the names, the delivery check or a takeover.
	for _, accepted := range []int32{0, 1, 3, 6, 9, 12} {
		t.Run(fmt.Sprint(accepted, " are accepted"), func(t *testing.T) {
			t.Parallel()
			var logins atomic.Int32
			o := broker.Options{Authenticate: func(context.Context, packets.Packet, net.Addr) byte {
				if logins.Add(1) > accepted {
					return packets.ErrNotAuthorized.Code
				}
				return 0
			}}
			config, said := importAsking(t, deadAddress(t), startOnHosts(t, o, 2, 2, 2), "", "--live-moves")
			if failed := logins.Load() - accepted; failed != 1 || strings.Contains(config, "protocol: tcp") {
				t.Errorf("%d logins have failed:\n%s\n%s", failed, said, config)
			}
		})
	}
}

func TestAnImportAsksOnlyWhatMayBeMQTTAndOnlyWithTheFlag(t *testing.T) {
	t.Parallel()
	var contacts atomic.Int32
	servers := startOnHosts(t, broker.Options{OnEvent: func(broker.Event) { contacts.Add(1) }}, 2)
	importAsking(t, "127.0.0.1:1883", servers, "")
	importAsking(t, "127.0.0.1:1883", servers, "", "--ask", "--protocol", "tcp")
	for _, listen := range []string{"127.0.0.1:5432", "127.0.0.1:8883"} { // These are a database, and TLS that is passed through.
		if _, said := importAsking(t, listen, servers, "", "--ask"); !strings.Contains(said, "no endpoint is asked") {
			t.Error(said)
		}
	}
	if n := contacts.Load(); n > 0 {
		t.Errorf("the server has seen %d events", n)
	}
}

func TestLongAnImportOfHAProxyAsksPlainAndWebSocketEndpoints(t *testing.T) {
	t.Parallel()
	cluster := broker.NewCluster()
	a, _ := startStandIn(t, cluster, broker.Options{Addr: "127.0.0.2:0"})
	_, b := startStandIn(t, cluster, broker.Options{Addr: "127.0.0.3:0"})
	_, c := startStandIn(t, cluster, broker.Options{Addr: "127.0.0.4:0"})
	_, d := startStandIn(t, cluster, broker.Options{Addr: "127.0.0.5:0"})
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	mustWrite(t, file, fmt.Appendf(nil, `listen devices
  bind 127.0.0.1:7000
  tcp-request connection reject if { src 192.0.2.0/24 }
  server a %s send-proxy-v2
  server b %s send-proxy-v2
listen mqtt_ws
  bind 127.0.0.1:8083
  server c %s send-proxy-v2
  server d %s send-proxy-v2
`, a.tcp, b.Addr(), c.WebSocketAddr(), d.WebSocketAddr()))
	config, said, code := run(t, "import", "haproxy", file, "--ask")
	if code != 0 || strings.Contains(config, "protocol: tcp") || strings.Contains(config, "\n    move: live") || strings.Count(config, "\n      delivery: {}") != 2 {
		t.Errorf("exit code %d\n%s\n%s", code, said, config)
	}
	if !containsAll(config, []string{"192.0.2.0/24", "active: {type: mqtt}", "active: {type: tcp}", "node: d"}) {
		t.Error(config)
	}
}
