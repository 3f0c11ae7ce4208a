package translate

import "io"

// This file translates the packets of an endpoint that speaks MQTT 5 for a client that speaks MQTT 3 ("down"). The translation removes the
// properties, and the reason codes that MQTT 3 lacks.

// translateEndpointHeader appends the translation of the fields before a packet's properties, or nothing while they are incomplete. It sets
// t.toClient to drop or copy the rest of the packet. MQTT 3 has no DISCONNECT from the server, so that packet returns io.EOF.
func (t *Translator) translateEndpointHeader(dst []byte, c *cursor) ([]byte, error) {
	const restIsPayload, restIsCodes = false, true
	d := &t.toClient
	switch kind := c.bytes[0] >> 4; kind {
	case publish:
		if c.skipTopicAndID() {
			dst = d.dropProperties(dst, c, restIsPayload)
		}
	case suback:
		if c.advance(packetIDSize) {
			dst = d.dropProperties(dst, c, restIsCodes)
		}
	case puback, pubrec, pubrel, pubcomp, unsuback:
		if c.advance(packetIDSize) {
			dst = c.appendWithLength(dst, packetIDSize, c.pos) // The new Remaining Length, and the offset to copy up to.
			d.Drop = uint32(c.left())
		}
	case connack:
		if c.advance(2) {
			flags, code := c.bytes[c.bodyStart], c.bytes[c.bodyStart+1]
			dst = appendConnack(dst, flags, code)
			d.Drop = uint32(c.left())
		}
	case pingresp:
		const remainingLength = 0
		dst = c.appendWithLength(dst, remainingLength, c.pos)
		d.Drop = uint32(c.left())
	case disconnect:
		if c.left() == 0 || c.advance(1) { // Wait for the reason code, so that mqtt.Follower can record it before the stream ends.
			return dst, io.EOF
		}
	default:
		c.malformed = true
	}
	return dst, nil
}

// dropProperties reads the length of the properties, appends the fields before them, and sets d to drop the properties and copy the rest
// of the packet. It appends nothing while that length is incomplete. codes says whether the rest is the reason codes of a SUBACK.
func (d *direction) dropProperties(dst []byte, c *cursor, codes bool) []byte {
	fieldsEnd := c.pos
	properties := c.readVarint()
	if !c.complete() {
		return dst
	}
	if properties > c.left() {
		c.malformed = true
		return dst
	}
	rest := c.left() - properties
	d.Drop = uint32(properties)
	d.Copy = uint32(rest)
	d.Codes = codes
	newLength := fieldsEnd - c.bodyStart + rest
	return c.appendWithLength(dst, newLength, fieldsEnd)
}

// simplifyCodes replaces each failure code of a SUBACK with 0x80, the only failure code of MQTT 3.1.1 (section 3.9.3).
func simplifyCodes(codes []byte) {
	for i, code := range codes {
		codes[i] = min(code, 0x80)
	}
}

// appendConnack appends the CONNACK for a client before MQTT 5. MQTT 3.1 does not define Session Present, but EMQX sets it there too.
func appendConnack(dst []byte, flags, code byte) []byte {
	const sessionPresent = 0x01
	if code != 0 {
		flags = 0
	}
	return append(dst, connack<<4, 2, flags&sessionPresent, ReturnCode(code))
}

// Reason codes of a CONNACK of MQTT 5.0 (section 3.2.2.2).
const (
	firstFailure            = 0x80
	unsupportedVersion      = 0x84
	invalidClientID         = 0x85
	badCredentials          = 0x86
	notAuthorized           = 0x87
	banned                  = 0x8a
	badAuthenticationMethod = 0x8c
	packetTooLarge          = 0x95
)

// Return codes of a CONNACK of MQTT 3.1.1 (section 3.2.2.3).
const (
	returnUnacceptableVersion = 1
	returnIdentifierRejected  = 2
	returnServerUnavailable   = 3
	returnBadCredentials      = 4
	returnNotAuthorized       = 5
)

// RefusesVersion reports whether the code of a CONNACK says that the protocol version is unsupported. A broker that does not know MQTT 5
// says so with the return code of MQTT 3.1.1, and others with the reason code of MQTT 5.0.
func RefusesVersion(code byte) bool {
	return code == returnUnacceptableVersion || code == unsupportedVersion
}

// RefusesPacket reports whether the code of a CONNACK may mean that the CONNECT is malformed, rather than that the client is refused. EMQX
// responds with Packet Too Large to every MQTT 5 CONNECT that it cannot parse. With MQTT 3, it just closes the connection.
func RefusesPacket(code byte) bool {
	// ReturnCode maps 0x80 to 0x84, such as Malformed Packet, to returnUnacceptableVersion.
	return code == packetTooLarge || ReturnCode(code) == returnUnacceptableVersion
}

// ReturnCode maps the reason code of an MQTT 5 CONNACK to the return code of MQTT 3, as EMQX does.
func ReturnCode(code byte) byte {
	switch {
	case code < firstFailure: // This is success, or the refusal of a broker that does not know MQTT 5.
		return code
	case code <= unsupportedVersion: // 0x80 to 0x83 are unspecific errors and protocol errors.
		return returnUnacceptableVersion
	case code == invalidClientID:
		return returnIdentifierRejected
	case code == badCredentials:
		return returnBadCredentials
	case code == notAuthorized, code == banned, code == badAuthenticationMethod:
		return returnNotAuthorized
	}
	return returnServerUnavailable
}
