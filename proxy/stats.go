package proxy

import (
	"strconv"
	"strings"

	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
)

// Stats are a listener's counters at one moment.
type Stats struct {
	Active       int               `json:"active"`
	ActiveGRPC   int               `json:"active_grpc"`             // part of Active: gRPC connections, such as for EMQX's hooks
	HalfOpen     int               `json:"half_open"`               // part of Active: not served by an endpoint yet
	Waiting      int               `json:"waiting"`                 // part of Active: queued for MaxConnections, ConnectRate or FullHandshakes
	WaitingFull  int               `json:"waiting_full_handshakes"` // part of Waiting: queued for a full TLS handshake
	WaitingPlace int               `json:"waiting_max_connections"` // part of Waiting: queued for a slot in MaxConnections
	Accepted     uint64            `json:"accepted_total"`          // by this process; it does not include Adopted
	Served       uint64            `json:"served_total"`            // part of Accepted: refused neither by mqedge nor by the endpoint
	Adopted      uint64            `json:"adopted_total"`           // handed over by the previous process, during an upgrade
	HandedOver   uint64            `json:"moved_total"`             // handed over to the next process, during an upgrade; not live moves
	AcceptErrors uint64            `json:"accept_errors_total"`
	Refused      map[string]uint64 `json:"refused"`          // by reason; never nil
	Closed       map[string]uint64 `json:"closed"`           // by reason; never nil
	BytesIn      uint64            `json:"bytes_in"`         // from clients
	BytesOut     uint64            `json:"bytes_out"`        // to clients
	MessagesIn   uint64            `json:"messages_in"`      // PUBLISH packets from clients; only with MQTT
	MessagesOut  uint64            `json:"messages_out"`     // PUBLISH packets to clients; only with MQTT
	Requests     map[string]uint64 `json:"requests"`         // HTTP requests by status: 2xx, 3xx, 4xx, 5xx, and 1xx for upgrades; never nil
	LastRefusal  string            `json:"last_refusal"`     // "reason: details" of the latest refusal other than client_gone, or ""
	TLSVersions  map[string]int    `json:"tls_versions"`     // served open connections by TLS version: none, 1.0 to 1.3, unknown
	MQTTVersions map[string]int    `json:"mqtt_versions"`    // the same by MQTT version: 3.1, 3.1.1, 5
	TLSCiphers   map[string]int    `json:"tls_ciphers"`      // the same by cipher suite, if mqedge terminates TLS
	Protocols    map[string]int    `json:"protocols"`        // the same by protocol
	Routes       []RouteStats      `json:"routes,omitempty"` // in configuration order, with the default upstream last; nil without routes

	// Declined breaks down the refusals by endpoints (upstream_declined), by the lower-case name of the CONNACK code.
	Declined map[string]uint64 `json:"declined,omitempty"`
	// RefusedRequests counts, by reason, the HTTP requests that were not served and the gRPC calls that the listener refused.
	RefusedRequests map[string]uint64 `json:"refused_requests,omitempty"`
	// ClosedEarly counts the connections that their endpoint closed without a response, or just after it had accepted the client.
	ClosedEarly uint64 `json:"closed_early_total,omitempty"`
}

// LastRefusalDetail returns the details of the latest refusal, if it had this reason and has details.
func (s *Stats) LastRefusalDetail(why string) (detail string, found bool) {
	return strings.CutPrefix(s.LastRefusal, withDetail(why, ""))
}

// withDetail formats a refusal for Stats.LastRefusal.
func withDetail(why, detail string) string { return why + ": " + detail }

// Stats returns the counters, with all refusals by endpoints in Refused.
func (l *Listener) Stats() Stats {
	s := l.statsForMetrics()
	if n := s.Closed[reason.UpstreamDeclined]; n > 0 {
		s.Refused[reason.UpstreamDeclined] += n
		delete(s.Closed, reason.UpstreamDeclined)
	}
	return s
}

// statsForMetrics is like Stats, but Closed has the endpoints' refusals for causes such as a wrong password. They then trigger no alert.
func (l *Listener) statsForMetrics() Stats {
	s := Stats{
		Active:       l.conns.len(),
		ActiveGRPC:   int(l.grpcConns.Load()),
		HalfOpen:     int(l.limiter.halfOpen.Load()),
		WaitingFull:  l.handshakePacer.waiting(),
		WaitingPlace: int(l.limiter.total.queueLength()),
		Accepted:     l.accepted.Load(),
		Served:       l.servedTotal.Load(),
		Adopted:      l.adopted.Load(),
		HandedOver:   l.handedOver.Load(),
		AcceptErrors: l.acceptErrors.Load(),
		Refused:      l.refused.snapshot(),
		Closed:       l.closed.snapshot(),
		BytesIn:      l.bytes.FromClient.Load(),
		BytesOut:     l.bytes.ToClient.Load(),
		MessagesIn:   l.bytes.MessagesFromClient.Load(),
		MessagesOut:  l.bytes.MessagesToClient.Load(),
		Routes:       l.clientsByRoute.stats(l.settings.Load().Routes),
		Requests:     make(map[string]uint64),

		Declined: l.declined.snapshot(), RefusedRequests: l.failedRequests.snapshot(), ClosedEarly: l.closedEarly.Load(),
	}
	s.addServedCounts(l.servedByKind.snapshot())
	for digit, n := range l.web.Requests() {
		if n > 0 {
			s.Requests[strconv.Itoa(digit)+"xx"] = n
		}
	}
	s.Waiting = l.connectPacer.waiting() + s.WaitingFull + s.WaitingPlace
	if text := l.lastRefusal.Load(); text != nil {
		s.LastRefusal = *text
	}
	return s
}

// connKind is the key by which served connections are counted, so that a scrape need not visit each of them. A client cannot choose its
// values freely, so the number of keys is bounded.
type connKind struct {
	cipher     uint16 // 0 unless mqedge terminates the client's TLS
	tlsVersion tlsVersion
	mqttLevel  byte // 0 without MQTT
	protocol   Protocol
	upstream   string // "" if each HTTP request or gRPC call is routed separately
}

func connKindOf(c *client, upstream string) connKind {
	return connKind{c.cipher(), c.tlsVersion, min(c.connect.level, mqtt.Level5), c.protocol().name, upstream}
}

// addServedCounts fills in the maps of versions, ciphers and protocols, and the routes' connections. Unused versions are listed with 0.
func (s *Stats) addServedCounts(servedByKind map[connKind]uint64) {
	s.TLSVersions, s.TLSCiphers, s.Protocols = map[string]int{}, map[string]int{}, map[string]int{}
	s.MQTTVersions = map[string]int{"3.1": 0, "3.1.1": 0, "5": 0}
	for _, name := range tlsVersions {
		s.TLSVersions[name] = 0
	}
	for kind, count := range servedByKind {
		n := int(count)
		s.TLSVersions[tlsVersions[kind.tlsVersion]] += n
		s.Protocols[string(kind.protocol)] += n
		for i := range s.Routes {
			if r := &s.Routes[i]; kind.upstream != "" && r.Upstream == kind.upstream {
				r.Connections += n
			}
		}
		if kind.cipher != 0 {
			s.TLSCiphers[cipherName(kind.cipher)] += n
		}
		if kind.mqttLevel != 0 {
			s.MQTTVersions[(&mqtt.Connect{Level: kind.mqttLevel}).Version()] += n
		}
	}
}
