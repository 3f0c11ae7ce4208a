package mqtt

// boundary follows one direction of an MQTT stream and knows where its packets end. The zero value is ready at the
// start of any packet. It reads the fixed headers (MQTT 5.0 section 2.1), and of PUBREC and DISCONNECT the reason code.
type boundary struct {
	left  uint32 // bytes of the body to come; within a header, the length as far as it is read
	state state
	first byte // of the current packet: its type and flags
	code  byte // of the latest DISCONNECT
}

// state is also part of [SavedStream], so the values must not change.
type state uint8

const (
	inBody    state = iota // or between packets, if left is 0
	inLength1              // the next byte of a header is the first of its length
	inLength2
	inLength3
	inLength4
	beforeCode3 // in the body of a PUBREC, 3 bytes before the end of its reason code
	beforeCode2
	beforeCode1
	lost
	beforeDisconnectCode // It is saved as inBody, because older versions do not know it.
)

// skip accounts for n bytes that were not shown, at most skippable. With more the stream is lost.
func (b *boundary) skip(n int) {
	if n < 0 || n > b.skippable() {
		b.state = lost
		return
	}
	b.left -= uint32(n)
}

// skippable returns how many of the next bytes need not be shown, all of them of the current packet.
func (b *boundary) skippable() int {
	if b.state != inBody {
		return 0
	}
	return int(b.left)
}

// atBoundary reports whether another packet may be inserted here.
func (b *boundary) atBoundary() bool { return b.state == inBody && b.left == 0 }

// isLost reports whether the stream broke the rules. Where its packets end is not known from then on.
func (b *boundary) isLost() bool { return b.state == lost }

// header reads the header of a packet, or as much of it as p has, and returns the rest of p. b.state is inBody once
// the header is complete.
func (b *boundary) header(p []byte) []byte {
	if b.state == inBody && len(p) >= 2 && p[1] < 0x80 { // nearly all
		b.first, b.left = p[0], uint32(p[1])
		return p[2:]
	}
	for i, c := range p {
		if b.state == inBody {
			b.first, b.left, b.state = c, 0, inLength1
			continue
		}
		b.left |= uint32(c&0x7f) << (7 * (b.state - inLength1))
		switch {
		case c < 0x80:
			b.state = inBody
			return p[i+1:]
		case b.state == inLength4: // MQTT 5.0 section 1.5.5
			b.state = lost
			return nil
		}
		b.state++
	}
	return nil
}
