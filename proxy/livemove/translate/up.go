package translate

import (
	"fmt"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// Subscription options that MQTT 3.1.1 lacks (MQTT 5.0 section 3.8.3.1). EMQX ignores them for older clients, and sets the second for bridges.
const noLocal, retainAsPublished = 0x04, 0x08

// fromClient translates the header of a client's packet. Before MQTT 5, the packets that must have properties in MQTT 5 get empty ones. All
// others pass unchanged, except for some DISCONNECTs.
func (t *Translator) fromClient(dst []byte, h *header) []byte {
	kind := h.bytes[0] >> 4
	if kind == disconnect {
		return t.disconnect(dst, h)
	}
	if !t.Translates() {
		return t.passUnchanged(dst, h)
	}
	switch kind {
	case publish:
		h.topicAndID()
		return insertProperties(dst, h, &t.up.Copy)
	case unsubscribe:
		h.skip(packetIDSize)
		return insertProperties(dst, h, &t.up.Copy)
	case subscribe:
		h.skip(packetIDSize)
		return insertProperties(dst, h, &t.up.Filters)
	}
	if invalidBeforeMQTT5(kind, h.left()) {
		h.malformed = true
		return dst
	}
	return t.passUnchanged(dst, h)
}

// invalidBeforeMQTT5 reports whether an older client must not send a packet of this type and length, although an endpoint that takes it for a
// client of MQTT 5 might accept it. These are AUTH, and acknowledgements that consist of anything but a packet identifier.
func invalidBeforeMQTT5(kind byte, length int) bool {
	switch kind {
	case auth:
		return true
	case puback, pubrec, pubrel, pubcomp:
		return length != packetIDSize
	}
	return false
}

// passUnchanged appends what was read of a client's packet, and lets the rest of the packet follow as it is.
func (t *Translator) passUnchanged(dst []byte, h *header) []byte {
	t.up.Copy = uint32(h.left())
	return append(dst, h.bytes[:h.at]...)
}

// insertProperties appends the fields that were read, if they are complete, and empty properties. It stores the size of the rest of the packet.
func insertProperties(dst []byte, h *header, rest *uint32) []byte {
	length := h.end - h.body + 1 // Empty properties take one byte.
	if length > mqtt.MaxLength {
		h.malformed = true
	}
	if !h.complete() {
		return dst
	}
	*rest = uint32(h.left())
	return append(h.append(dst, length, h.at), 0)
}

// filter is [Translator.header] for the next topic filter of a SUBSCRIBE.
func (t *Translator) filter(dst, b []byte) (_ []byte, size int, err error) {
	h := header{bytes: b, end: int(t.up.Filters)}
	complete := h.text() && h.skip(1) // The filter is followed by one byte of options.
	if complete {
		options := b[h.at-1] &^ (noLocal | retainAsPublished)
		if t.terms.Bridge {
			options |= retainAsPublished
		}
		dst = append(dst, b[:h.at-1]...)
		dst = append(dst, options)
		t.up.Filters = uint32(h.left())
	}
	if h.malformed {
		return dst, 0, fmt.Errorf("%w of type %d", ErrMalformed, subscribe)
	}
	return dst, h.at, nil
}
