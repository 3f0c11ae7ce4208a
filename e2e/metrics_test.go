package e2e

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// stableMetrics are metrics with their labels that dashboards and alerts of users rely on.
const stableMetrics = `
mqedge_connections_accepted_total      listener
mqedge_connections_active              listener
mqedge_connections_refused_total       listener reason
mqedge_connections_closed_total        listener reason
mqedge_bytes_total                     direction listener
mqedge_tls_handshakes_total            listener result
mqedge_tls_handshake_seconds           listener result
mqedge_upstream_connections_active     endpoint upstream
mqedge_upstream_connects_total         endpoint upstream
mqedge_upstream_connect_failures_total endpoint upstream
mqedge_upstream_retries_total          endpoint upstream
mqedge_upstream_endpoint_up            endpoint upstream
mqedge_mqtt_connacks_total             code listener
mqedge_mqtt_messages_total             direction listener
mqedge_reloads_total                   result
mqedge_certificate_expiry_seconds      certificate
mqedge_certificate_urgency             certificate
mqedge_certificate_reload_failed       kind name
mqedge_access_log_lines_total          result
`

func TestMetricsAreCompleteAndContainNoClientData(t *testing.T) {
	t.Parallel()
	pki, node := newAuthority(t), startBroker(t)
	pair, dead := pki.server(), deadAddress(t)
	e := start(t, fmt.Sprintf(`
listeners:
  mqtts: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [%s]}}
upstreams:
  emqx: {balance: round_robin, send_proxy: v2, endpoints: %s}
`, pair.yaml(), endpoints(node.Addr(), dead)))
	stays := mustConnect(t, e.addr("mqtts"), pki.trusting(), "a-client-id")
	must.Succeed(t, mustConnect(t, e.addr("mqtts"), pki.trusting(), "another-client-id").Close())
	bad := dial(t, e.addr("mqtts"))
	bad.Write([]byte("not TLS"))
	awaitClosed(t, bad)
	e.awaitActive("mqtts", 1)
	if !e.hup() {
		t.Fatal("the reload failed")
	}
	must.Succeed(t, stays.ping())

	clientData := regexp.MustCompile(fmt.Sprintf(`client-id|\b%d\b`, portOf(t, stays.LocalAddr().String())))
	for series := range e.metrics() {
		if clientData.MatchString(series) {
			t.Errorf("a label has client data: %s", series)
		}
	}
	labels := e.labels()
	for line := range strings.Lines(strings.TrimSpace(stableMetrics)) {
		words := strings.Fields(line)
		got, found := labels[words[0]]
		if want := words[1:]; !found || !slices.Equal(got, want) {
			t.Errorf("%s has labels %q (found: %v), want %q", words[0], got, found, want)
		}
	}
	m := e.metrics()
	for series, want := range map[string]float64{
		`mqedge_connections_accepted_total{listener="mqtts"}`:                                       3,
		`mqedge_connections_active{listener="mqtts"}`:                                               1,
		`mqedge_connections_refused_total{listener="mqtts",reason="tls_failed"}`:                    1,
		`mqedge_connections_closed_total{listener="mqtts",reason="client_closed"}`:                  1,
		`mqedge_tls_handshakes_total{listener="mqtts",result="full"}`:                               2,
		`mqedge_tls_handshakes_total{listener="mqtts",result="resumed"}`:                            0,
		`mqedge_tls_handshakes_total{listener="mqtts",result="failed"}`:                             1,
		`mqedge_tls_handshake_seconds_count{listener="mqtts",result="full"}`:                        2,
		`mqedge_mqtt_connacks_total{code="0",listener="mqtts"}`:                                     2,
		`mqedge_reloads_total{result="ok"}`:                                                         1,
		`mqedge_reloads_total{result="failed"}`:                                                     0,
		fmt.Sprintf(`mqedge_upstream_connections_active{endpoint=%q,upstream="emqx"}`, node.Addr()): 1,
		fmt.Sprintf(`mqedge_upstream_endpoint_up{endpoint=%q,upstream="emqx"}`, node.Addr()):        1,
	} {
		if got, found := m[series]; !found || got != want {
			t.Errorf("%s is %v (found: %v), want %v", series, got, found, want)
		}
	}
	if got := m[fmt.Sprintf("mqedge_certificate_expiry_seconds{certificate=%q}", pair.cert)]; got < 3600 || got > 86400 {
		t.Errorf("the certificate expires in %v s", got)
	}
}

func TestAReloadDeletesTheMetricsOfRemovedListenersAndUpstreams(t *testing.T) {
	t.Parallel()
	pki := newAuthority(t)
	first, second := pki.server(), pki.issue("second", issued("edge.example"))
	a, b := startFake(t, acknowledge), startFake(t, acknowledge)
	config := `
listeners:
  %s: {bind: %s:0, upstream: %s, tls: {certificates: [%s]}}
upstreams:
  %s: {endpoints: %s}
`
	e := start(t, fmt.Sprintf(config, "before", "127.0.0.1", "old", first.yaml(), "old", endpoints(a.address())))
	mustConnect(t, e.addr("before"), pki.trusting(), "stays")
	e.reload(fmt.Sprintf(config, "after", "127.0.0.2", "new", second.yaml(), "new", endpoints(b.address())))
	mustConnect(t, e.addr("after"), pki.trusting(), "comes")
	m := e.metrics()
	for _, series := range slices.Sorted(maps.Keys(m)) {
		for _, gone := range []string{`"before"`, `"old"`, a.address(), first.cert} {
			if strings.Contains(series, gone) {
				t.Errorf("%s still exists", series)
			}
		}
	}
	if m[`mqedge_tls_handshakes_total{listener="after",result="full"}`] != 1 {
		t.Error("the new listener has no metrics")
	}
}

func TestMetricsShowDrainedEndpointsAndAnEdgeThatIsNotReady(t *testing.T) {
	t.Parallel()
	node := startFake(t, acknowledge).address()
	e := start(t, fmt.Sprintf(`
drain: {delay: 1h}
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx}
upstreams:
  emqx: {endpoints: %s}
`, endpoints(node)))
	e.awaitMetric("mqedge_ready", 1)
	e.awaitMetric(`mqedge_upstream_endpoints{state="up",upstream="emqx"}`, 1)

	e.call("POST", "/api/v1/upstreams/emqx/endpoints/"+node+"/drain")
	e.awaitMetric(`mqedge_upstream_endpoints{state="draining",upstream="emqx"}`, 1)
	e.awaitMetric(`mqedge_upstream_endpoints{state="up",upstream="emqx"}`, 0)

	e.signal(syscall.SIGTERM)
	e.awaitMetric("mqedge_ready", 0)
	e.call("GET", "/livez") // a liveness probe must not end the drain
	e.signal(syscall.SIGTERM)
	e.exit()
}
