package translate

import (
	"fmt"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// This file translates the packets of an MQTT 3 client for an endpoint that expects MQTT 5 ("up"). The functions handle a packet's header,
// meaning the fields before the properties. They store the number of bytes after it in t.toEndpoint: in Copy if [Translator.rewrite] is to
// pass them on unchanged, or in Filters if they are topic filters for translateFilter.

// Subscription options that MQTT 3.1.1 lacks (MQTT 5.0 section 3.8.3.1). EMQX ignores these bits for older clients, but sets
// retainAsPublished for bridges. translateFilter does the same.
const noLocal, retainAsPublished = 0x04, 0x08

// translateClientHeader appends the translation of a packet's header. An MQTT 3 client's PUBLISH, SUBSCRIBE and UNSUBSCRIBE get the
// empty properties that MQTT 5 requires. All other packets pass unchanged, except for some DISCONNECTs.
func (t *Translator) translateClientHeader(dst []byte, c *cursor) []byte {
	kind := c.bytes[0] >> 4
	if kind == disconnect {
		return t.translateDisconnect(dst, c)
	}
	if mqtt5Client := !t.Translates(); mqtt5Client {
		return t.passUnchanged(dst, c)
	}
	switch kind {
	case publish:
		c.skipTopicAndID()
		return insertEmptyProperties(dst, c, &t.toEndpoint.Copy)
	case unsubscribe:
		c.advance(packetIDSize)
		return insertEmptyProperties(dst, c, &t.toEndpoint.Copy)
	case subscribe:
		c.advance(packetIDSize)
		return insertEmptyProperties(dst, c, &t.toEndpoint.Filters)
	}
	if invalidBeforeMQTT5(kind, c.left()) {
		c.malformed = true
		return dst
	}
	return t.passUnchanged(dst, c)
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
func (t *Translator) passUnchanged(dst []byte, c *cursor) []byte {
	t.toEndpoint.Copy = uint32(c.left())
	return append(dst, c.bytes[:c.pos]...)
}

// insertEmptyProperties appends the fields that c has read, followed by empty properties, and stores the number of remaining bytes of the
// packet in *rest. It appends nothing while those fields are incomplete.
func insertEmptyProperties(dst []byte, c *cursor, rest *uint32) []byte {
	length := c.end - c.bodyStart + 1 // Empty properties take one byte.
	if length > mqtt.MaxLength {
		c.malformed = true
	}
	if !c.complete() {
		return dst
	}
	*rest = uint32(c.left())
	return append(c.appendWithLength(dst, length, c.pos), 0)
}

// translateFilter appends the next topic filter of a SUBSCRIBE with adjusted options. size is the number of bytes consumed or, if b
// is too short, needed.
func (t *Translator) translateFilter(dst, b []byte) (_ []byte, size int, err error) {
	c := cursor{bytes: b, end: int(t.toEndpoint.Filters)}
	hasWholeFilter := c.skipString() && c.advance(1) // The filter is followed by one byte of options.
	if hasWholeFilter {
		options := b[c.pos-1] &^ (noLocal | retainAsPublished)
		if t.terms.Bridge {
			options |= retainAsPublished
		}
		dst = append(dst, b[:c.pos-1]...)
		dst = append(dst, options)
		t.toEndpoint.Filters = uint32(c.left())
	}
	if c.malformed {
		return dst, 0, fmt.Errorf("%w of type %d", ErrMalformed, subscribe)
	}
	return dst, c.pos, nil
}
