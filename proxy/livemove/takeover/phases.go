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

const (
	// newNodePatience is how many ticks a takeover may take after the new node has accepted the client.
	newNodePatience = 2 * Patience
	// returnPatience is how many ticks a client that is to stay waits for the old node's PINGRESPs.
	returnPatience = 3 * Patience
)

// Reason codes of DISCONNECT (MQTT 5.0 section 3.14.2.1).
const (
	normalDisconnection = 0x00
	sessionTakenOver    = 0x8e
)

// run does everything that the events so far allow. It goes on until a phase has to wait.
func (m *Move) run() {
	for m.phase != finished {
		before := m.phase
		m.readOld()
		m.step()
		if m.phase == before {
			return
		}
	}
}

// step does the work of the present phase. In the phases holding and rescuing, the work is the caller's.
func (m *Move) step() {
	switch m.phase {
	case pausing:
		m.pause()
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

// pause begins to hold the client at the end of its current packet, unless an obstacle has appeared by then.
func (m *Move) pause() {
	m.completePacket(Client, Old, client)
	if _, hasObstacle := m.Ready(); hasObstacle { // Before the client is held, Ready can only decide against a CONNECT.
		return
	}
	if !m.session.atBoundary(client) {
		return
	}
	m.clientPings = m.session.pings
	m.phase = holding
	m.pingOld()
}

// pingOld sends the old node a PINGREQ whose response is kept from the client. A new wait begins, unless a response is still outstanding.
func (m *Move) pingOld() {
	if m.ownPings == 0 {
		m.ticks, m.stalls = 0, 0
	}
	m.ownPings++
	m.out[Old] = append(m.out[Old], mqtt.PingreqType, 0)
}

// keepAlive keeps the client and the old node from giving each other up while the client is held. A PINGREQ does not change the session, so
// it does no harm in a takeover. The old node gets none for a silent client.
func (m *Move) keepAlive() {
	if m.phase == holding && m.clientSeemsAlive() {
		m.pingOld()
	}
	m.clientHeard = false
	if m.mayRespondToPings() {
		m.respondToPings()
	}
}

// clientSeemsAlive reports whether the client has sent something since the last tick, or could not because it is not being read.
func (m *Move) clientSeemsAlive() bool {
	if m.closed[Client] {
		return false
	}
	return m.clientHeard || !m.Reads(Client)
}

// mayRespondToPings reports whether the Move may respond to the client's PINGREQs in place of a node. Both directions must be between two
// packets, and the old node must have responded to the client's earlier PINGREQs.
func (m *Move) mayRespondToPings() bool {
	if m.phase == finished || m.session.Obstacle() != None {
		return false
	}
	betweenPackets := m.session.atBoundary(client) && m.session.atBoundary(server)
	return betweenPackets && m.session.pings == 0
}

// respondToPings removes the PINGREQs from the client's held packets, and sends the client a PINGRESP for each.
func (m *Move) respondToPings() {
	kept := m.in[Client][:0]
	rest := m.in[Client]
	for {
		packet, _, err := mqtt.SplitPacket(rest)
		if err != nil {
			m.in[Client] = append(kept, rest...)
			return
		}
		rest = rest[len(packet):]
		if packet[0] == mqtt.PingreqType {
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
	for {
		packet, body, problem := m.nextPacket(Old)
		if problem != None {
			m.result.Reason = problem
			m.ignoreOld()
			return
		}
		if packet == nil {
			return
		}
		switch packet[0] >> 4 {
		case disconnect:
			m.nodeDisconnect = packet
			m.oldSaidTakenOver = disconnectCode(body) == sessionTakenOver
			m.ignoreOld()
		case pingresp:
			m.assignPingresp(packet)
		default:
			m.deliver(packet)
		}
	}
}

// ignoreOld treats the old connection as closed, and drops what has not been used of it.
func (m *Move) ignoreOld() {
	m.in[Old] = nil
	m.closed[Old] = true
}

// assignPingresp gives a PINGRESP of the old node to whoever has sent the oldest open PINGREQ, the client or the Move.
func (m *Move) assignPingresp(packet []byte) {
	switch {
	case m.ownPings == 0:
		m.deliver(packet)
	case m.clientPings > 0:
		m.clientPings--
		m.deliver(packet)
	default:
		m.ownPings--
	}
}

// disconnectCode returns the reason code in the body of a DISCONNECT. A normal one may leave it out.
func disconnectCode(body []byte) byte {
	if len(body) == 0 {
		return normalDisconnection
	}
	return body[0]
}

// compareTerms reads the new node's CONNACK, and ends the connection if that node does not honour what the client was told by its first one.
func (m *Move) compareTerms() {
	packet, _, problem := m.nextPacket(New)
	if packet == nil {
		m.awaitNew(problem)
		return
	}
	_, properties, _ := parseConnack(packet, m.session.level)  // The caller has checked the CONNACK.
	connect, _ := mqtt.SplitConnect([]byte(m.session.connect)) // Session.Init has checked the CONNECT.
	offered := newTerms(&connect, properties)
	if !offered.honours(m.session.terms.Value()) {
		m.end(LimitsDiffer)
		return
	}
	m.out[New] = append(m.out[New], mqtt.PingreqType, 0)
	m.phase = draining
}

// drain waits for the end of the old connection. The move goes on only if the takeover has ended it, and no harm was done.
func (m *Move) drain() {
	if !m.closed[Old] {
		m.awaitNew(None) // EMQX 5.10 and 6 send CONNACK before they end the old connection.
		return
	}
	if !m.oldEndedHarmlessly() {
		m.fail(cmp.Or(m.result.Reason, OldNodeClosed), m.closed[New])
		return
	}
	m.in[Old] = nil
	m.nodeDisconnect = nil
	m.phase = replaying
}

// oldEndedHarmlessly reports whether the client can go on with the new node after the way in which the old connection has ended.
func (m *Move) oldEndedHarmlessly() bool {
	switch {
	case m.result.Reason != None: // The old node has sent a packet that could not be passed on.
		return false
	case !m.session.atBoundary(server): // The client has only a part of a packet.
		return false
	case m.oldSaidTakenOver:
		return true
	case m.nodeDisconnect != nil: // The old node has ended the connection for a reason of its own.
		return false
	}
	// The old node has closed without a reason. If that was not because of the takeover, it may have published the will.
	return !m.session.hasWill()
}

// replay passes on what the new node repeats of the session. The move has succeeded when that node's PINGRESP follows.
func (m *Move) replay() {
	for m.phase == replaying {
		packet, body, problem := m.nextPacket(New)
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
				continue // The node cannot serve the client, but its DISCONNECT may follow.
			}
			m.resume(New, Result{Outcome: Moved})
		case disconnect:
			m.nodeDisconnect = packet
			m.oldSaidTakenOver = false
			m.end(NewNodeClosed)
		default:
			m.fail(UnexpectedPacket, m.closed[New])
		}
	}
}

// deliverOnce passes on a PUBLISH of the new node, unless it repeats one that the client has. A repeated message is new to the client
// if the old connection lost its last bytes.
func (m *Move) deliverOnce(packet, body []byte) {
	repeated := packet[0]&dupFlag != 0 && hasPacketID(packet[0])
	if !repeated {
		m.deliver(packet)
		return
	}
	id, ok := packetID(body)
	if !ok {
		m.fail(UnexpectedPacket, m.closed[New])
		return
	}
	if m.session.awaits(id) {
		return
	}
	packet[0] &^= dupFlag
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
	case m.ticks >= newNodePatience:
		m.fail(TimedOut, true)
	}
}

// nextPacket takes the next packet of a node. It returns nil if that packet is not complete.
func (m *Move) nextPacket(from Peer) (packet, body []byte, problem Reason) {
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
	st := m.session.position(sender)
	if st.Step == firstByte {
		return
	}
	n := m.session.follow(sender, &st, m.in[from])
	m.session.setPosition(sender, st)
	m.out[to] = append(m.out[to], m.in[from][:n]...)
	m.in[from] = m.in[from][n:]
}

// deliver sends bytes to the client, and shows them to the session.
func (m *Move) deliver(p []byte) {
	m.session.FromServer(p)
	m.out[Client] = append(m.out[Client], p...)
}

// release sends the client's held bytes to a node.
func (m *Move) release(node Peer) {
	m.session.FromClient(m.in[Client])
	m.out[node] = append(m.out[node], m.in[Client]...)
	m.in[Client] = nil
}
