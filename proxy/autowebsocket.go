package proxy

import (
	"net/http"

	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/ws"
)

// asksForMQTT reports whether a request on a listener with [Auto] is for MQTT over WebSocket. It is if its subprotocols permit that and the
// routes can lead such a client to a broker, unless an earlier route gives it to an application. The result permits nothing: the handler
// of either protocol decides again, and reports a refusal.
func (s *Settings) asksForMQTT(peer *access.Peer, r *http.Request) bool {
	offer := s.offerOf(r)
	if offer == ws.NoMQTT {
		return false
	}
	page, _ := s.Decide(peer, requestOf(s.protocolOf(r), r))
	contested := page.Redirected() || page.Upstream() != nil && page.Upstream().Requests != nil
	if contested && offer == ws.OffersMQTT && page.Choice.OnlyHTTP {
		contested = false
	}
	request := requestOf(MQTTOverWebSocket, r)
	request.BeforeConnect = true
	// Without a subprotocol it is probably the application's, so a client id that it might send is no reason to take it away.
	request.AnyName = offer == ws.OffersMQTT || !contested
	broker, _ := s.Decide(peer, request)
	to := broker.Upstream()
	return to != nil && to.Upstream != nil && (!contested || broker.Precedes(&page))
}

func (s *Settings) offerOf(r *http.Request) ws.Offer {
	if s.Protocol != Auto {
		return ws.NoMQTT
	}
	return ws.OfferOf(r)
}

// protocolOf returns the protocol by which routes select a request that is not taken for MQTT.
func (s *Settings) protocolOf(r *http.Request) Protocol {
	if s.offerOf(r) == ws.OffersMQTT {
		return WebSocket
	}
	return HTTP
}
