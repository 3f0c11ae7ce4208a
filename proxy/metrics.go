package proxy

import (
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/mqedge/mqedge/proxy/relay"
)

// Results of a TLS handshake with a client.
const (
	handshakeFull = iota
	handshakeResumed
	handshakeFailed
	numHandshakeResults
)

// setupBuckets are the histogram buckets for the durations of handshakes and logins, in seconds.
var setupBuckets = []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10}

var handshakeNames = [numHandshakeResults]string{"full", "resumed", "failed"}

// Metrics exports the counters of the listeners to Prometheus.
type Metrics struct {
	listeners          func() []*Listener
	handshakeSeconds   *prometheus.HistogramVec
	connackSeconds     *prometheus.HistogramVec
	connackPartSeconds *prometheus.HistogramVec

	accepted, active, halfOpen, waiting, refused, closed, bytes, acceptErrors, handshakes, connacks, messages, routed, requests *prometheus.Desc

	tlsVersions, tlsCiphers, mqttVersions, protocols, refusedRequests, disconnects *prometheus.Desc
}

// NewMetrics returns a collector. It calls listeners at each scrape.
func NewMetrics(listeners func() []*Listener) *Metrics {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, append([]string{"listener"}, labels...), nil)
	}
	connackBuckets := append(slices.Clone(setupBuckets), 30)
	return &Metrics{
		listeners: listeners,
		connackSeconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "mqedge_connack_seconds", Help: "Time from accepting a client until an endpoint's CONNACK arrives.", Buckets: connackBuckets,
		}, []string{"listener"}),
		connackPartSeconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "mqedge_connack_part_seconds", Help: "Time from accepting a client until its CONNACK, split into three parts: client (waiting for the client), emqx (waiting for EMQX) and edge (spent in mqedge itself).", Buckets: connackBuckets,
		}, []string{"listener", "part"}),
		handshakeSeconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "mqedge_tls_handshake_seconds", Help: "Duration of TLS handshakes with clients. It includes the wait for the client's first byte, but not the time in a rate limit's queue.",
			Buckets: setupBuckets,
		}, []string{"listener", "result"}),
		accepted:     desc("mqedge_connections_accepted_total", "Connections accepted from clients."),
		active:       desc("mqedge_connections_active", "Open client connections, including those that are being set up."),
		halfOpen:     desc("mqedge_connections_half_open", "Clients that are still connecting: their connections are open, but no endpoint serves them yet."),
		waiting:      desc("mqedge_connections_waiting", "Clients that are waiting because of a limit. The queue label names the limit: max_connections, connect_rate or full_handshakes.", "queue"),
		refused:      desc("mqedge_connections_refused_total", "Connections that ended before an endpoint served them, by reason, such as a failed TLS handshake or a limit.", "reason"),
		closed:       desc("mqedge_connections_closed_total", "Connections that ended after they had been served, by the reason why they ended.", "reason"),
		bytes:        desc("mqedge_bytes_total", "Bytes of application data, by direction: in (from clients) or out (to clients).", "direction"),
		acceptErrors: desc("mqedge_accept_errors_total", "Times that accepting a connection failed, for example because no file descriptor was available."),
		handshakes:   desc("mqedge_tls_handshakes_total", "TLS handshakes with clients: full, resumed or failed.", "result"),
		connacks:     desc("mqedge_mqtt_connacks_total", "CONNACK packets that clients got from an endpoint or from mqedge itself, by decimal reason code. Code 0 means that the client was accepted.", "code"),
		disconnects:  desc("mqedge_mqtt_disconnects_total", "Connections that the client or the broker ended with DISCONNECT, by decimal reason code.", "sender", "code"),
		routed:       desc("mqedge_connections_routed_total", "Connections, by the route that they matched and the upstream of that route.", "route", "upstream"),
		requests:     desc("mqedge_http_requests_total", "HTTP requests, by the first digit of the response's status code.", "status"),
		tlsVersions:  desc("mqedge_connections_by_tls_version", "Open connections that are being served, by TLS version: 1.0 to 1.3, or none. If a load balancer in front terminates TLS and does not report the version, the label has the value unknown.", "version"),
		mqttVersions: desc("mqedge_connections_by_mqtt_version", "Open connections that an endpoint serves, by the client's MQTT version.", "version"),
		tlsCiphers:   desc("mqedge_connections_by_tls_cipher", "Open connections that are being served, by TLS cipher suite. A connection is counted only if mqedge terminates its TLS.", "cipher"),
		protocols:    desc("mqedge_connections_by_protocol", "Open connections that are being served, by the client's protocol.", "protocol"),
		messages:     desc("mqedge_mqtt_messages_total", "MQTT PUBLISH packets, by direction: in (from clients) or out (to clients).", "direction"),

		refusedRequests: desc("mqedge_requests_refused_total", "HTTP requests that were not served, and gRPC calls that the listener refused.", "reason"),
	}
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(out chan<- *prometheus.Desc) {
	for _, h := range []*prometheus.HistogramVec{m.handshakeSeconds, m.connackSeconds, m.connackPartSeconds} {
		h.Describe(out)
	}
	for _, d := range []*prometheus.Desc{
		m.accepted, m.active, m.halfOpen, m.waiting, m.refused, m.closed, m.bytes, m.acceptErrors, m.handshakes, m.connacks, m.messages, m.routed, m.requests,
		m.tlsVersions, m.tlsCiphers, m.mqttVersions, m.protocols, m.refusedRequests, m.disconnects,
	} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(out chan<- prometheus.Metric) {
	for _, h := range []*prometheus.HistogramVec{m.handshakeSeconds, m.connackSeconds, m.connackPartSeconds} {
		h.Collect(out)
	}
	for _, l := range m.listeners() {
		counter := func(d *prometheus.Desc, v uint64, labels ...string) {
			out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(v), append([]string{l.name}, labels...)...)
		}
		gauge := func(d *prometheus.Desc, v int, labels ...string) {
			out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(v), append([]string{l.name}, labels...)...)
		}
		s := l.statsForMetrics()
		gauge(m.active, s.Active)
		gauge(m.halfOpen, s.HalfOpen)
		waitingForSlot, waitingForFullHandshake := s.WaitingPlace, s.WaitingFull
		gauge(m.waiting, waitingForSlot, "max_connections")
		gauge(m.waiting, s.Waiting-waitingForFullHandshake-waitingForSlot, "connect_rate")
		gauge(m.waiting, waitingForFullHandshake, "full_handshakes")
		counter(m.accepted, s.Accepted)
		counter(m.acceptErrors, s.AcceptErrors)
		counter(m.bytes, s.BytesIn, "in")
		counter(m.bytes, s.BytesOut, "out")
		for key, n := range l.clientsByRoute.byKind(l.settings.Load().Routes) {
			counter(m.routed, n, key.kind, key.upstream) // kind is what the route matches on, such as "client_id".
		}
		byLabel(counter, m.refused, s.Refused)
		byLabel(counter, m.closed, s.Closed)
		if l.settings.Load().TLS != nil {
			for i, name := range handshakeNames {
				counter(m.handshakes, l.handshakes[i].Load(), name)
			}
		}
		if p := l.settings.Load().Protocol; p.properties().mqtt() || p == Auto {
			counter(m.messages, s.MessagesIn, "in")
			counter(m.messages, s.MessagesOut, "out")
			byLabel(gauge, m.mqttVersions, s.MQTTVersions)
		}
		byLabel(gauge, m.tlsVersions, s.TLSVersions)
		byLabel(gauge, m.tlsCiphers, s.TLSCiphers)
		byLabel(gauge, m.protocols, s.Protocols)
		byLabel(counter, m.refusedRequests, s.RefusedRequests)
		byLabel(counter, m.requests, s.Requests)
		for d, n := range l.disconnects.snapshot() {
			counter(m.disconnects, n, d.Sender.String(), strconv.Itoa(int(d.Code)))
		}
		for code := range l.connacks {
			if n := l.connacks[code].Load(); n > 0 {
				counter(m.connacks, n, strconv.Itoa(code))
			}
		}
	}
}

