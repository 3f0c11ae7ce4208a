package e2e

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/internal/test/must"
)

// conditional are metrics that need an event or a limit that this test does not have.
var conditional = []string{
	"mqedge_upstream_retries_total", "mqedge_exhook_fallbacks_total", "mqedge_exhook_early_ack_dropped_total",
	"mqedge_live_move_fallbacks_total", "mqedge_gossip_refused_total", "mqedge_gossip_suspected", "mqedge_memory_limit_bytes", "mqedge_memory_used_bytes",
}

// Tests compare dashboards and alerts with the page, so the page must match the program.
func TestMetricsHaveTheDocumentedLabels(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/reference/metrics.md")
	must.Succeed(t, err)
	pki, node, c := newAuthority(t), startBroker(t), newCluster(t)
	hook := startProvider(t, "127.0.0.1:0", "client.authenticate", "client.connected")
	e := c.prepare(fmt.Sprintf(`
listeners:
  mqtts:
    bind: 127.0.0.1:0
    routes: [{client_id: nobody, upstream: emqx}, {share: 0%%, upstream: next}]
    upstream: emqx
    connect_rate: {per_second: 1000, queue: 10, wait: 1s}
    tls: {certificates: [%s], full_handshakes: {per_second: 1000, queue: 10, wait: 1s}}
  hooks: {bind: 127.0.0.1:0, protocol: grpc, upstream: hooks}
  web: {bind: 127.0.0.1:0, protocol: http, redirect: https}
  automatic:
    bind: 127.0.0.1:0
    upstream: emqx
    tls: {acme: {names: [mqtt.example.com], accept_terms: true, directory: "https://%s/", state_dir: acme}}
upstreams:
  emqx: {move: live, send_proxy: v2, source_addresses: [127.0.0.1], gossip: emqx, endpoints: %s, health: {active: %s, delivery: {on_split: report}}}
  next: {endpoints: %s}
  hooks: {balance: hash, endpoints: %s, exhook: {early_ack: [client.connected]}}
`, pki.server().yaml(), deadAddress(t), endpoints(node.Addr()), mqttCheck, endpoints(node.Addr()), endpoints(hook.addr)) +
		strings.Replace(c.section(`{service: emqx, address: ":1"}`), "gossip: {", "gossip: {docker: {socket: /nowhere}, ", 1))
	e.launch()
	e.awaitReady()
	mustConnect(t, e.addr("mqtts"), pki.trusting(), "stays")
	must.Succeed(t, mustConnect(t, e.addr("mqtts"), pki.trusting(), "leaves").leave())
	bad := dial(t, e.addr("mqtts"))
	bad.Write([]byte("not TLS"))
	awaitClosed(t, bad)
	emqx := startEMQX(t, e.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials())
	_, err = emqx.load()
	must.Succeed(t, err)
	_, err = emqx.authenticate("stays")
	must.Succeed(t, err)
	_, err = emqx.call("OnClientConnected", field(1, field(1, emqx.node), field(2, "stays"))+field(2, field(1, emqx.node)))
	must.Succeed(t, err)
	e.awaitActive("mqtts", 1)
	for _, host := range []string{"Host: localhost\r\n", ""} { // The first request is redirected, and the second is refused.
		request := dial(t, e.addr("web"))
		request.Write([]byte("GET / HTTP/1.0\r\n" + host + "\r\n"))
		awaitClosed(t, request)
	}

	rows := regexp.MustCompile("(?m)^\\| `(mqedge_\\w+)` \\| (\\w+) \\| ([^|]*)\\|").FindAllStringSubmatch(string(page), -1)
	if len(rows) < 40 {
		t.Errorf("the page has %d metrics", len(rows))
	}
	var labels map[string][]string // of each metric, in order
	eventually(t, func() string {
		labels = e.labels()
		for _, row := range rows {
			if _, there := labels[row[1]]; !there && !slices.Contains(conditional, row[1]) {
				return row[1] + " has no series"
			}
		}
		return ""
	})
	for _, row := range rows {
		want := strings.FieldsFunc(row[3], func(r rune) bool { return r == ',' || r == ' ' })
		slices.Sort(want)
		if got, there := labels[row[1]]; there && !slices.Equal(got, want) {
			t.Errorf("%s has labels %q, but the page has %q", row[1], got, want)
		}
		if _, buckets := labels[row[1]+"_bucket"]; buckets != (row[2] == "histogram") {
			t.Errorf("%s is not a %s", row[1], row[2])
		}
	}
}
