package translate

import (
	"fmt"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// This file translates the packets of an MQTT 3 client for an endpoint that expects MQTT 5. Each function handles a packet's header, and
// records in t.toEndpoint how many bytes follow it. [Translator.rewrite] then passes those bytes on.

// Subscription options that MQTT 3.1.1 lacks (MQTT 5.0 section 3.8.3.1). EMQX ignores these bits for older clients, but sets
// retainAsPublished for bridges. translateFilter does the same.
const noLocal, retainAsPublished = 0x04, 0x08

// translateClientHeader appends the translation of a packet's header. An MQTT 3 client's PUBLISH, SUBSCRIBE and UNSUBSCRIBE get the
// empty properties that MQTT 5 requires. All other packets pass unchanged, except for some DISCONNECTs.
func (t *Translator) translateClientHeader(dst []byte, h *header) []byte {
	kind := h.bytes[0] >> 4
	if kind == disconnect {
		return t.translateDisconnect(dst, h)
	}
	if !t.Translates() {
		return t.passUnchanged(dst, h)
	}
	switch kind {
	case publish:
		h.skipTopicAndID()
		return insertEmptyProperties(dst, h, &t.toEndpoint.Copy)
	case unsubscribe:
		h.advance(packetIDSize)
		return insertEmptyProperties(dst, h, &t.toEndpoint.Copy)
	case subscribe:
		h.advance(packetIDSize)
		return insertEmptyProperties(dst, h, &t.toEndpoint.Filters)
	}
	if invalidBeforeMQTT5(kind, h.left()) {
		h.malformed = true
		return dst
	}
	return t.passUnchanged(dst, h)
}

// invalidBeforeMQTT5 reports whether a packet of this type and length is invalid in MQTT 3, although the endpoint, which expects MQTT 5,
// might accept it. That applies to AUTH, and to acknowledgements that are not exactly a packet identifier.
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
	t.toEndpoint.Copy = uint32(h.left())
	return append(dst, h.bytes[:h.pos]...)
}

// insertEmptyProperties appends the fields that h has read, followed by empty properties, and stores the number of remaining bytes of the
// packet in *rest. It appends nothing while h is incomplete.
func insertEmptyProperties(dst []byte, h *header, rest *uint32) []byte {
	length := h.end - h.bodyStart + 1 // Empty properties take one byte.
	if length > mqtt.MaxLength {
		h.malformed = true
	}
	if !h.complete() {
		return dst
	}
	*rest = uint32(h.left())
	return append(h.appendWithLength(dst, length, h.pos), 0)
}

// translateFilter appends the next topic filter of a SUBSCRIBE with adjusted options. The results are as for [Translator.translateHeader].
func (t *Translator) translateFilter(dst, b []byte) (_ []byte, size int, err error) {
	h := header{bytes: b, end: int(t.toEndpoint.Filters)}
	complete := h.skipString() && h.advance(1) // The filter is followed by one byte of options.
	if complete {
		options := b[h.pos-1] &^ (noLocal | retainAsPublished)
		if t.params.Bridge {
			options |= retainAsPublished
		}
		dst = append(dst, b[:h.pos-1]...)
		dst = append(dst, options)
		t.toEndpoint.Filters = uint32(h.left())
	}
	if h.malformed {
		return dst, 0, fmt.Errorf("%w of type %d", ErrMalformed, subscribe)
	}
	return dst, h.pos, nil
}
