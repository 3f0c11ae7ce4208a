package translate

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/ws"
)

// MaxHeld is the maximum number of bytes buffered in one direction. It is the size of the largest header, which in this package means all
// fields before the properties: the fixed header, a topic, a packet identifier and the length of the properties.
const MaxHeld = 5 + 2 + 65535 + 2 + 4

const packetIDSize = 2

// ErrMalformed is part of the error for bytes that cannot be translated.
var ErrMalformed = errors.New("cannot translate a malformed MQTT packet")

// Packet types (MQTT 5.0 section 2.1.2).
const (
	connack     = 2
	publish     = 3
	puback      = 4
	pubrec      = 5
	pubrel      = 6
	pubcomp     = 7
	subscribe   = 8
	suback      = 9
	unsubscribe = 10
	unsuback    = 11
	pingresp    = 13
	disconnect  = 14
	auth        = 15
)

// Translator rewrites the bytes of one connection after the client's CONNECT. It translates between an MQTT 3 client and the server, an
// endpoint that speaks MQTT 5. For an MQTT 5 client, it changes only the session expiry in DISCONNECT. It is not safe for concurrent use.
type Translator struct {
	toEndpoint, toClient direction
	terms                terms
	frames               *ws.Decoder // It decodes the client's frames, and is nil without WebSocket.
}

// terms has the values that are fixed at CONNECT, and that later packets depend on.
type terms struct {
	Grace  uint32 // The minimum session expiry in seconds, which lets the session survive a move. 0 means none; see [Settings].
	Expiry uint32 // The session expiry before it was raised to Grace.
	Level  byte   // The client's protocol level.
	Bridge bool   // The client is another broker.
}

// direction is the parser state for the packets of one sender. The fields are exported because an upgrade of mqedge saves them.
type direction struct {
	Held    []byte // An incomplete header.
	Drop    uint32 // The number of bytes to drop next.
	Copy    uint32 // The number of bytes to pass on after that.
	Filters uint32 // The number of bytes left of a SUBSCRIBE's topic filters, which are translated one by one.
	Codes   bool   // Whether the bytes to pass on are the reason codes of a SUBACK.
	Ended   bool   // Nothing more is passed on.
}

// Translates reports whether the client and the endpoint speak different versions.
func (t *Translator) Translates() bool { return t.terms.Level != mqtt.Level5 }

// HasGrace reports whether the minimum session expiry, [Settings].Grace, applies to the client, so that the session outlives the
// connection.
func (t *Translator) HasGrace() bool { return t.terms.Grace > 0 }

// FromClient appends the translation of the client's next bytes to dst. After an error, out has the translation up to the malformed packet,
// and all later calls fail too.
func (t *Translator) FromClient(dst, p []byte) (out []byte, err error) {
	if t.toEndpoint.Ended {
		return dst, ErrMalformed
	}
	if t.frames == nil {
		return t.rewrite(&t.toEndpoint, dst, p)
	}
	out = t.frames.Rewrite(dst, p, func(payload []byte) (packets []byte) {
		if err == nil {
			packets, err = t.rewrite(&t.toEndpoint, nil, payload)
		}
		return packets
	})
	return out, err
}

// FromServer is like FromClient for the bytes of the endpoint, beginning with CONNACK. The result may be p itself. The error is [io.EOF]
// after the endpoint's DISCONNECT, because MQTT 3 has no DISCONNECT from the server, and in all calls after an error.
func (t *Translator) FromServer(dst, p []byte) ([]byte, error) {
	if !t.Translates() {
		return p, nil
	}
	if t.toClient.Ended {
		return dst, io.EOF
	}
	return t.rewrite(&t.toClient, dst, p)
}

// Buffered returns the memory that incomplete headers take.
func (t *Translator) Buffered() int { return cap(t.toEndpoint.Held) + cap(t.toClient.Held) }

// rewrite appends the translation of the next bytes of one direction to dst. The header of each packet is translated, and decides how many
// of the bytes after it are dropped and copied. An error ends the direction.
func (t *Translator) rewrite(d *direction, dst, p []byte) (_ []byte, err error) {
	for len(p) > 0 && !d.Ended {
		var used int
		switch {
		case d.Drop > 0:
			used = min(len(p), int(d.Drop))
			d.Drop -= uint32(used)
		case d.Copy > 0:
			used = min(len(p), int(d.Copy))
			d.Copy -= uint32(used)
			dst = append(dst, p[:used]...)
			if d.Codes {
				simplifyCodes(dst[len(dst)-used:])
			}
		case len(d.Held) == 0:
			dst, used, err = t.translateHeader(d, dst, p)
			if incomplete := used > len(p); incomplete { // used is then the number of bytes needed.
				d.Held = append(d.Held, p...)
				used = len(p)
			}
		default:
			dst, used, err = t.completeHeader(d, dst, p)
		}
		p = p[used:]
		d.Ended = err != nil
	}
	return dst, err
}

