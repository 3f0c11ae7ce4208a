package translate

import (
	"io"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// fromServer translates the header of an endpoint's packet.
func (t *Translator) fromServer(dst []byte, h *header) ([]byte, error) {
	d := &t.down
	switch kind := h.bytes[0] >> 4; kind {
	case publish:
		if h.topicAndID() {
			dst = d.dropProperties(dst, h, false)
		}
	case suback:
		if h.skip(2) {
			dst = d.dropProperties(dst, h, true)
		}
	case puback, pubrec, pubrel, pubcomp, unsuback:
		if h.skip(2) {
			dst, d.Drop = h.append(dst, 2, h.at), uint32(h.left())
		}
	case connack:
		if h.skip(2) {
			dst, d.Drop = t.connack(dst, h.bytes[h.body], h.bytes[h.body+1]), uint32(h.left())
		}
	case pingresp:
		dst, d.Drop = h.append(dst, 0, h.at), uint32(h.left())
	case disconnect:
		return dst, io.EOF
	default:
		h.malformed = true
	}
	return dst, nil
}

// dropProperties appends the fields that were read, if the length of the properties is complete too.
func (d *direction) dropProperties(dst []byte, h *header, codes bool) []byte {
	fields := h.at
	properties := h.length()
	if h.malformed = h.malformed || h.complete() && properties > h.left(); !h.complete() {
		return dst
	}
	rest := h.left() - properties
	d.Drop, d.Copy, d.Codes = uint32(properties), uint32(rest), codes
	return h.append(dst, fields-h.body+rest, fields)
}

// simplifyCodes replaces the reasons for which subscriptions have failed with the only one of MQTT 3.1.1 (section 3.9.3).
func simplifyCodes(codes []byte) {
	for i, code := range codes {
		codes[i] = min(code, 0x80)
	}
}

func (t *Translator) connack(dst []byte, flags, code byte) []byte {
	if t.terms.Level == mqtt.Level31 || code != 0 {
		flags = 0
	}
	return append(dst, connack<<4, 2, flags&1, ReturnCode(code))
}

// RefusesVersion reports whether the code of a CONNACK says that the protocol version is unsupported. A broker that does not know MQTT 5
// says so with the return code of MQTT 3.1.1 (section 3.2.2.3), and others with the reason code of MQTT 5.0 (section 3.2.2.2).
func RefusesVersion(code byte) bool { return code == 1 || code == 0x84 }

// ReturnCode returns what EMQX tells a client before MQTT 5 in place of a CONNACK's reason code (MQTT 3.1.1 section 3.2.2.3).
func ReturnCode(code byte) byte {
	switch {
	case code < 0x80: // This is success, or the refusal of a broker that does not know MQTT 5.
		return code
	case code <= 0x84:
		return 1 // unacceptable protocol version
	case code == 0x85:
		return 2 // identifier rejected
	case code == 0x86:
		return 4 // bad user name or password
	case code == 0x87, code == 0x8a, code == 0x8c:
		return 5 // not authorized
	}
	return 3 // server unavailable
}
