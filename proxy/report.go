package proxy

import (
	"crypto/tls"
	"fmt"
	"iter"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
	"github.com/mqedge/mqedge/proxy/web"
)

// Stats are a listener's counters at one moment.
type Stats struct {
	Active       int               `json:"active"`
	ActiveGRPC   int               `json:"active_grpc"`             // of Active: for gRPC calls, such as EMQX's hooks
	HalfOpen     int               `json:"half_open"`               // of Active: not served by an endpoint yet
	Waiting      int               `json:"waiting"`                 // of Active: waiting because of MaxConnections, ConnectRate or FullHandshakes
	WaitingFull  int               `json:"waiting_full_handshakes"` // of Waiting: because of FullHandshakes
	WaitingPlace int               `json:"waiting_max_connections"` // of Waiting: because of MaxConnections
	Accepted     uint64            `json:"accepted_total"`          // by this process; with Adopted, all that it ever had
	Adopted      uint64            `json:"adopted_total"`           // taken over from the process before, during an upgrade
	Moved        uint64            `json:"moved_total"`             // taken over by the next process, during an upgrade
	AcceptErrors uint64            `json:"accept_errors_total"`
	Refused      map[string]uint64 `json:"refused"`          // by reason; never nil
	Closed       map[string]uint64 `json:"closed"`           // by reason; never nil
	BytesIn      uint64            `json:"bytes_in"`         // from clients
	BytesOut     uint64            `json:"bytes_out"`        // to clients
	MessagesIn   uint64            `json:"messages_in"`      // PUBLISH packets from clients; only with MQTT
	MessagesOut  uint64            `json:"messages_out"`     // PUBLISH packets to clients; only with MQTT
	Requests     map[string]uint64 `json:"requests"`         // HTTP requests by status: 2xx, 3xx, 4xx, 5xx, and 1xx for upgrades; never nil
	LastRefusal  string            `json:"last_refusal"`     // as text, of a client that did not simply disconnect; "" for none
	TLSVersions  map[string]int    `json:"tls_versions"`     // of Active, those that are served, by TLS version: none, 1.0 to 1.3, unknown
	MQTTVersions map[string]int    `json:"mqtt_versions"`    // the same by MQTT version: 3.1, 3.1.1, 5
	TLSCiphers   map[string]int    `json:"tls_ciphers"`      // the same by cipher suite, where TLS ends here
	Protocols    map[string]int    `json:"protocols"`        // the same by protocol
	Routes       []RouteStats      `json:"routes,omitempty"` // in the order of the file, the listener's own upstream last; nil without routes

	// Declined splits the refusals with the reason upstream_declined by the lower-case name of the code in the endpoint's CONNACK.
	Declined map[string]uint64 `json:"declined,omitempty"`
	// RefusedRequests counts, by reason, the HTTP requests that were not served and the gRPC calls that the listener refused.
	RefusedRequests map[string]uint64 `json:"refused_requests,omitempty"`
	// ClosedEarly counts the closed connections that their endpoint ended without an answer, or just after it had accepted the client.
	ClosedEarly uint64 `json:"closed_early_total,omitempty"`
}

// Stats returns the counters.
func (l *Listener) Stats() Stats {
	s := l.counters()
	if n := s.Closed[reason.UpstreamDeclined]; n > 0 {
		s.Refused[reason.UpstreamDeclined] += n
		delete(s.Closed, reason.UpstreamDeclined)
	}
	return s
}

