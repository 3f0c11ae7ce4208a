package proxy

import (
	"net/http"

	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/ws"
)

// asksForMQTT reports whether a listener with [Auto] treats a request as MQTT over WebSocket instead of as HTTP. It does if
//   - the request is a WebSocket upgrade with the subprotocol mqtt, or without any subprotocol,
//   - a route can lead such a client to a broker,
//   - and no earlier route leads the request to a web application or redirects it.
//
// The result grants no access: the handler of either protocol gets its own decision, and reports any refusal.
func (s *Settings) asksForMQTT(peer *access.Peer, r *http.Request) bool {
	offer := s.offerOf(r)
	if offer == ws.NoMQTT {
		return false
	}
	asHTTP, _ := s.Decide(peer, requestOf(s.protocolOf(r), r))
	httpRouteApplies := asHTTP.Redirected() || asHTTP.Upstream() != nil && asHTTP.Upstream().Requests != nil
	if httpRouteApplies && offer == ws.OffersMQTT && asHTTP.Choice.OnlyHTTP {
		httpRouteApplies = false // A route with protocol http leaves MQTT over WebSocket to later routes.
	}
	request := requestOf(MQTTOverWebSocket, r)
	request.BeforeConnect = true
	// CONNECT has not come yet, so assume that it will have a client id and user name that match a route to a broker. Do not assume that
	// for a request without a subprotocol that HTTP would serve, because such a request is probably meant for the web application.
	request.AnyName = offer == ws.OffersMQTT || !httpRouteApplies
	asMQTT, _ := s.Decide(peer, request)
	to := asMQTT.Upstream()
	leadsToBroker := to != nil && to.Upstream != nil
	return leadsToBroker && (!httpRouteApplies || asMQTT.Precedes(&asHTTP))
}

// offerOf returns what a request's WebSocket subprotocols say about MQTT. Only listeners with [Auto] look at them.
func (s *Settings) offerOf(r *http.Request) ws.Offer {
	if s.Protocol != Auto {
		return ws.NoMQTT
	}
	return ws.OfferOf(r)
}

// protocolOf returns the protocol that routes match on for a request that is served as HTTP.
func (s *Settings) protocolOf(r *http.Request) Protocol {
	if s.offerOf(r) == ws.OffersMQTT {
		return WebSocket
	}
	return HTTP
}
