package mqtt

// boundaryParser tracks where packets end in one direction of an MQTT stream, for a [Follower]. The zero value is at the start of a packet.
// It parses only the fixed headers (MQTT 5.0 section 2.1), and the reason codes of PUBREC and DISCONNECT.
type boundaryParser struct {
	left  uint32 // Remaining bytes of the body. Within a fixed header, the part of the length decoded so far.
	state state
	first byte // The first byte of the current packet: its type and flags.
	code  byte // The reason code of the latest DISCONNECT.
}

// state says what the next byte is. It is saved in [SavedStream] during an upgrade, so the values must not change.
type state uint8

const (
	inBody    state = iota // In a body, or between two packets if left is 0.
	inLength1              // The first byte of the Remaining Length field.
	inLength2
	inLength3
	inLength4
	inPubrecID1 // The first byte of the packet identifier of a PUBREC that has a reason code.
	inPubrecID2
	beforePubrecCode
	lost                 // Packet boundaries are unknown from now on.
	beforeDisconnectCode // The reason code of a DISCONNECT. It is saved as inBody, because the states of a SavedStream end with lost.
)

// skip advances by n bytes without parsing them. If n exceeds skippable, the state becomes lost.
func (b *boundaryParser) skip(n int) {
	if n < 0 || n > b.skippable() {
		b.state = lost
		return
	}
	b.left -= uint32(n)
}

// skippable returns how many of the next bytes need no parsing. It never goes beyond the current packet.
func (b *boundaryParser) skippable() int {
	if b.state != inBody {
		return 0
	}
	return int(b.left)
}

// atBoundary reports whether another packet may be inserted here.
func (b *boundaryParser) atBoundary() bool { return b.state == inBody && b.left == 0 }

// awaitsReasonCode reports whether the parser is in a PUBREC or DISCONNECT, before its reason code. It assumes that isLost is false.
func (b *boundaryParser) awaitsReasonCode() bool { return b.state >= inPubrecID1 }

func (b *boundaryParser) isLost() bool { return b.state == lost }

// readHeader reads the header of a packet, or as much of it as p has, and returns the rest of p. b.state is inBody once
// the header is complete.
func (b *boundaryParser) readHeader(p []byte) []byte {
	if b.state == inBody && len(p) >= 2 && p[1] < 0x80 { // Fast path: a complete header with a one-byte length.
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