// counters returns the counters as the metrics have them. See countDeclined for how they differ from Stats.
func (l *Listener) counters() Stats {
	s := Stats{
		Active:       l.conns.len(),
		ActiveGRPC:   int(l.callers.Load()),
		HalfOpen:     int(l.halfOpen.Load()),
		WaitingFull:  l.handshakePacer.waiting(),
		WaitingPlace: int(l.waiting.n.Load()),
		Accepted:     l.accepted.Load(),
		Adopted:      l.adopted.Load(),
		Moved:        l.moved.Load(),
		AcceptErrors: l.acceptErrors.Load(),
		Refused:      l.refused.snapshot(),
		Closed:       l.closed.snapshot(),
		BytesIn:      l.bytes.FromClient.Load(),
		BytesOut:     l.bytes.ToClient.Load(),
		MessagesIn:   l.bytes.MessagesFromClient.Load(),
		MessagesOut:  l.bytes.MessagesToClient.Load(),
		Routes:       l.taken.stats(l.settings.Load().Routes),
		Requests:     make(map[string]uint64),

		Declined: l.declined.snapshot(), RefusedRequests: l.failedRequests.snapshot(), ClosedEarly: l.closedEarly.Load(),
	}
	l.census.addTo(&s)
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

// Connection describes a live connection.
type Connection struct {
	ID         uint64         `json:"id"`
	Listener   string         `json:"listener"`
	Protocol   string         `json:"protocol"` // "" while auto finds out
	Client     netip.AddrPort `json:"client"`   // the real client, from a PROXY header where one was trusted
	Peer       netip.AddrPort `json:"peer"`     // of the TCP connection
	Since      time.Time      `json:"since"`
	Upstream   string         `json:"upstream"` // "" before there is an endpoint
	Endpoint   string         `json:"endpoint"`
	Name       string         `json:"endpoint_name,omitempty"`
	TLSVersion string         `json:"tls_version"` // of the client's own TLS connection, such as 1.2; "" without one
	TLSCipher  string         `json:"tls_cipher"`  // "" if its TLS connection ends at a load balancer
	ServerName string         `json:"server_name"`
	CommonName string         `json:"common_name"`  // of the client's verified certificate, or the field that tls.identity names
	ClientID   string         `json:"client_id"`    // MQTT
	Username   string         `json:"username"`     // MQTT
	Version    string         `json:"mqtt_version"` // MQTT
	KeepAlive  uint16         `json:"keepalive"`    // MQTT, seconds
	BytesIn    uint64         `json:"bytes_in"`
	BytesOut   uint64         `json:"bytes_out"`
	CanMove    bool           `json:"can_move"`      // to another endpoint, without reconnecting
	Obstacle   string         `json:"move_obstacle"` // why it cannot; "" if it can
}

// Filter selects connections. Empty fields match all.
type Filter struct {
	ClientID       string       // MQTT
	ClientIDPrefix string       // what the client id begins with
	Username       string       // MQTT
	Network        netip.Prefix // contains the address of Connection.Client
	Unidentified   bool         // only those that may be MQTT clients whose CONNECT was not read
	Identity       string       // as in Connection.CommonName
	Upstream       string
	Endpoint       string // its address, its name, or its host
	Protocol       string
	TLSVersion     string // such as 1.2; "none" and "unknown" also select
	TLSCipher      string // a part of its name, such as CBC
	Version        string // of MQTT
}

// Connections returns the number of live connections that match, and up to limit of them. A small limit is cheap,
// however many connections there are.
func (l *Listener) Connections(f Filter, limit int) (total int, some iter.Seq[Connection]) {
	var found []*conn
	all := f == Filter{}
	l.conns.each(func(c *conn) bool {
		if all && len(found) >= limit {
			return false
		}
		if all || c.matches(f) {
			if total++; len(found) < limit {
				found = append(found, c)
			}
		}
		return true
	})
	if all {
		total = max(total, l.conns.len())
	}
	return total, func(yield func(Connection) bool) {
		for _, c := range found {
			if !yield(c.snapshot()) {
				return
			}
		}
	}
}

func (c *conn) matches(f Filter) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	lease, connect := c.endpointLease(), c.connect.unpack()
	return (f.ClientID == "" || f.ClientID == connect.ClientID) && strings.HasPrefix(connect.ClientID, f.ClientIDPrefix) &&
		(f.Username == "" || f.Username == connect.Username) &&
		(!f.Network.IsValid() || f.Network.Contains(c.from().Addr().WithZone(""))) &&
		(!f.Unidentified || c.unidentified()) &&
		(f.Identity == "" || c.pair != nil && f.Identity == c.commonName()) &&
		(f.Upstream == "" || f.Upstream == lease.Upstream()) &&
		(f.Endpoint == "" || lease.Is(f.Endpoint)) &&
		(f.Protocol == "" || f.Protocol == string(c.protocol().name)) &&
		(f.TLSVersion == "" || f.TLSVersion == tlsVersions[c.tlsVersion]) &&
		(f.TLSCipher == "" || c.pair != nil && strings.Contains(c.usage().cipherName(), f.TLSCipher)) &&
		(f.Version == "" || f.Version == (&mqtt.Connect{Level: c.connect.level}).Version())
}

// unidentified reports whether the connection may carry MQTT although mqedge has not read a CONNECT packet. c.mu is held.
func (c *conn) unidentified() bool {
	if w, ok := c.pair.(*web.Conn); ok {
		_, upgraded := w.Lease()
		return upgraded
	}
	return c.connect.level == 0 && c.protocol().name != GRPC && c.protocol().name != HTTP
}

