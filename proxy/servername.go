package proxy

import (
	"net/http"
	"strings"

	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/refused"
	"github.com/mqedge/mqedge/proxy/ws"
)

// explainMissingSNI explains why a client matches no route, if the cause is that it has no TLS server name (SNI). The result is a
// [refused.NoServerName] that says why the name is missing, or nil if a name would not have helped.
func (s *Settings) explainMissingSNI(c *client, peer *access.Peer, r *access.Request) error {
	if !s.LacksServerName(peer, r) {
		return nil
	}
	terminatedByBalancer := peer.Offloaded() || s.Forwards(peer) // By its PROXY header, or by trust_forwarded.
	switch {
	case terminatedByBalancer:
		return refused.NameNotForwarded
	case c.tlsVersion != withoutTLS:
		return refused.NameNotSent
	case c.extra.proxyHeaderAddr.IsValid(): // The load balancer may have terminated TLS without saying so in its PROXY header.
		return refused.NameNotForwarded
	case s.TLS != nil || s.Routes.PassedThrough: // TLS termination or passthrough, but the client has no TLS.
		return refused.NameWithoutTLS
	}
	return nil // This listener does not look for a name, so sending one would not help.
}

// intendedRequest describes r for explainMissingSNI. A listener that detects the protocol ([Auto]) treats MQTT over WebSocket and gRPC as
// plain HTTP if no route takes them. The result names the client's real protocol.
func (s *Settings) intendedRequest(r *http.Request) *access.Request {
	isCall := r.ProtoMajor == 2 && strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc")
	switch {
	case s.offerOf(r) == ws.OffersMQTT:
		request := requestOf(MQTTOverWebSocket, r)
		request.BeforeConnect = true // No client id is known.
		return request
	case s.Protocol == Auto && isCall:
		return requestOf(GRPC, r)
	}
	return requestOf(HTTP, r)
}
