package proxy

import (
	"crypto/tls"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/admit"
	"github.com/mqedge/mqedge/proxy/device"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
	"github.com/mqedge/mqedge/proxy/livemove/translate"
	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/reconnect"
	"github.com/mqedge/mqedge/proxy/refused"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/served"
	"github.com/mqedge/mqedge/proxy/web"
)

// brokerMultiplier is the number of keepalive intervals after which a broker closes a silent client (MQTT-3.1.2-22).
const brokerMultiplier = 1.5

// Upstream picks endpoints.
type Upstream = balancer.Picker

// Calls is the handler of a gRPC upstream. It takes whole connections, and balances the calls on them.
type Calls interface {
	// Add takes ownership of client, unless it returns an error. It asks the gate whether to admit each call, adds the transferred bytes to
	// the counters, and calls done once when the connection is closed. It must not block.
	Add(client net.Conn, gate grpcrelay.Gate, counters *relay.Counters, done func(relay.Result)) (relay.Pair, error)
	// Adopt is like Add, for a connection of another process. It takes ownership of the descriptor, also if it returns an error.
	Adopt(s relay.SavedStream, fd int, gate grpcrelay.Gate, counters *relay.Counters, done func(relay.Result)) (relay.Pair, error)
}

// Route names an upstream, and says how clients reach it. With protocol Auto, only one of Calls, Requests and Upstream is set.
type Route struct {
	Name           string             // the upstream's name
	Calls          Calls              // for GRPC, which uses no other field
	Requests       *web.Upstream      // for HTTP, which uses no other field; may be nil with RedirectHTTPS
	Upstream       Upstream           // for MQTT, MQTTOverWebSocket and TCP
	Dialer         dial.Dialer        // how the endpoints of Upstream are reached
	PassesMQTT     bool               // for TCP: the clients are known to speak MQTT
	WebSocketPort  int                // with Auto: the endpoints' port for MQTTOverWebSocket; 0 = the port in their address
	ConnackTimeout time.Duration      // for the response to CONNECT; it also limits how long further endpoints are tried
	MaxConnackWait time.Duration      // how far a new client's wait may be extended, for example if all endpoints are slow
	Tries          int                // the maximum number of endpoints to try for one connection; 0 = all
	HashKey        string             // what the pool hashes on: client_id, username, source_ip, source_net or sni; "" = no hashing
	MoveLive       bool               // turns live moves on: MQTT clients can change their endpoint while they stay connected
	LiveMove       translate.Settings // options for those moves: how to rewrite the packets of clients that could not move otherwise
}

func (r *Route) servesHTTP() bool      { return r != nil && r.Requests != nil }
func (r *Route) servesMQTTOrTCP() bool { return r != nil && r.Upstream != nil }

// newLogin returns the parameters for connecting a client to an endpoint. The caller adds the timeouts, CONNECT and any WebSocket request.
func (r *Route) newLogin(c *client) reach.Login {
	return reach.Login{
		Upstream: r.Upstream, Search: balancer.Search{Key: c.hashKey(r.HashKey), Tries: r.Tries}, Dialer: &r.Dialer,
		Origin: r.originOf(c), From: access.AddrForEndpoint(c.realAddr(), c.remote()), WebSocketPort: r.WebSocketPort, ClientKey: c.idHash(),
	}
}

func (r *Route) originOf(c *client) dial.Origin {
	switch {
	case !c.remote():
		return dial.Local
	case c.protocol().mqtt() || r.PassesMQTT:
		return dial.RemoteMQTT
	}
	return dial.RemoteOpaque
}

// The types of package access, for this package's [Route].
type (
	// Policy has the access rules of a listener.
	Policy = access.Policy[Route]
	// Routes are the routes of a listener.
	Routes = access.Routes[Route]
	// Choice is what happens to the clients that match one rule of Routes.
	Choice = access.Choice[Route]
)

