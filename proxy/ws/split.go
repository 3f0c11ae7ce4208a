package ws

import "encoding/binary"

// Split cuts a client's frames after n bytes of payload, to separate CONNECT from what follows it. [ReadConnect] must have checked b, which
// must hold at least these n bytes. The last frame of b need not be complete.
//
// Frame headers are changed or added so that first ends a WebSocket message and rest begins a new message. Servers such as EMQX read
// nothing of a fragmented message before its end.
func Split(b []byte, n int) (first, rest []byte) {
	left := uint64(n)
	for start := 0; ; {
		size, length, key := parseClientHeader(b[start:])
		payloadStart, final := start+size, b[start]&finalBit
		switch {
		case b[start]&0x08 != 0: // a control frame
			start = payloadStart + int(length)
		case left > length: // The cut is in a later frame.
			left -= length
			start = payloadStart + int(length)
		case left == length && final != 0: // The cut is between two messages.
			end := payloadStart + int(length)
			return b[:end:end], b[end:]
		case left == length: // The cut is between two fragments. Empty frames end the message and begin the next.
			end := payloadStart + int(length)
			first = appendClientHeader(b[:end:end], finalBit|opContinuation, 0, key)
			return first, append(appendClientHeader(nil, opBinary, 0, key), b[end:]...)
		default: // The cut is inside this frame, which becomes two frames.
			end := payloadStart + int(left)
			first = appendClientHeader(b[:start:start], b[start]|finalBit, left, key)
			first = append(first, b[payloadStart:end]...)
			for i := range key { // Rotate the masking key, so that it fits the first byte after the cut.
				key[i] = b[payloadStart-4+(int(left&3)+i)&3]
			}
			return first, append(appendClientHeader(nil, final|opBinary, length-left, key), b[end:]...)
		}
	}
}

const (
	finalBit = 0x80 // in the first byte of a frame
	maskBit  = 0x80 // in the second byte
)

// parseClientHeader returns the size of the frame header at the start of b, the payload's length, and the masking key.
func parseClientHeader(b []byte) (size int, length uint64, key [4]byte) {
	size, length = 2, uint64(b[1]&0x7f)
	switch length {
	case 126:
		size, length = 4, uint64(binary.BigEndian.Uint16(b[2:]))
	case 127:
		size, length = 10, binary.BigEndian.Uint64(b[2:])
	}
	return size + 4, length, [4]byte(b[size:])
}

func appendClientHeader(dst []byte, first byte, length uint64, key [4]byte) []byte {
	dst = append(dst, first)
	switch {
	case length < 126:
		dst = append(dst, maskBit|byte(length))
	case length < 1<<16:
		dst = binary.BigEndian.AppendUint16(append(dst, maskBit|126), uint16(length))
	default:
		dst = binary.BigEndian.AppendUint64(append(dst, maskBit|127), length)
	}
	return append(dst, key[:]...)
}

// NextByte returns the first byte of message data in a client's frames, unmasked. ok is false if b has no such data.
func NextByte(b []byte) (next byte, ok bool) {
	f := frameParser{flags: sentByClient}
	for len(b) > 0 {
		var payload []byte
		if payload, b = f.next(b); len(payload) > 0 {
			return payload[0] ^ f.key[0], true
		}
	}
	return 0, false
}
