package proxy

import (
	"net/http"

	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/ws"
)

// A listener that detects the protocol ([Auto]) can serve brokers and web applications on one port, and both may use WebSocket.

// asksForMQTT reports whether such a listener treats a request as MQTT over WebSocket instead of as HTTP. It does if
//   - the request is a WebSocket upgrade with the subprotocol mqtt, or without any subprotocol,
//   - a route can lead such a client to a broker,
//   - and no earlier route leads the request to a web application or redirects it.
//
// The result only selects the handler. That handler checks the client's access again.
func (s *Settings) asksForMQTT(peer *access.Peer, r *http.Request) bool {
	offer := s.offerOf(r)
	if offer == ws.NoMQTT {
		return false
	}
	asHTTP, _ := s.Decide(peer, requestOf(s.protocolOf(r), r))
	httpRouteApplies := asHTTP.Redirected() || asHTTP.Upstream().servesHTTP()
	if httpRouteApplies && offer == ws.OffersMQTT && asHTTP.Choice.OnlyHTTP {
		httpRouteApplies = false // A route with an explicit "protocol: http" matches too, but leaves MQTT to later routes.
	}
	request := requestOf(MQTTOverWebSocket, r)
	request.BeforeConnect = true
	// Routes may match on the client id or user name, but CONNECT has not arrived yet. Assume that both will match (AnyName) if the request
	// is probably MQTT: it says so, or no web application would get it.
	request.AnyName = offer == ws.OffersMQTT || !httpRouteApplies
	asMQTT, _ := s.Decide(peer, request)
	leadsToBroker := asMQTT.Upstream().servesMQTTOrTCP()
	return leadsToBroker && (!httpRouteApplies || asMQTT.Precedes(&asHTTP))
}

// offerOf returns what a request's WebSocket subprotocols say about MQTT: OffersMQTT, OffersNothing (no subprotocol) or NoMQTT. Without
// [Auto], it returns NoMQTT for any request.
func (s *Settings) offerOf(r *http.Request) ws.Offer {
	if s.Protocol != Auto {
		return ws.NoMQTT
	}
	return ws.OfferOf(r)
}

// protocolOf returns the protocol that routes match on for a request that is served as HTTP. The pseudo-protocol [WebSocket] matches
// the HTTP routes, and also the routes that refuse [MQTTOverWebSocket].
func (s *Settings) protocolOf(r *http.Request) Protocol {
	if s.offerOf(r) == ws.OffersMQTT {
		return WebSocket
	}
	return HTTP
}
