// Package reason names the reasons why mqedge refuses a client or why a connection ends, such as "tls_failed". The listeners of all
// protocols use these names, and docs/reference/reasons.md explains them to operators. The names appear in the access log, the metrics and
// the API. Operators' scripts and alerts match them, so a name must never change.
package reason

// These are the reasons for refusing a connection, an HTTP request or a gRPC call.
const (
	Denied           = "denied"                 // The listener's allow or deny list refuses the client's address.
	Blocked          = "blocked"                // An operator has blocked the client id, user name or network.
	NoIdentity       = "no_identity"            // The client has no certificate with a usable value for tls.identity.
	IdentityMismatch = "identity_mismatch"      // The client id or user name is not the identity in the client's certificate.
	MaxConnections   = "max_connections"        // The listener has reached its max_connections.
	MaxPerIP         = "max_connections_per_ip" // The client's address has reached max_connections_per_ip.
	MaxHalfOpen      = "max_half_open"          // Too many connections are still in their handshake or login.
	ConnectRate      = "connect_rate"           // The queue of connect_rate was full, or the client waited too long.
	HandshakeRate    = "handshake_rate"         // The queue of tls.full_handshakes was full, or the client waited too long.
	ProxyTimeout     = "proxy_header_timeout"   // A trusted peer did not send a complete PROXY header in time.
	ProxyInvalid     = "proxy_header_invalid"   // A trusted peer sent something other than a valid PROXY header.
	ProxyUntrusted   = "proxy_header_untrusted" // A peer that is not trusted sent a PROXY header.
	TLSTimeout       = "tls_timeout"            // The TLS handshake exceeded handshake_timeout.
	TLSFailed        = "tls_failed"             // The TLS handshake failed.
	TLSRequired      = "tls_required"           // A client sent plain MQTT or HTTP/2 to an auto listener that has TLS.
	TLSOutdated      = "tls_outdated"           // The TLS settings have changed, and would refuse the client's handshake now.
	UnknownProtocol  = "unknown_protocol"       // An auto listener does not serve the protocol of the client's first bytes.
	ConnectTimeout   = "connect_timeout"        // The client did not send a complete CONNECT packet in time.
	ConnectTooLarge  = "connect_too_large"      // The CONNECT packet exceeds mqtt.max_connect_size.
	MalformedConnect = "malformed_connect"      // The CONNECT packet cannot be read, or has an unknown MQTT version.
	NotMQTT          = "not_mqtt"               // The client's first packet is not CONNECT.
	NotWebSocket     = "not_websocket"          // The request is not a WebSocket upgrade for MQTT, or its frames are invalid.
	BadRequest       = "bad_request"            // The request is malformed, or ambiguous about its client, host or path.
	ClientTimeout    = "client_timeout"         // The client's request or HTTP/2 preface is late, or it stopped reading a response.
	ClientGone       = "client_gone"            // The client closed the connection before it was served.
	NoRoute          = "no_route"               // The client matches no route, and the listener has no default upstream.
	NoEndpoint       = "no_endpoint"            // The upstream has no endpoint that can take the client.
	UpstreamFailed   = "upstream_failed"        // None of the endpoints that were tried accepted the connection.
	UpstreamDeclined = "upstream_declined"      // An endpoint refused the login, and the client got that endpoint's CONNACK.
	LocalLimit       = "local_limit"            // mqedge lacks memory, open files, source ports or a usable source address.
	InternalError    = "internal_error"         // mqedge has run into a bug. This reason can also end a served connection.
)

// These are the reasons why a connection or a request ends after it was served. Package relay defines the reasons that the relay itself
// detects, such as "client_closed" and "idle_timeout".
const (
	KeepAlive       = "keepalive_timeout"   // mqedge or the broker closed an MQTT client that had missed its keepalive.
	Kicked          = "kicked"              // An operator closed the connection.
	Revoked         = "certificate_revoked" // A new CRL revokes the client's certificate, or a CA in its chain.
	HealthCheck     = "health_check"        // The request was a load balancer's health check, and mqedge answered it.
	Challenge       = "acme_challenge"      // A CA connected to validate a name for an ACME certificate.
	Redirected      = "redirected"          // mqedge redirected the request to https.
	UpstreamReset   = "upstream_reset"      // The endpoint closed the connection before the end of its response.
	UpstreamTimeout = "upstream_timeout"    // The endpoint did not respond in time.
	Shutdown        = "shutdown"            // The mqedge process is shutting down.
	EndpointDrained = "endpoint_drained"    // The client's endpoint is being drained.
	EndpointDown    = "endpoint_down"       // The client's endpoint fails its health check.
	OutsideCluster  = "outside_cluster"     // The client's node no longer exchanges messages with its cluster.
	Rebalanced      = "rebalanced"          // The client's endpoint had more than its share of the connections.
	Rerouted        = "rerouted"            // A route's share has changed, so the client belongs to a different upstream now.
)

// ForOperators reports whether a refusal with this reason may point to a fault that the operator must repair. For example, [NoEndpoint]
// does, because the upstream cannot serve anybody. [NotMQTT] does not, because any port scanner can cause it.
func ForOperators(reason string) bool {
	switch reason {
	case ProxyTimeout, ProxyInvalid, ProxyUntrusted,
		MaxConnections, NoEndpoint, UpstreamFailed, UpstreamDeclined, LocalLimit, InternalError:
		return true
	}
	return false
}
