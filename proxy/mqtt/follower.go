package mqtt

// Packet types that belong to a QoS 2 exchange (MQTT 5.0 section 2.1.2).
const (
	publish = 3
	pubrec  = 5
	pubrel  = 6
	pubcomp = 7
)

// Flags in the first byte of a PUBLISH (MQTT 5.0 section 3.3.1).
const (
	dupFlag  = 0x08
	qosBits  = 0x06
	qos2Bits = 0x04
)

// Follower tracks both directions of an MQTT connection, to find a moment at which it can be closed without truncating anything: between
// two packets from the server, without an unfinished QoS 2 exchange. It also counts messages, which are PUBLISH packets. The relay passes
// it the relayed bytes. These may include CONNECT and CONNACK, but need not. The zero value is ready for use.
//
// It counts exchanges without their packet identifiers, so it is correct only if both ends follow the specification:
//
//   - An exchange begins with a PUBLISH, and ends with a PUBCOMP, or with a PUBREC whose reason code is 0x80 or higher.
//   - An exchange that began on an earlier connection counts from its first packet on this connection. That packet is either a PUBLISH
//     with DUP that precedes every PUBLISH without DUP, or a PUBREL that follows no PUBREC.
//   - Any other PUBLISH with DUP is a retransmission, and is not counted again. Only peers before 5.0 send these.
//
// An exchange that a peer never finishes stays open, so callers need a deadline. If a peer needlessly repeats an acknowledgement, an
// exchange may count as finished too early. A close then interrupts it, as any loss of the connection would, and it continues after the
// next CONNECT if there is a session.
//
// Bytes that are still in sockets and buffers may begin an exchange that the Follower does not know yet.
type Follower struct {
	client, server                   boundaryParser
	clientExchanges, serverExchanges exchanges // by the sender of the message
}

// FromClient parses the next bytes from the client, and returns the number of new PUBLISH packets. A packet counts as soon as its fixed
// header is complete. ok is false if the stream cannot be followed any more.
func (f *Follower) FromClient(p []byte) (messages int, ok bool) {
	return f.client.follow(p, &f.clientExchanges, &f.serverExchanges)
}

// FromServer is like FromClient, for bytes from the server.
func (f *Follower) FromServer(p []byte) (messages int, ok bool) {
	return f.server.follow(p, &f.serverExchanges, &f.clientExchanges)
}

// ClientSkippable returns how many of the next bytes from the client need not be passed to FromClient.
func (f *Follower) ClientSkippable() int { return f.client.skippable() }

// SkipClient advances by n bytes from the client without parsing them. n must not exceed ClientSkippable.
func (f *Follower) SkipClient(n int) { f.client.skip(n) }

// ServerSkippable is like ClientSkippable, for bytes from the server.
func (f *Follower) ServerSkippable() int { return f.server.skippable() }

// SkipServer is like SkipClient, for bytes from the server.
func (f *Follower) SkipServer(n int) { f.server.skip(n) }

// AtServerBoundary reports whether a packet may be inserted after the last one from the server.
func (f *Follower) AtServerBoundary() bool { return f.server.atBoundary() }

// AtClientBoundary reports whether the last packet from the client is complete.
func (f *Follower) AtClientBoundary() bool { return f.client.atBoundary() }

// ClientLeft reports whether the last packet from the client is DISCONNECT.
func (f *Follower) ClientLeft() bool { return f.client.first&0xf0 == DisconnectType }

// ServerLeft reports whether the last packet from the server is DISCONNECT.
func (f *Follower) ServerLeft() bool { return f.server.first&0xf0 == DisconnectType }

// QoS2Open reports whether a QoS 2 exchange in either direction is unfinished. It is true if a stream cannot be
// followed any more.
func (f *Follower) QoS2Open() bool {
	return f.clientExchanges.open > 0 || f.serverExchanges.open > 0 || f.client.isLost() || f.server.isLost()
}

// follow parses the next bytes from one side, and counts its PUBLISH packets. own has the exchanges of the messages that this side
// publishes. other has the exchanges of the messages that it acknowledges.
func (b *boundaryParser) follow(p []byte, own, other *exchanges) (messages int, ok bool) {
	for b.state != lost {
		if b.awaitsReasonCode() {
			if p = b.readReasonCode(p, other); len(p) == 0 {
				break
			}
		}
		if b.state == inBody {
			if n := int(b.left); n < len(p) {
				p, b.left = p[n:], 0
			} else {
				b.left = uint32(n - len(p))
				return messages, true
			}
		}
		p = b.readHeader(p)
		if b.state != inBody {
			break
		}
		switch b.first >> 4 {
		case publish:
			messages++
			if b.first&qosBits == qos2Bits {
				own.onPublish(b.first&dupFlag != 0)
			}
		case pubrec:
			if b.left >= 3 { // A reason code follows the identifier. There is none before 5.0, and 5.0 may omit it for success.
				b.state = inPubrecID1
			} else {
				other.onPubrec(0)
			}
		case pubrel:
			own.onPubrel()
		case pubcomp:
			other.end()
		case DisconnectType >> 4:
			b.code = 0
			if b.left > 0 {
				b.state = beforeDisconnectCode
			}
		}
	}
	return messages, b.state != lost
}

// readReasonCode reads up to the reason code, and returns the rest of p.
func (b *boundaryParser) readReasonCode(p []byte, other *exchanges) []byte {
	if b.state != beforeDisconnectCode {
		return b.readPubrecCode(p, other)
	}
	if len(p) == 0 {
		return nil
	}
	b.code, b.state = p[0], inBody
	b.left--
	return p[1:]
}

// readPubrecCode reads the packet identifier and the reason code of a PUBREC (MQTT 5.0 section 3.5.2), or as much of them
// as p has, and returns the rest of p.
func (b *boundaryParser) readPubrecCode(p []byte, other *exchanges) []byte {
	for i, c := range p {
		b.left--
		if b.state == beforePubrecCode {
			b.state = inBody
			other.onPubrec(c)
			return p[i+1:]
		}
		b.state++ // From inPubrecID1 to inPubrecID2 to beforePubrecCode.
	}
	return nil
}

// exchanges counts the QoS 2 exchanges of the messages from one side.
type exchanges struct {
	open       uint16 // unfinished exchanges; stays at its maximum once reached
	unreleased uint8  // PUBRECs without a PUBREL yet; stays at its maximum once reached
	sawNonDup  bool   // a PUBLISH without DUP was seen
}

// onPublish begins an exchange, unless the PUBLISH is a retransmission by the rules in [Follower].
func (e *exchanges) onPublish(dup bool) {
	if !dup {
		e.sawNonDup = true
	} else if e.sawNonDup {
		return
	}
	e.begin()
}

func (e *exchanges) onPubrec(code byte) {
	switch {
	case code >= 0x80:
		e.end()
	case e.unreleased < 0xff:
		e.unreleased++
	}
}

func (e *exchanges) onPubrel() {
	switch {
	case e.unreleased == 0: // The exchange began on an earlier connection.
		e.begin()
	case e.unreleased < 0xff:
		e.unreleased--
	}
}

func (e *exchanges) begin() {
	if e.open < 0xffff {
		e.open++
	}
}

func (e *exchanges) end() {
	if e.open > 0 && e.open < 0xffff {
		e.open--
	}
}
