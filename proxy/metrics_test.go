package proxy

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// Dashboards and alerts depend on the names and labels of the metrics, so this test lists all of them in want. Add each new metric of a
// listener there. The test also checks that no label contains a client id or a client's address, which would create a series for each
// device.
func TestTheMetricsAreTheReleasedOnes(t *testing.T) {
	t.Parallel()
	const id = "must-not-be-a-label"
	e := newEndpoint(t, nil)
	s := settings(MQTT)
	s.TLS = serverTLS(t)
	r := newRig(t, s, e.addr)
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(r.metrics)

	// Some series appear only after their first event. So the endpoint accepts one client and refuses a second client, and a third client
	// fails its TLS handshake.
	for _, code := range []byte{0, 0x87} {
		client := tlsClient(t, r.dial(t), clientTLS(t))
		send(t, client, connects(id)["5"])
		server := e.next(t)
		send(t, server, []byte{0x20, 3, 0, code, 0})
		receive(t, client, 5)
		client.Close()
		server.Close()
	}
	refused := r.dial(t)
	send(t, refused, []byte("not TLS"))
	receiveEnd(t, refused)
	r.lines(t, 3)

	families, err := registry.Gather()
	must.Succeed(t, err)
	got := make(map[string]string)
	for _, f := range families {
		for _, m := range f.GetMetric() {
			var labels []string
			for _, l := range m.GetLabel() {
				labels = append(labels, l.GetName())
				if strings.Contains(l.GetValue(), id) || strings.Contains(l.GetValue(), "127.0.0.1") {
					t.Errorf("%s has the label %s=%q", f.GetName(), l.GetName(), l.GetValue())
				}
			}
			slices.Sort(labels)
			got[f.GetName()] = strings.Join(labels, " ")
		}
	}
	want := map[string]string{
		"mqedge_connections_accepted_total": "listener",
		"mqedge_connections_active":         "listener",
		"mqedge_connections_half_open":      "listener",
		"mqedge_connections_waiting":        "listener queue",
		"mqedge_connections_refused_total":  "listener reason",
		"mqedge_connections_closed_total":   "listener reason",
		"mqedge_bytes_total":                "direction listener",
		"mqedge_tls_handshakes_total":       "listener result",
		"mqedge_tls_handshake_seconds":      "listener result",
		"mqedge_mqtt_connacks_total":        "code listener",
		"mqedge_mqtt_messages_total":        "direction listener",
		"mqedge_accept_errors_total":        "listener",

		"mqedge_connack_seconds":      "listener",
		"mqedge_connack_part_seconds": "listener part",

		"mqedge_connections_by_tls_version":  "listener version",
		"mqedge_connections_by_tls_cipher":   "cipher listener",
		"mqedge_connections_by_protocol":     "listener protocol",
		"mqedge_connections_by_mqtt_version": "listener version",
	}
	if !maps.Equal(got, want) {
		t.Errorf("metrics %v, want %v", got, want)
	}
	problems, err := testutil.GatherAndLint(registry)
	if err != nil || len(problems) > 0 {
		t.Errorf("lint: %v, %v", problems, err)
	}

	size := len(connects(id)["5"])
	values := `
# HELP mqedge_bytes_total Bytes of application data, by direction: in (from clients) or out (to clients).
# TYPE mqedge_bytes_total counter
mqedge_bytes_total{direction="in",listener="test"} ` + strconv.Itoa(2*size) + `
mqedge_bytes_total{direction="out",listener="test"} 10
# HELP mqedge_connections_accepted_total Connections accepted from clients.
# TYPE mqedge_connections_accepted_total counter
mqedge_connections_accepted_total{listener="test"} 3
# HELP mqedge_connections_active Open client connections, including those that are being set up.
# TYPE mqedge_connections_active gauge
mqedge_connections_active{listener="test"} 0
# HELP mqedge_connections_refused_total Connections that ended before an endpoint served them, by reason, such as a failed TLS handshake or a limit.
# TYPE mqedge_connections_refused_total counter
mqedge_connections_refused_total{listener="test",reason="tls_failed"} 1
# HELP mqedge_mqtt_connacks_total CONNACK packets that clients got from an endpoint or from mqedge itself, by decimal reason code. Code 0 means that the client was accepted.
# TYPE mqedge_mqtt_connacks_total counter
mqedge_mqtt_connacks_total{code="0",listener="test"} 1
mqedge_mqtt_connacks_total{code="135",listener="test"} 1
# HELP mqedge_tls_handshakes_total TLS handshakes with clients: full, resumed or failed.
# TYPE mqedge_tls_handshakes_total counter
mqedge_tls_handshakes_total{listener="test",result="failed"} 1
mqedge_tls_handshakes_total{listener="test",result="full"} 2
mqedge_tls_handshakes_total{listener="test",result="resumed"} 0
`
	if err := testutil.GatherAndCompare(registry, strings.NewReader(values),
		"mqedge_bytes_total", "mqedge_connections_accepted_total", "mqedge_connections_active",
		"mqedge_connections_refused_total", "mqedge_mqtt_connacks_total", "mqedge_tls_handshakes_total"); err != nil {
		t.Error(err)
	}

	r.metrics.Forget("test")
	if n, err := testutil.GatherAndCount(registry, "mqedge_tls_handshake_seconds"); n != 0 || err != nil {
		t.Errorf("%d series of a listener that is gone, %v", n, err)
	}
}

// The time until CONNACK is divided into the parts client, emqx and edge. The parts must add up to the total, and a delay must appear in
// the part of whoever has caused it.
func TestTheTimeToConnackShowsWhoNeededIt(t *testing.T) {
	t.Parallel()
	const slow = brief // Without event loops, mqedge may begin to wait later than the test does, so only half of this delay has to show.
	delay := func(t *testing.T, r *rig) {
		// The only event loop runs one setup at a time. So once it has turned to another client, the first setup has begun to wait.
		awaited := r.reclaimer.countAwaited()
		r.dial(t)
		testwait.Until(t, "another client is awaited", func() bool { return r.reclaimer.countAwaited() > awaited })
		<-time.After(slow)
	}
	for _, who := range []string{"client", "emqx"} {
		t.Run(who, func(t *testing.T) {
			t.Parallel()
			e := newEndpoint(t, nil)
			r := newRig(t, settings(MQTT), e.addr)
			client := r.dial(t)
			testwait.Until(t, "the client is awaited", func() bool { return r.reclaimer.countAwaited() == 1 })
			if who == "client" {
				delay(t, r)
			}
			send(t, client, connects("dev-7")["5"])
			server := e.next(t)
			receive(t, server, len(connects("dev-7")["5"]))
			if who == "emqx" {
				delay(t, r)
			}
			send(t, server, connack)
			receive(t, client, len(connack))
			registry := prometheus.NewRegistry()
			registry.MustRegister(r.metrics)
			families, err := registry.Gather()
			must.Succeed(t, err)
			sums := make(map[string]float64)
			for _, f := range families {
				for _, m := range f.GetMetric() {
					switch f.GetName() {
					case "mqedge_connack_seconds":
						sums["total"] = m.GetHistogram().GetSampleSum()
					case "mqedge_connack_part_seconds":
						sums[m.GetLabel()[1].GetValue()] = m.GetHistogram().GetSampleSum()
					}
				}
			}
			if rest := sums["total"] - sums["client"] - sums["emqx"] - sums["edge"]; len(sums) != 4 || sums[who] < slow.Seconds()/2 || rest > 1e-6 || rest < -1e-6 {
				t.Errorf("a slow %s: %v", who, sums)
			}
		})
	}
}
