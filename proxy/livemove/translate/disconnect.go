package translate

import "github.com/mqedge/mqedge/proxy/mqtt"

// To let a session survive a move to another node, mqedge raises the session expiry in CONNECT to a minimum, the "grace". A client's
// DISCONNECT can lower the expiry again. That can do harm: when the expiry falls to 0, EMQX drops a delayed will, and the unacknowledged
// messages of shared subscriptions.

// translateDisconnect appends a client's DISCONNECT to dst, once the packet is complete. If necessary, it restores the grace in it.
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

// mustKeepGrace reports whether the session expiry in a DISCONNECT must be replaced with the grace. A lower expiry is allowed in one case:
// the client discards its will, and goes below the expiry of its own CONNECT. That client would lose the same messages without mqedge.
func (t *Translator) mustKeepGrace(code byte, properties mqtt.Properties) bool {
	expiry := properties.Int(mqtt.SessionExpiry, t.terms.Grace)
	if expiry >= t.terms.Grace {
		return false
	}
	wantsWill := code != 0 // Only a normal disconnection discards the will.
	lowersOwnExpiry := expiry < t.terms.Expiry
	return wantsWill || !lowersOwnExpiry
}
