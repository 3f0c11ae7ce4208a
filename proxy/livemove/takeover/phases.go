package takeover

import (
	"cmp"
	"encoding/binary"
	"errors"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// phase says what a Move waits for.
type phase uint8

const (
	pausing   phase = iota // the end of the client's current packet
	holding                // the old node's PINGRESP, and then the caller's logins
	accepted               // the bytes of the new node's CONNACK
	draining               // the end of the old connection
	replaying              // the new node's PINGRESP

	returning // no node has taken the client: the old node's PINGRESPs
	rescuing  // the caller's login with the will

	finished
)

// Patience is how many ticks a Move waits for the old node before it gives up. It waits longer where giving up ends the connection.
const Patience = 6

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
		m.completePacket(Client, Old, client)
		if _, decided := m.Ready(); !decided && m.session.atBoundary(client) {
			m.pingsAhead, m.phase = m.session.pings, holding
			m.pingOld()
		}
	case accepted:
		m.compareTerms()
	case draining:
		m.drain()
	case replaying:
		m.replay()
	case returning:
		m.goBack()
	}
}

func (m *Move) pingOld() {
	if m.pings++; m.pings == 1 {
		m.ticks, m.stalls = 0, 0
	}
	m.out[Old] = append(m.out[Old], mqtt.PingreqType, 0)
}

// keepAlive keeps the client and the old node from giving each other up while the client is held. A PINGREQ does not change the session, so
// it does no harm in a takeover. The old node gets none for a silent client.
func (m *Move) keepAlive() {
	if m.phase == holding && !m.closed[Client] && (m.heard || !m.Reads(Client)) {
		m.pingOld()
	}
	m.heard = false
	if m.phase == finished || m.session.Obstacle() != None || m.session.pings > 0 || !m.session.atBoundary(client) || !m.session.atBoundary(server) {
		return
	}
	kept, rest := m.in[Client][:0], m.in[Client]
	for {
		packet, _, err := mqtt.SplitPacket(rest)
		if err != nil {
			m.in[Client] = append(kept, rest...)
			return
		}
		if rest = rest[len(packet):]; packet[0] == mqtt.PingreqType {
			m.deliver([]byte{mqtt.PingrespType, 0})
		} else {
			kept = append(kept, packet...)
		}
	}
}

// readOld passes on the old node's packets, except for its DISCONNECT and the responses to pingOld.
func (m *Move) readOld() {
	if m.phase == rescuing {
		return
	}
	m.completePacket(Old, Client, server)
	for m.phase != finished {
		packet, body, problem := m.next(Old)
		switch {
		case problem != None:
			m.in[Old], m.closed[Old], m.result.Reason = nil, true, problem
			return
		case packet == nil:
			return
		case packet[0]>>4 == disconnect:
			m.farewell, m.takenOver = packet, len(body) > 0 && body[0] == sessionTakenOver
			m.in[Old], m.closed[Old] = nil, true
		case packet[0]>>4 != pingresp || m.pings == 0:
			m.deliver(packet)
		case m.pingsAhead > 0:
			m.pingsAhead--
			m.deliver(packet)
		default:
			m.pings--
		}
	}
}

func (m *Move) compareTerms() {
	packet, _, problem := m.next(New)
	if packet == nil {
		m.awaitNew(problem)
		return
	}
	_, properties, _ := parseConnack(packet, m.session.level)  // The caller has checked it,
	connect, _ := mqtt.SplitConnect([]byte(m.session.connect)) // and the Session this.
	if !newTerms(&connect, properties).honours(m.session.terms.Value()) {
		m.end(LimitsDiffer)
		return
	}
	m.out[New] = append(m.out[New], mqtt.PingreqType, 0)
	m.phase = draining
}

func (m *Move) drain() {
	switch {
	case !m.closed[Old]:
		m.awaitNew(None) // EMQX 5.10 and 6 send CONNACK before they end the old connection.
	case m.result.Reason != None, !m.session.atBoundary(server), !m.takenOver && (m.farewell != nil || m.session.terms.Value().Will):
		// The client has only a part of a packet, or the old node has ended the connection itself and may have published the will.
		m.fail(cmp.Or(m.result.Reason, OldNodeClosed), m.closed[New])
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
			m.fail(UnexpectedPacket, m.closed[New])
		}
	}
}

// deliverOnce passes on a PUBLISH of the new node, unless it repeats one that the client has. A repeated message is new to the client
// if the old connection lost its last bytes.
func (m *Move) deliverOnce(packet, body []byte) {
	if packet[0]&dupFlag != 0 && packet[0]&qosFlags != 0 {
		id, ok := packetID(body)
		if !ok {
			m.fail(UnexpectedPacket, m.closed[New])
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

// awaitNew fails the move if there is no point in waiting for the new node.
func (m *Move) awaitNew(problem Reason) {
	switch {
	case problem != None:
		m.fail(problem, m.closed[New])
	case m.closed[New]:
		m.fail(NewNodeClosed, true)
	case m.ticks >= 2*Patience:
		m.fail(TimedOut, true)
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
