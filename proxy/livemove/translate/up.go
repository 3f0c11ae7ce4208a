package translate

import (
	"fmt"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// Subscription options that MQTT 3.1.1 lacks (MQTT 5.0 section 3.8.3.1). EMQX ignores them for older clients, and sets the second for bridges.
const noLocal, retainAsPublished = 0x04, 0x08

// fromClient translates the header of a client's packet.
func (t *Translator) fromClient(dst []byte, h *header) []byte {
	switch kind := h.bytes[0] >> 4; {
	case kind == disconnect:
		return t.disconnect(dst, h)
	case !t.Translates():
	case kind == publish:
		return t.insertProperties(dst, h, h.topicAndID(), &t.up.Copy)
	case kind == unsubscribe:
		return t.insertProperties(dst, h, h.skip(2), &t.up.Copy)
	case kind == subscribe:
		return t.insertProperties(dst, h, h.skip(2), &t.up.Filters)
	case kind == auth, kind >= puback && kind <= pubcomp && h.left() != 2: // Only MQTT 5 would accept these.
		h.malformed = true
		return dst
	}
	t.up.Copy = uint32(h.left())
	return append(dst, h.bytes[:h.at]...)
}

// insertProperties appends the fields that were read, if they are complete, and empty properties. It stores the size of the rest of the packet.
func (t *Translator) insertProperties(dst []byte, h *header, complete bool, rest *uint32) []byte {
	length := h.end - h.body + 1
	if h.malformed = h.malformed || length > mqtt.MaxLength; !complete || h.malformed {
		return dst
	}
	*rest = uint32(h.left())
	return append(h.append(dst, length, h.at), 0)
}

// filter is [Translator.header] for the next topic filter of a SUBSCRIBE.
func (t *Translator) filter(dst, b []byte) (_ []byte, size int, err error) {
	h := header{bytes: b, end: int(t.up.Filters)}
	if h.text() && h.skip(1) {
		options := b[h.at-1] &^ (noLocal | retainAsPublished)
		if t.terms.Bridge {
			options |= retainAsPublished
		}
		dst, t.up.Filters = append(append(dst, b[:h.at-1]...), options), uint32(h.left())
	}
	if h.malformed {
		return dst, 0, fmt.Errorf("%w of type %d", ErrMalformed, subscribe)
	}
	return dst, h.at, nil
}
