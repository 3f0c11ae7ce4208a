package translate

import "github.com/mqedge/mqedge/proxy/mqtt"

// disconnect translates a client's DISCONNECT. A normal one ends the grace, because there is no will to wait for. Any other keeps at least the
// grace: with a session expiry of 0, EMQX would drop a will that has a delay.
func (t *Translator) disconnect(dst []byte, h *header) []byte {
	if h.malformed = t.Translates() && h.left() > 0; h.end > MaxHeld && !h.malformed {
		t.up.Copy = uint32(h.left())
		return append(dst, h.bytes[:h.at]...)
	}
	if !h.skip(h.left()) {
		return dst
	}
	code, properties, ok := mqtt.SplitDisconnect(h.bytes[h.body:h.end])
	if !ok { // The endpoint decides what becomes of it.
		return append(dst, h.bytes[:h.end]...)
	}
	expiry := properties.Int(mqtt.SessionExpiry, t.terms.Expiry)
	if code != 0 {
		expiry = max(expiry, t.terms.Grace)
	}
	return mqtt.AppendDisconnectWith(dst, code, properties.With(mqtt.SessionExpiry, expiry))
}
