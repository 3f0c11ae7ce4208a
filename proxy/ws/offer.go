package ws

import (
	"net/http"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// Offer says whether an HTTP request asks for MQTT over WebSocket. Listeners that serve both MQTT and HTTP use it to choose.
type Offer byte

const (
	// NoMQTT is a request that is not for a WebSocket, or offers only other sub-protocols.
	NoMQTT Offer = iota
	// OffersNothing is a request for a WebSocket without a sub-protocol, as most applications and some devices send it.
	OffersNothing
	// OffersMQTT is a request for a WebSocket that has MQTT among its sub-protocols.
	OffersMQTT
)

// OfferOf reads the sub-protocols of a request as [ReadRequest] does.
func OfferOf(r *http.Request) Offer {
	if r.Method != http.MethodGet || !httpguts.HeaderValuesContainsToken(r.Header["Upgrade"], "websocket") {
		return NoMQTT
	}
	offer := OffersNothing
	for name := range strings.SplitSeq(strings.Join(r.Header.Values("Sec-WebSocket-Protocol"), ","), ",") {
		switch name = strings.TrimSpace(name); {
		case isMQTT(name):
			return OffersMQTT
		case name != "":
			offer = NoMQTT
		}
	}
	return offer
}
