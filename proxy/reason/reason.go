// Package reason lists why clients are refused and connections end, for all protocols. The values appear in the access log, the
// metrics and the API, so they never change.
package reason

// Reasons for refusing a connection, a request or a call.
const (
	Denied           = "denied"                 // by allow or deny
	Blocked          = "blocked"                // the client id, user name or network, by an operator
	NoIdentity       = "no_identity"            // its certificate lacks a usable value for tls.identity, or it has no certificate
	IdentityMismatch = "identity_mismatch"      // the client id or user name is not the identity of its certificate
	MaxConnections   = "max_connections"        // of the listener
	MaxPerIP         = "max_connections_per_ip" // of the client's address
	MaxHalfOpen      = "max_half_open"          // of the listener
	ConnectRate      = "connect_rate"           // the queue was full, or the wait was too long
	HandshakeRate    = "handshake_rate"         // the same for full handshakes
	ProxyTimeout     = "proxy_header_timeout"   // a trusted peer did not send a complete header in time
	ProxyInvalid     = "proxy_header_invalid"   // a trusted peer sent something else
	ProxyUntrusted   = "proxy_header_untrusted" // a header from a peer that is not trusted
	TLSTimeout       = "tls_timeout"
	TLSFailed        = "tls_failed"
	TLSRequired      = "tls_required"     // with protocol auto: MQTT or HTTP/2 without the TLS that the listener has
	TLSOutdated      = "tls_outdated"     // the TLS settings have changed since the handshake, and would refuse it
	UnknownProtocol  = "unknown_protocol" // with protocol auto: none of those that are served
	ConnectTimeout   = "connect_timeout"  // no complete CONNECT packet in time
	ConnectTooLarge  = "connect_too_large"
	MalformedConnect = "malformed_connect"
	NotMQTT          = "not_mqtt"
	NotWebSocket     = "not_websocket"     // not an upgrade for MQTT, or invalid frames
	BadRequest       = "bad_request"       // malformed, or ambiguous about its client, host or path
	ClientTimeout    = "client_timeout"    // no complete request or HTTP/2 preface in time, or the client stopped reading a response
	ClientGone       = "client_gone"       // the client closed before it was served
	NoRoute          = "no_route"          // the client meets the conditions of no route, and the listener has no upstream
	NoEndpoint       = "no_endpoint"       // none available
	UpstreamFailed   = "upstream_failed"   // none of those tried accepted the connection
	UpstreamDeclined = "upstream_declined" // the client got the CONNACK with which an endpoint refused it
	LocalLimit       = "local_limit"       // this process or host is out of files or source ports, or has no usable source address
	InternalError    = "internal_error"    // a bug of mqedge; a connection can also end for it after it was served
)

// Reasons for which a connection or a request ends after it was served. Package relay has those of relayed connections.
const (
	KeepAlive       = "keepalive_timeout"   // MQTT: mqedge or the broker closed a client that had missed its keep alive
	Kicked          = "kicked"              // by an operator
	Revoked         = "certificate_revoked" // a new CRL names its certificate, or a CA above it
	HealthCheck     = "health_check"        // it was one, and was answered
	Challenge       = "acme_challenge"      // a CA asked whether a name is ours
	Redirected      = "redirected"          // to https
	UpstreamReset   = "upstream_reset"      // the endpoint closed the connection before the end of its response
	UpstreamTimeout = "upstream_timeout"    // the endpoint did not respond in time
	Shutdown        = "shutdown"            // the process ends
	EndpointDrained = "endpoint_drained"    // its endpoint is drained
	EndpointDown    = "endpoint_down"       // its endpoint fails the health check
	OutsideCluster  = "outside_cluster"     // its node fails the delivery check
	Rebalanced      = "rebalanced"          // its endpoint had too many connections
	Rerouted        = "rerouted"            // the share of a route changed, and its client belongs to another upstream now
)

// ForOperators reports whether refusals for a reason may need an operator, rather than being caused by clients.
func ForOperators(reason string) bool {
	switch reason {
	case ProxyTimeout, ProxyInvalid, ProxyUntrusted,
		MaxConnections, NoEndpoint, UpstreamFailed, UpstreamDeclined, LocalLimit, InternalError:
		return true
	}
	return false
}
