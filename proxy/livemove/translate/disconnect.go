package translate

import "github.com/mqedge/mqedge/proxy/mqtt"

// disconnect translates a client's DISCONNECT. It passes unchanged, unless it would end the grace early.
func (t *Translator) disconnect(dst []byte, h *header) []byte {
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

// mustKeepGrace reports whether a DISCONNECT lowers the session expiry below the grace, and EMQX would therefore lose something that it keeps
// for a direct client. When the expiry falls to 0, it drops the unfinished messages of shared subscriptions, and a will that has a delay.
func (t *Translator) mustKeepGrace(code byte, properties mqtt.Properties) bool {
	expiry := properties.Int(mqtt.SessionExpiry, t.terms.Grace)
	if expiry >= t.terms.Grace {
		return false
	}
	wantsWill := code != 0
	lowersOwnExpiry := expiry < t.terms.Expiry
	return wantsWill || !lowersOwnExpiry
}
