package translate

import "github.com/mqedge/mqedge/proxy/mqtt"

// To let a session survive a move to another node, mqedge raises the session expiry in CONNECT to a minimum, the "grace". A client's
// DISCONNECT can lower the expiry again. That can do harm: when the expiry falls to 0, EMQX drops a delayed will, and the unacknowledged
// messages of shared subscriptions.

// translateDisconnect appends a client's DISCONNECT to dst, once c has all of it. If necessary, it restores the grace in it.
func (t *Translator) translateDisconnect(dst []byte, c *cursor) []byte {
	if mqtt3Client := t.Translates(); mqtt3Client && c.left() > 0 { // An MQTT 3 DISCONNECT has no body.
		c.malformed = true
		return dst
	}
	if c.end > MaxHeld { // The packet is too large to hold, so its properties cannot be examined.
		return t.passUnchanged(dst, c)
	}
	if hasWholePacket := c.advance(c.left()); !hasWholePacket {
		return dst // The rest has not arrived yet.
	}
	code, properties, valid := mqtt.SplitDisconnect(c.bytes[c.bodyStart:c.end])
	if !valid || !t.mustKeepGrace(code, properties) { // The endpoint decides what becomes of an invalid packet.
		return append(dst, c.bytes[:c.end]...)
	}
	return mqtt.AppendDisconnectWith(dst, code, properties.With(mqtt.SessionExpiry, t.terms.Grace))
}

// mustKeepGrace reports whether the session expiry in a DISCONNECT must be raised to the grace. A client may keep a shorter expiry if it
// discards its will and asks for less than its own CONNECT did. Any loss of messages would then happen without mqedge too.
func (t *Translator) mustKeepGrace(code byte, properties mqtt.Properties) bool {
	expiry := properties.Int(mqtt.SessionExpiry, t.terms.Grace)
	if expiry >= t.terms.Grace {
		return false
	}
	discardsWill := code == 0 // Normal disconnection.
	originalExpiry := t.terms.Expiry
	lowerIsAllowed := discardsWill && expiry < originalExpiry
	return !lowerIsAllowed
}
