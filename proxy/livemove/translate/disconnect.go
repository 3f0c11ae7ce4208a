package translate

import "github.com/mqedge/mqedge/proxy/mqtt"

// translateDisconnect appends the translation of a client's DISCONNECT, once the packet is complete. mqedge has raised the session expiry
// in CONNECT to a minimum, the grace, and a DISCONNECT can lower it again. The packet passes unchanged unless mustKeepGrace forbids that.
func (t *Translator) translateDisconnect(dst []byte, h *header) []byte {
	if t.Translates() && h.left() > 0 { // Only MQTT 5 has a body here.
		h.malformed = true
		return dst
	}
	if h.end > MaxHeld { // The packet is too large to hold, so its properties cannot be examined.
		return t.passUnchanged(dst, h)
	}
	if !h.skip(h.left()) {
		return dst
	}
	code, properties, valid := mqtt.SplitDisconnect(h.bytes[h.body:h.end])
	if !valid || !t.mustKeepGrace(code, properties) { // The endpoint decides what becomes of an invalid packet.
		return append(dst, h.bytes[:h.end]...)
	}
	return mqtt.AppendDisconnectWith(dst, code, properties.With(mqtt.SessionExpiry, t.terms.Grace))
}

// mustKeepGrace reports whether the session expiry in a DISCONNECT must be replaced with the grace. When the expiry falls to 0, EMQX drops
// a delayed will, and the unacknowledged messages of shared subscriptions. So a lower expiry may pass only if the client wants no will,
// and it is also below the expiry that the client had asked for. Such a client would lose the same messages without mqedge.
func (t *Translator) mustKeepGrace(code byte, properties mqtt.Properties) bool {
	expiry := properties.Int(mqtt.SessionExpiry, t.terms.Grace)
	if expiry >= t.terms.Grace {
		return false
	}
	wantsWill := code != 0 // Only a normal disconnection discards the will.
	lowersOwnExpiry := expiry < t.terms.Expiry
	return wantsWill || !lowersOwnExpiry
}