// endpointLease returns the lease of the endpoint that serves the connection, or its latest HTTP request. c.mu is held.
func (c *conn) endpointLease() *balancer.Lease {
	if w, ok := c.pair.(*web.Conn); ok {
		lease, _ := w.Lease()
		return &lease
	}
	return &c.lease
}

// snapshot describes the connection. It reads only fields that are constant while it is relayed.
func (c *conn) snapshot() Connection {
	c.mu.Lock()
	defer c.mu.Unlock()
	connect, lease := c.connect.unpack(), c.endpointLease()
	d := Connection{
		ID: c.id, Listener: c.listener.name, Peer: c.peer(), Client: c.from(), Since: c.since(), Upstream: lease.Upstream(), Endpoint: lease.Addr(), Name: lease.Name(),
		ClientID: connect.ClientID, Username: connect.Username,
		Version: connect.Version(), KeepAlive: connect.KeepAlive, TLSVersion: c.tlsVersion.String(),
	}
	if d.Obstacle = c.obstacle(); c.protocol().mqtt && c.pair != nil && c.liveRoute() == nil {
		d.Obstacle = served.NotEnabled
	}
	d.CanMove = d.Obstacle == ""
	if p := c.protocol().name; p != Auto {
		d.Protocol = string(p)
	}
	if c.pair != nil {
		in, out := c.pair.Bytes()
		d.BytesIn, d.BytesOut = uint64(c.received)+in, uint64(c.answered)+out
		d.CommonName, d.ServerName = c.commonName(), c.serverName()
		d.TLSCipher = c.usage().cipherName()
	}
	return d
}

// pooledRecord is a record with space for one attempt, which is the usual number. Every connection borrows one when
// it ends.
type pooledRecord struct {
	accesslog.Record
	attempt [1]accesslog.Attempt
}

// describe fills in the fields that do not depend on how the connection ended.
func (c *conn) describe(r *pooledRecord) {
	r.Time = time.Now()
	r.SessionTime = r.Time.Sub(c.since())
	r.Listener = c.listener.name
	r.RemoteAddr = c.peer()
	r.ProxyProtocolAddr = c.readExtra().client.Addr()
	if reported := c.readExtra().reported; reported != nil {
		r.ForwardedAddr = reported.client.Addr()
	}
	r.Attempts = append(r.attempt[:0], c.readExtra().failedAttempts()...)
	if addr := c.lease.Addr(); addr != "" {
		r.Attempts = append(r.Attempts, accesslog.Attempt{Addr: addr, Name: c.lease.Name(), ConnectTime: c.connectTime.duration()})
	}
	if t := c.tls(); t != nil {
		r.TLSProtocol, r.TLSCipher = t.versionName(), t.cipherName()
	}
	r.ClientCN, r.ServerName = c.commonName(), c.serverName()
	connect := c.connect.unpack()
	r.MQTTClientID, r.MQTTUsername = connect.ClientID, connect.Username
	if c.connect.assigned {
		r.MQTTClientID = "" // the log has the client id of the CONNECT
	}
	r.MQTTVersion, r.MQTTKeepalive = connect.Version(), connect.KeepAlive
	r.ConnackCode = int(c.connackCode)
}

// versionName returns the TLS version as nginx and OpenSSL write it.
func (t *tlsInfo) versionName() string {
	switch t.version {
	case tls.VersionTLS10:
		return "TLSv1"
	case tls.VersionTLS11:
		return "TLSv1.1"
	case tls.VersionTLS12:
		return "TLSv1.2"
	case tls.VersionTLS13:
		return "TLSv1.3"
	}
	return fmt.Sprintf("%#04x", t.version)
}

// cipherName returns the IANA name of the cipher suite, or "" if the handshake has failed.
func (t *tlsInfo) cipherName() string {
	if t.cipher == 0 {
		return ""
	}
	if name, ok := cipherNames()[t.cipher]; ok {
		return name
	}
	return strings.ToUpper(tls.CipherSuiteName(t.cipher))
}

// cipherNames returns the names of all cipher suites. crypto/tls makes a list of them for every lookup, which costs
// 0.7 KB a connection.
var cipherNames = sync.OnceValue(func() map[uint16]string {
	names := make(map[uint16]string)
	for _, s := range append(tls.CipherSuites(), tls.InsecureCipherSuites()...) {
		names[s.ID] = strings.ToUpper(s.Name)
	}
	return names
})
