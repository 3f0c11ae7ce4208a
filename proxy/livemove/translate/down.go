package translate

import "io"

// fromServer translates the header of an endpoint's packet for a client before MQTT 5. It drops properties, and the reason codes that the
// client's version lacks. That version has no DISCONNECT from the server, so one ends the stream.
func (t *Translator) fromServer(dst []byte, h *header) ([]byte, error) {
	d := &t.down
	switch kind := h.bytes[0] >> 4; kind {
	case publish:
		if h.topicAndID() {
			dst = d.dropProperties(dst, h, false)
		}
	case suback:
		if h.skip(packetIDSize) {
			dst = d.dropProperties(dst, h, true)
		}
	case puback, pubrec, pubrel, pubcomp, unsuback:
		if h.skip(packetIDSize) {
			dst = h.append(dst, packetIDSize, h.at)
			d.Drop = uint32(h.left())
		}
	case connack:
		if h.skip(2) {
			flags, code := h.bytes[h.body], h.bytes[h.body+1]
			dst = appendConnack(dst, flags, code)
			d.Drop = uint32(h.left())
		}
	case pingresp:
		dst = h.append(dst, 0, h.at)
		d.Drop = uint32(h.left())
	case disconnect:
		if h.left() == 0 || h.skip(1) { // The follower must see the reason code before the stream ends.
			return dst, io.EOF
		}
	default:
		h.malformed = true
	}
	return dst, nil
}

// dropProperties appends the fields that were read, if the length of the properties is complete too. The properties are then dropped, and the rest
// of the packet is copied. codes says whether that rest consists of the reason codes of a SUBACK.
func (d *direction) dropProperties(dst []byte, h *header, codes bool) []byte {
	fieldsEnd := h.at
	properties := h.length()
	if !h.complete() {
		return dst
	}
	if properties > h.left() {
		h.malformed = true
		return dst
	}
	rest := h.left() - properties
	d.Drop = uint32(properties)
	d.Copy = uint32(rest)
	d.Codes = codes
	return h.append(dst, fieldsEnd-h.body+rest, fieldsEnd)
}

// simplifyCodes replaces the reasons for which subscriptions have failed with the only one of MQTT 3.1.1 (section 3.9.3).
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

// RefusesPacket reports whether the code of a CONNACK may be about the form of the CONNECT, and not about its client. EMQX responds with
// Packet Too Large to every CONNECT of MQTT 5 that it cannot parse, where older versions of MQTT get only a close.
func RefusesPacket(code byte) bool {
	return code == packetTooLarge || ReturnCode(code) == returnUnacceptableVersion
}

// ReturnCode returns what EMQX tells a client before MQTT 5 in place of a CONNACK's reason code.
func ReturnCode(code byte) byte {
	switch {
	case code < firstFailure: // This is success, or the refusal of a broker that does not know MQTT 5.
		return code
	case code <= unsupportedVersion: // The codes before it are unspecific errors and protocol errors.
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
