package takeover

import (
	"encoding/binary"
	"errors"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// phase says what a Move waits for.
type phase uint8

const (
	pausing    phase = iota // the end of the client's current packet
	settling                // the old node's PINGRESP
	connecting              // the new node's CONNACK
	draining                // the end of the old connection
	replaying               // the new node's PINGRESP

	checking // the new node found no session: the old node's PINGRESP, which shows that the session is still there
	leaving  // the new node's close, which shows that it has dropped its copy of the will

	rescuing   // the new node may have died with the will: a second connection to the old node
	depositing // the CONNACK on that connection, whose close then publishes the will

	finished
)

// How many calls of Timeout a Move waits. It gives up early while the client can still stay, and keeps the last interval for the will.
const (
	timeoutsToStay = 1 + iota
	timeoutsToFail
	timeoutsToEnd
)

// sessionTakenOver is a reason code of DISCONNECT (MQTT 5.0 section 3.14.2.1).
const sessionTakenOver = 0x8e

// run does everything that the events so far allow.
func (m *Move) run() {
	for previous := finished; m.phase != previous && m.phase != finished; {
		previous = m.phase
		if m.readOld(); m.phase == previous {
			m.step()
		}
	}
}

func (m *Move) step() {
	switch m.phase {
	case pausing:
		m.pause()
	case settling:
		m.settle()
	case connecting:
		m.readConnack()
	case draining:
		m.drain()
	case replaying:
		m.replay()
	case checking:
		m.check()
	case leaving:
		if m.closed[New] || m.timeouts >= timeoutsToEnd {
			m.stay(SessionMissing)
		}
	case rescuing, depositing:
		if m.timeouts >= timeoutsToEnd || m.phase == depositing && (len(m.in[New]) > 0 || m.closed[New]) {
			m.end(m.result.Reason)
		}
	}
}

func (m *Move) pause() {
	m.completePacket(Client, Old, client)
	switch reason := m.doubt(); {
	case reason != None || m.closed[Old]:
		m.stay(reason)
	case m.session.atBoundary(client):
		m.pingOld(settling)
	}
}

// settle lets the client go on if the move is given up. The Move must still wait, to keep its PINGRESP from the client.
func (m *Move) settle() {
	if m.result.Reason == None {
		m.result.Reason = m.doubt()
	}
	switch {
	case m.closed[Old]:
		m.end(OldNodeClosed)
	case m.timeouts >= timeoutsToEnd:
		m.end(TimedOut)
	case m.result.Reason != None:
		m.release(Old)
	}
}

// doubt returns a reason not to send the CONNECT, or None.
func (m *Move) doubt() Reason {
	switch {
	case m.session.Obstacle() != None:
		return m.session.Obstacle()
	case m.closed[Client]:
		return Closing
	case m.closed[New]:
		return NewNodeClosed
	case len(m.in[New]) > 0:
		return UnexpectedPacket
	case m.timeouts >= timeoutsToStay:
		return TimedOut
	}
	return None
}

func (m *Move) pingOld(next phase) {
	m.out[Old] = append(m.out[Old], mqtt.PingreqType, 0)
	m.pingsAhead, m.phase = m.session.pings, next
}

// oldResponded handles the response to pingOld.
func (m *Move) oldResponded() {
	switch {
	case m.phase == settling && m.result.Reason != None:
		m.stay(m.result.Reason)
	case m.phase == settling:
		m.out[New] = []byte(m.session.connect)
		m.connectSent, m.phase = true, connecting
	default:
		m.out[New] = append(m.out[New], m.discard()...)
		m.phase = leaving
	}
}

// discard returns the DISCONNECT that clears the will, and in MQTT 5 also ends the session.
func (m *Move) discard() []byte {
	if m.session.level == mqtt.Level5 {
		return []byte{mqtt.DisconnectType, 7, 0, 5, byte(mqtt.SessionExpiry), 0, 0, 0, 0}
	}
	return []byte{mqtt.DisconnectType, 0}
}

// readOld passes on the old node's packets, except for its DISCONNECT and the responses to pingOld.
func (m *Move) readOld() {
	if m.phase == rescuing || m.phase == depositing {
		return
	}
	m.completePacket(Old, Client, server)
	for m.phase != finished {
		packet, body, problem := m.next(Old)
		switch {
		case problem != None:
			m.in[Old], m.closed[Old] = nil, true
			m.fail(problem)
			return
		case packet == nil:
			return
		case packet[0]>>4 == disconnect:
			m.farewell, m.takenOver = packet, len(body) > 0 && body[0] == sessionTakenOver
			m.in[Old], m.closed[Old] = nil, true
		case packet[0]>>4 != pingresp || m.phase != settling && m.phase != checking:
			m.deliver(packet)
		case m.pingsAhead > 0:
			m.pingsAhead--
			m.deliver(packet)
		default:
			m.oldResponded()
		}
	}
}

func (m *Move) readConnack() {
	packet, _, problem := m.next(New)
	if packet == nil {
		m.awaitNew(problem)
		return
	}
	connack, properties, ok := parseConnack(packet, m.session.level)
	connect, _ := mqtt.SplitConnect([]byte(m.session.connect)) // The Session has checked it.
	switch {
	case !ok:
		m.fail(UnexpectedPacket)
	case connack.ReasonCode != 0: // Authentication precedes the takeover, so the old connection is intact.
		m.stay(Refused)
	case !connack.SessionPresent:
		m.pingOld(checking)
	case !newTerms(&connect, properties).honours(m.session.terms.Value()):
		m.fail(LimitsDiffer)
	default:
		m.out[New] = append(m.out[New], mqtt.PingreqType, 0)
		m.phase = draining
	}
}

func (m *Move) drain() {
	switch {
	case !m.closed[Old]:
		m.awaitNew(None) // EMQX 5.10 and 6 send CONNACK before they end the old connection.
	case !m.session.atBoundary(server), !m.takenOver && (m.farewell != nil || m.session.terms.Value().Will):
		// The client has only a part of a packet, or the old node has ended the connection itself and may have published the will.
		m.fail(OldNodeClosed)
	default:
		m.in[Old], m.farewell, m.phase = nil, nil, replaying
	}
}

func (m *Move) replay() {
	for m.phase == replaying {
		packet, body, problem := m.next(New)
		if packet == nil {
			m.awaitNew(problem)
			return
		}
		switch packet[0] >> 4 {
		case publish:
			m.deliverOnce(packet, body)
		case pubrel: // The old node responded to every PUBREC before its PINGRESP, so the client has this one.
		case pingresp:
			if m.closed[New] {
				continue // to its DISCONNECT, if there is one
			}
			m.resume(New, Result{Outcome: Moved})
		case disconnect:
			m.farewell, m.takenOver = packet, false
			m.end(NewNodeClosed)
		default:
			m.fail(UnexpectedPacket)
		}
	}
}

// deliverOnce passes on a PUBLISH of the new node, unless it repeats one that the client has. A repeated message is new to the client
// if the old connection lost its last bytes.
func (m *Move) deliverOnce(packet, body []byte) {
	if packet[0]&dupFlag != 0 && packet[0]&qosFlags != 0 {
		id, ok := packetID(body)
		if !ok {
			m.fail(UnexpectedPacket)
			return
		}
		if m.session.awaits(id) {
			return
		}
		packet[0] &^= dupFlag
	}
	m.deliver(packet)
}

// packetID returns the identifier that follows the topic of a PUBLISH.
func packetID(body []byte) (uint16, bool) {
	if len(body) < 2 {
		return 0, false
	}
	start := 2 + int(binary.BigEndian.Uint16(body))
	if len(body) < start+2 {
		return 0, false
	}
	return binary.BigEndian.Uint16(body[start:]), true
}

func (m *Move) check() {
	// If the new node has closed, it may have published its copy of the will, so the client has to announce itself again.
	if m.closed[Old] || m.closed[New] && m.session.terms.Value().Will || m.timeouts >= timeoutsToFail {
		m.fail(SessionMissing)
	}
}

// awaitNew fails the move if there is no point in waiting for the new node.
func (m *Move) awaitNew(problem Reason) {
	switch {
	case problem != None:
		m.fail(problem)
	case m.closed[New]:
		m.fail(NewNodeClosed)
	case m.timeouts >= timeoutsToFail:
		m.fail(TimedOut)
	}
}

// next takes the next packet of a node. It returns nil if that packet is not complete.
func (m *Move) next(from Peer) (packet, body []byte, problem Reason) {
	packet, body, err := mqtt.SplitPacket(m.in[from])
	switch {
	case err == nil:
		m.in[from] = m.in[from][len(packet):]
	case !errors.Is(err, mqtt.ErrIncomplete):
		problem = UnexpectedPacket
	case len(m.in[from]) > maxPacket:
		problem = PacketTooLarge
	}
	return packet, body, problem
}

// completePacket passes on the rest of a packet that began before the move.
func (m *Move) completePacket(from, to Peer, sender side) {
	if st := m.session.position(sender); st.Step != firstByte {
		n := m.session.follow(sender, &st, m.in[from])
		m.session.setPosition(sender, st)
		m.out[to] = append(m.out[to], m.in[from][:n]...)
		m.in[from] = m.in[from][n:]
	}
}

func (m *Move) deliver(p []byte) {
	m.session.FromServer(p)
	m.out[Client] = append(m.out[Client], p...)
}

// release passes on what was held back of the client.
func (m *Move) release(node Peer) {
	m.session.FromClient(m.in[Client])
	m.out[node] = append(m.out[node], m.in[Client]...)
	m.in[Client] = nil
}
