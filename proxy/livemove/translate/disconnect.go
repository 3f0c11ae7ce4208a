package translate

import "github.com/mqedge/mqedge/proxy/mqtt"

// To let a session survive a move to another node, mqedge raises the session expiry in CONNECT to a minimum, the "grace". A client's
// DISCONNECT can lower the expiry again. That can do harm: when the expiry falls to 0, EMQX drops a delayed will, and the unacknowledged
// messages of shared subscriptions.

// translateDisconnect appends a client's DISCONNECT to dst, once the packet is complete. If necessary, it restores the grace in it.
func (t *Translator) translateDisconnect(dst []byte, h *header) []byte {
	if mqtt3Client := t.Translates(); mqtt3Client && h.left() > 0 { // An MQTT 3 DISCONNECT has no body.
		h.malformed = true
		return dst
	}
	if h.end > MaxHeld { // The packet is too large to hold, so its properties cannot be examined.
		return t.passUnchanged(dst, h)
	}
	if hasWholePacket := h.advance(h.left()); !hasWholePacket {
		return dst
	}
	code, properties, valid := mqtt.SplitDisconnect(h.bytes[h.bodyStart:h.end])
	if !valid || !t.mustKeepGrace(code, properties) { // The endpoint decides what becomes of an invalid packet.
		return append(dst, h.bytes[:h.end]...)
	}
	return mqtt.AppendDisconnectWith(dst, code, properties.With(mqtt.SessionExpiry, t.params.Grace))
}

// mustKeepGrace reports whether the session expiry in a DISCONNECT must be replaced with the grace. A lower expiry is allowed in one case:
// the client discards its will, and asks for less than in its original CONNECT. That client would lose the same messages without mqedge.
func (t *Translator) mustKeepGrace(code byte, properties mqtt.Properties) bool {
	expiry := properties.Int(mqtt.SessionExpiry, t.params.Grace)
	if expiry >= t.params.Grace {
		return false
	}
	discardsWill := code == 0 // Normal disconnection.
	originalExpiry := t.params.Expiry
	lowerIsAllowed := discardsWill && expiry < originalExpiry
	return !lowerIsAllowed
}