func byLabel[N any](emit func(*prometheus.Desc, N, ...string), d *prometheus.Desc, values map[string]N) {
	for label, n := range values {
		emit(d, n, label)
	}
}

// Forget deletes the series of a listener that no longer exists.
func (m *Metrics) Forget(listener string) {
	for _, h := range []*prometheus.HistogramVec{m.handshakeSeconds, m.connackSeconds, m.connackPartSeconds} {
		h.DeletePartialMatch(prometheus.Labels{"listener": listener})
	}
}

// observeConnack records the time from accept to CONNACK, and how much of it was spent on the client, on EMQX and in mqedge.
func (l *Listener) observeConnack(total time.Duration, waits relay.Waits) {
	m, name := l.metrics, l.name
	forClient, forEMQX := waits.Peer, waits.Dialled
	m.connackSeconds.WithLabelValues(name).Observe(total.Seconds())
	m.connackPartSeconds.WithLabelValues(name, "client").Observe(forClient.Seconds())
	m.connackPartSeconds.WithLabelValues(name, "emqx").Observe(forEMQX.Seconds())
	m.connackPartSeconds.WithLabelValues(name, "edge").Observe(max(total-forClient-forEMQX, 0).Seconds())
}

func (l *Listener) countHandshake(result int, took time.Duration) {
	l.handshakes[result].Add(1)
	l.metrics.handshakeSeconds.WithLabelValues(l.name, handshakeNames[result]).Observe(took.Seconds())
}
