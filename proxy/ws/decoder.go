package ws

import (
	"crypto/rand"
	"slices"
)

// Decoder extracts the payload from the frames of one side of a WebSocket, for code that has to read or change the MQTT packets, such as a
// live move or a health check. It must start between two messages.
type Decoder struct {
	frames       frameParser
	partial      []byte // the header or the control frame that is not complete yet
	wasInMessage bool   // a fragmented message was incomplete when partial began
}

// NewDecoder returns a decoder for the frames of a client, or else for those of a server.
func NewDecoder(fromClient bool) *Decoder {
	if fromClient {
		return &Decoder{frames: frameParser{flags: sentByClient}}
	}
	return new(Decoder)
}

// Decode returns the payload in p, and the pong frames that answer the pings in p. ok is false after a close frame or an invalid frame.
func (d *Decoder) Decode(p []byte) (payload, pongs []byte, ok bool) {
	for len(p) > 0 && !d.frames.stopped() {
		var control []byte
		if payload, control, p = d.next(payload, p); len(control) > 0 && control[0]&opcodeBits == opPing {
			pongs = d.appendPong(pongs, control)
		}
	}
	return payload, pongs, !d.frames.stopped()
}

// Rewrite decodes p, the next bytes from a client, passes the payload to edit, and appends the result to dst in new frames. Control frames
// keep their position. From an invalid frame on, everything is passed on unchanged, so that the receiver sees the fault.
func (d *Decoder) Rewrite(dst, p []byte, edit func(payload []byte) []byte) []byte {
	var payload, control []byte
	for len(p) > 0 && !d.frames.stopped() {
		payload, control, p = d.next(payload, p)
		if collectMore := len(control) == 0 && len(p) > 0 && !d.frames.stopped(); collectMore {
			continue
		}
		if edited := edit(payload); len(edited) > 0 {
			dst = AppendClientFrame(dst, edited)
		}
		dst, payload = append(dst, control...), payload[:0]
	}
	if d.frames.broken() {
		dst, d.partial = append(dst, d.partial...), nil
	}
	return append(dst, p...)
}

// next consumes the start of p. If p starts with message data, next appends that data to payload. Otherwise it consumes one byte of a
// header or a control frame. controlFrame is the control frame that this byte completes, if any; it is valid until the next call.
func (d *Decoder) next(payload, p []byte) (newPayload, controlFrame, rest []byte) {
	f := &d.frames
	if f.messageLeft() > 0 {
		payload, rest = f.appendPayload(payload, p)
		return payload, nil, rest
	}
	if len(d.partial) == 0 {
		d.wasInMessage = f.flags&messageOpen != 0
	}
	d.partial = append(d.partial, p[0])
	f.next(p[:1])
	isControl := f.flags&inControlFrame != 0
	dataHeaderEnded := !isControl && f.state == inPayload
	controlFrameEnded := f.state == closed || isControl && f.state == inPayload && f.left == 0
	if dataHeaderEnded || controlFrameEnded {
		if isControl {
			controlFrame = d.partial
		}
		d.partial = d.partial[:0]
	}
	return payload, controlFrame, p[1:]
}

// appendPong answers the ping that has just ended (RFC 6455 section 5.5.3).
func (d *Decoder) appendPong(dst, ping []byte) []byte {
	data := ping[len(ping)-int(ping[1]&0x7f):]
	d.frames.unmask(data, data)
	if d.frames.flags&sentByClient == 0 {
		return appendMasked(dst, opPong, data)
	}
	return appendServerPong(dst, data)
}

// Remainder returns the bytes to send to the peer when the caller stops decoding and starts forwarding frames unchanged. So far, the caller
// has sent the payload in complete messages of its own. So the result is a new frame header for the rest of the current message, if any,
// followed by any incomplete header or control frame.
func (d *Decoder) Remainder() []byte {
	f := &d.frames
	if f.stopped() {
		return nil
	}
	firstByte := byte(opBinary)
	payloadLeft, moreFragments := f.left, f.flags&messageOpen != 0
	if len(d.partial) > 0 { // Within a message, an empty first fragment makes the next continuation frame valid.
		payloadLeft, moreFragments = 0, d.wasInMessage
	}
	if !moreFragments {
		if payloadLeft == 0 {
			return slices.Clone(d.partial)
		}
		firstByte |= finalBit
	}
	var key [4]byte
	for i := range key { // Rotate the key, so that it fits the next byte of the payload.
		key[i] = f.key[(int(f.keyIndex)+i)&3]
	}
	header := appendClientHeader(nil, firstByte, payloadLeft, key)
	if f.flags&sentByClient == 0 { // A server's header has no mask.
		header = header[:len(header)-len(key)]
		header[1] &^= maskBit
	}
	return append(header, d.partial...)
}

// AppendClientFrame appends a masked binary frame, as a client sends it.
func AppendClientFrame(dst, payload []byte) []byte { return appendMasked(dst, opBinary, payload) }

func appendMasked(dst []byte, opcode byte, payload []byte) []byte {
	var key [4]byte
	rand.Read(key[:])
	dst = slices.Grow(appendClientHeader(dst, finalBit|opcode, uint64(len(payload)), key), len(payload))
	for i, c := range payload {
		dst = append(dst, c^key[i&3])
	}
	return dst
}