// Settings are the settings of a listener that a reload may change. An open connection keeps its old settings, except that each CONNECT,
// HTTP request and gRPC call is checked against the latest Policy.
type Settings struct {
	Protocol Protocol
	Policy   // Its Route field is the default upstream.

	TCP              relay.TCP      // for connections from clients; applied by [Socket.Assign]
	CallerTCP        relay.TCP      // for connections from gRPC clients, such as EMQX; replaces TCP
	TLS              *tls.Config    // nil = plain TCP from clients
	Certificates     *certs.Store   // the source of the TLS configuration; its CRLs and other rules also apply to open connections; may be nil
	ClientsVerified  bool           // TLS verifies every client certificate, even if tls.ConnectionState.VerifiedChains stays empty
	Identity         certs.Identity // the field of a client certificate that is used instead of its common name (tls.identity)
	MaxRecordSize    int            // The maximum payload of TLS records to clients; 0 means the default of the relay.
	StdRecords       bool           // Use the standard library, not the relay's own code, to encrypt and decrypt TLS records.
	HandshakeTimeout time.Duration  // for the TLS handshake, and again for the head of a request or the HTTP/2 preface

	ProxyTimeout time.Duration // for the PROXY header of a peer in Policy.Trust

	// RedirectHTTPS makes an HTTP listener redirect all requests to https.
	RedirectHTTPS bool
	// RedirectPort is the port in redirects by RedirectHTTPS and by routes. 0 means the default port of https.
	RedirectPort int
	// HealthPath is the URL path for load balancers' health checks, or "" for none. It applies to MQTTOverWebSocket and HTTP.
	HealthPath string
	Ready      func() bool // returns the result of those health checks; it must not block
	// Challenge returns the response to a CA's ACME HTTP-01 challenge (RFC 8555 section 8.3). It must not block, and may be nil.
	Challenge func(token string) (answer string, ok bool)

	ConnectTimeout time.Duration // MQTT: until the CONNECT packet is complete
	MaxConnectSize int           // MQTT: maximum size of CONNECT and CONNACK in bytes
	OneEndpoint    bool          // MQTT: try no other endpoint after one that may have received CONNECT
	IdleTimeout    time.Duration // time without bytes; for MQTT with a keep alive, see keepAliveTimeout

	KeepAliveMultiplier float64 // MQTT: for how many keepalive intervals a client may be silent; 0 = the broker decides
	TemporaryConnack    bool    // MQTT: send a CONNACK for a temporary refusal too, instead of just closing
	SendDisconnect      bool    // MQTT 5: send DISCONNECT in every graceful close, not only in an operator's kick; also on open connections

	MaxConnections      int           // 0 = no limit
	MaxWaiting          int           // how many connections beyond MaxConnections wait for others to end; 0 = none
	MaxWait             time.Duration // how long each of them waits
	MaxConnectionsPerIP int           // 0 = no limit
	MaxHalfOpen         int           // how many connections may be in their handshake or login; 0 = no limit
	// SlowClients limits the new connections that wait for bytes from their clients. Slow ones are closed above this limit, and while
	// memory or open files are short. 0 turns both off. They are still closed to make room in the limits above.
	SlowClients int

	ConnectRate    admit.Limit // for new connections
	FullHandshakes admit.Limit // for full TLS handshakes

	// Arrived lets drains see whether clients reconnect. It is called for accepted MQTT and TCP clients, for most refusals, and for each
	// connection that is adopted from the previous process. It runs in the event loop and must not block. It may be nil.
	Arrived func(served.Arrival)
	// Reconnects records the MQTT connections that end. All listeners of a process share it. It may be nil.
	Reconnects *reconnect.Tracker
	// Devices records how each MQTT client's connections have ended. It is shared too, and may be nil.
	Devices *device.History
}

// routeTo returns how MQTT and TCP connections reach an upstream, or nil if no route leads there.
func (s *Settings) routeTo(upstream string) *Route {
	if s.Routes == nil {
		if s.Route.Name == upstream {
			return &s.Route
		}
		return nil
	}
	for i := range s.Routes.Choices {
		if c := &s.Routes.Choices[i]; c.Upstream == upstream && c.Route != nil {
			return c.Route
		}
	}
	return nil
}

// keepAliveTimeout returns how long a client may be silent, given its keepalive in seconds. Without KeepAliveMultiplier, enforcing the
// keepalive is left to EMQX, which can lengthen it without sending a packet. The result is then only a last resort of at least IdleTimeout.
func (s *Settings) keepAliveTimeout(keepAlive uint16) time.Duration {
	if s.KeepAliveMultiplier != 0 {
		return scaledKeepAlive(keepAlive, s.KeepAliveMultiplier)
	}
	return max(scaledKeepAlive(keepAlive, brokerMultiplier), s.IdleTimeout)
}

func scaledKeepAlive(seconds uint16, n float64) time.Duration {
	return time.Duration(float64(seconds) * n * float64(time.Second))
}

func (s *Settings) refusalFacts(client netip.Addr) refused.Facts {
	return refused.Facts{InDeny: s.Deny != nil && s.Deny.Match(client), MaxConnections: s.MaxConnections, MaxConnectionsPerIP: s.MaxConnectionsPerIP}
}

// grpcUpstreamFor returns the upstream that takes a peer's gRPC connection, or nil if no route leads to a gRPC upstream. forwarder says
// that the peer is a trusted load balancer, whose calls may come from any client.
//
// perCall means that the route can differ from call to call. Of the gRPC routes that can match, the last is the most general.
// Its upstream takes the connection, and passes on the calls for other upstreams.
func (s *Settings) grpcUpstreamFor(peer *access.Peer, forwarder bool) (upstream Calls, perCall bool) {
	reachable := s.Reachable(peer, string(GRPC), forwarder)
	for _, r := range reachable {
		if r != nil && r.Calls != nil {
			upstream = r.Calls
		}
	}
	return upstream, len(reachable) > 1 || forwarder
}

func (s *Settings) servesGRPC() bool {
	return s.Protocol == GRPC ||
		s.Protocol == Auto && s.Routes != nil && slices.ContainsFunc(s.Routes.Choices, func(c Choice) bool { return c.Route.Calls != nil })
}

func (s *Settings) anyGRPCUpstream() Calls {
	if s.Route.Calls != nil || s.Routes == nil {
		return s.Route.Calls
	}
	for _, c := range s.Routes.Choices {
		if c.Route != nil && c.Route.Calls != nil {
			return c.Route.Calls
		}
	}
	return nil
}