// completeHeader moves bytes from p to d.Held until the header is complete, and then translates it. taken is the number of bytes moved.
func (t *Translator) completeHeader(d *direction, dst, p []byte) (_ []byte, taken int, err error) {
	for {
		var need int
		dst, need, err = t.translateHeader(d, dst, d.Held)
		if need <= len(d.Held) {
			d.Held = nil // An idle connection holds no buffer.
			return dst, taken, err
		}
		if taken == len(p) {
			return dst, taken, nil
		}
		n := min(need-len(d.Held), len(p)-taken)
		d.Held = append(d.Held, p[taken:taken+n]...)
		taken += n
	}
}

// translateHeader appends the translation of the header at the start of b, sets d.Drop and d.Copy for the bytes after it, and returns its
// size. If b is too short, it changes nothing, and size is greater than len(b): the number of bytes needed to get further.
func (t *Translator) translateHeader(d *direction, dst, b []byte) (_ []byte, size int, err error) {
	if inSubscribe := d.Filters > 0; inSubscribe {
		return t.translateFilter(dst, b)
	}
	c := cursor{bytes: b, pos: 1, end: MaxHeld} // end is a placeholder until the length is read.
	length := c.readVarint()
	c.bodyStart = c.pos
	c.end = c.pos + length
	if c.complete() {
		if d == &t.toEndpoint {
			dst = t.translateClientHeader(dst, &c)
		} else {
			dst, err = t.translateEndpointHeader(dst, &c)
		}
	}
	switch {
	case c.malformed:
		return dst, 0, fmt.Errorf("%w of type %d", ErrMalformed, b[0]>>4)
	case err == io.EOF:
		return dst, 0, err
	}
	return dst, c.pos, nil
}

// cursor reads the fields at the start of a packet. Once a read has run out of bytes or has failed, further reads do nothing.
type cursor struct {
	bytes          []byte // The input, which may be shorter or longer than the packet.
	pos            int    // The end of the fields that were read. It exceeds len(bytes) if the last field is incomplete.
	bodyStart, end int    // The offsets at which the packet's body begins and ends.
	malformed      bool
}

// complete reports whether all fields that were read are valid and within the bytes.
func (c *cursor) complete() bool { return !c.malformed && c.pos <= len(c.bytes) }

// left returns the number of bytes of the packet that have not been read.
func (c *cursor) left() int { return c.end - c.pos }

// advance reads n bytes, and reports whether they are there. Reading beyond the end of the packet makes it malformed.
func (c *cursor) advance(n int) bool {
	if c.complete() {
		c.malformed = n > c.left()
		c.pos += n
	}
	return c.complete()
}

// skipString skips a string (MQTT 5.0 section 1.5.4).
func (c *cursor) skipString() bool {
	if !c.advance(2) {
		return false
	}
	length := binary.BigEndian.Uint16(c.bytes[c.pos-2:])
	return c.advance(int(length))
}

// readVarint reads a variable byte integer (MQTT 5.0 section 1.5.5).
func (c *cursor) readVarint() (value int) {
	for shift := 0; c.advance(1); shift += 7 {
		b := c.bytes[c.pos-1]
		value |= int(b&0x7f) << shift
		if b < 0x80 {
			break
		}
		c.malformed = shift == 3*7 // The fourth byte must be the last.
	}
	return value
}

// skipTopicAndID reads the fields of a PUBLISH that precede its properties, and reports whether they are complete. QoS 0 has no identifier.
func (c *cursor) skipTopicAndID() bool {
	const qosFlags = 0x06
	if !c.skipString() {
		return false
	}
	if c.bytes[0]&qosFlags == 0 {
		return true
	}
	return c.advance(packetIDSize)
}

// appendWithLength appends the fixed header with a new Remaining Length, and then the body up to the offset upTo.
func (c *cursor) appendWithLength(dst []byte, length, upTo int) []byte {
	dst = binary.AppendUvarint(append(dst, c.bytes[0]), uint64(length))
	return append(dst, c.bytes[c.bodyStart:upTo]...)
}
