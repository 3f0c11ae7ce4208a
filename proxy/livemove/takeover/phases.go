package takeover

import (
	"cmp"
	"encoding/binary"
	"errors"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// phase is the state of a [Move], which moves a connected client from the old EMQX node to a new node. The caller logs in at the new node
// with the client's id, and MQTT's session takeover then ends the old connection. The Move sends PINGREQs of its own, because a PINGRESP
// shows that a node has processed everything before it.
//
// A successful move runs through the first five phases in order. In all but the first, the client is held: its packets are buffered
// instead of forwarded.
type phase uint8

const (
	pausing        phase = iota // Waits for the end of the client's current packet.
	loggingIn                   // Waits for the old node's PINGRESP, and then for the caller's logins at other nodes.
	readingConnack              // A login has succeeded. Waits for the caller to pass in its CONNACK.
	draining                    // Waits for the old connection to end.
	replaying                   // Waits for the new node's PINGRESP, which follows its retransmissions.

	returning    // No node has taken the client. Waits for the old node's PINGRESPs.
	rescuingWill // The new node may have crashed and lost the client's will. Waits for the caller; see [Move.WantsRescue].

	finished
)

// Patience is a timeout in ticks: the wait for the old node's PINGRESP before each login. [Move.Tick] is called about twice a second. The
// timeouts below are longer, because the client loses its connection if one of them expires.
const Patience = 6

const (
	// newNodeTimeoutTicks is how many ticks a takeover may take after the new node has accepted the client.
	newNodeTimeoutTicks = 2 * Patience
	// returnTimeoutTicks is the timeout for the old node's PINGRESPs in the phase returning. Other data can restart it; see [Move.Tick].
	returnTimeoutTicks = 3 * Patience
)

// Reason codes of DISCONNECT (MQTT 5.0 section 3.14.2.1).
const (
	normalDisconnection = 0x00
	sessionTakenOver    = 0x8e
)

// run advances through the phases until one has to wait for another event.
func (m *Move) run() {
	for m.phase != finished {
		previous := m.phase
		m.readOld()
		m.step()
		if m.phase == previous {
			return
		}
	}
}

// step does the work of the present phase. In the phases loggingIn and rescuingWill, the work is the caller's.
func (m *Move) step() {
	switch m.phase {
	case pausing:
		m.pause()
	case readingConnack:
		m.checkConnack()
	case draining:
		m.drain()
	case replaying:
		m.replay()
	case returning:
		m.returnToOld()
	}
}

// pause begins to hold the client at the end of its current packet, unless the move has become impossible by then.
func (m *Move) pause() {
	m.completePacket(Client, Old, clientToNode)
	if obstacle, _ := m.Ready(); obstacle != None {
		return // The caller gets the obstacle from Ready too, and gives up.
	}
	if !m.session.atBoundary(clientToNode) {
		return
	}
	m.clientPingsAhead = m.session.pings // Unanswered pings that precede the Move's own.
	m.phase = loggingIn
	m.pingOld()
}

// pingOld sends the old node a PINGREQ whose response the client will not see. The timeout restarts, unless a ping is still in flight.
func (m *Move) pingOld() {
	if m.ownPings == 0 {
		m.ticks, m.stalledTicks = 0, 0
	}
	m.ownPings++
	m.out[Old] = append(m.out[Old], mqtt.PingreqType, 0)
}

// keepAlive prevents keepalive timeouts on both sides while the client is held. It pings the old node on behalf of a client that is still
// active, and responds to the client's pings. A PINGREQ does not change the session, so it does no harm in a takeover.
func (m *Move) keepAlive() {
	if m.phase == loggingIn && m.clientSeemsAlive() {
		m.pingOld()
	}
	m.clientSent = false
	if m.mayRespondToPings() {
		m.respondToPings()
	}
}

// clientSeemsAlive reports whether the client has sent something since the last tick, or the caller has stopped reading from it.
func (m *Move) clientSeemsAlive() bool {
	if m.closed[Client] {
		return false
	}
	return m.clientSent || !m.Reads(Client)
}

// mayRespondToPings reports whether the Move may respond to the client's PINGREQs in place of a node. Both directions must be between two
// packets, and the old node must have responded to the client's earlier PINGREQs.
func (m *Move) mayRespondToPings() bool {
	if m.phase == finished || m.session.Obstacle() != None {
		return false
	}
	betweenPackets := m.session.atBoundary(clientToNode) && m.session.atBoundary(nodeToClient)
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
			m.sendToClient([]byte{mqtt.PingrespType, 0})
		} else {
			kept = append(kept, packet...)
		}
	}
}

// readOld passes on the old node's packets, except for its DISCONNECT and the responses to pingOld.
func (m *Move) readOld() {
	if m.phase == rescuingWill {
		return
	}
	m.completePacket(Old, Client, nodeToClient)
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
			m.oldReportedTakeover = disconnectCode(body) == sessionTakenOver
			m.ignoreOld()
		case pingresp:
			m.routePingresp(packet)
		default:
			m.sendToClient(packet)
		}
	}
}

// ignoreOld treats the old connection as closed, and drops its unprocessed bytes.
func (m *Move) ignoreOld() {
	m.in[Old] = nil
	m.closed[Old] = true
}

// routePingresp gives a PINGRESP of the old node to whoever has sent the oldest open PINGREQ, the client or the Move.
func (m *Move) routePingresp(packet []byte) {
	switch {
	case m.ownPings == 0:
		m.sendToClient(packet)
	case m.clientPingsAhead > 0:
		m.clientPingsAhead--
		m.sendToClient(packet)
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

// checkConnack reads the new node's CONNACK, and ends the connection if its limits or timeouts conflict with the client's first CONNACK.
// Otherwise it pings the new node, and begins draining.
func (m *Move) checkConnack() {
	packet, _, problem := m.nextPacket(New)
	if packet == nil {
		m.endIfNewFailed(problem)
		return
	}
	_, properties, _ := parseConnack(packet, m.session.level)  // The caller has checked the CONNACK.
	connect, _ := mqtt.SplitConnect([]byte(m.session.connect)) // Session.Init has checked the CONNECT.
	offered := newNegotiatedParams(&connect, properties)
	agreed := m.session.negotiated.Value()
	if !offered.honours(agreed) {
		m.end(LimitsDiffer)
		return
	}
	m.out[New] = append(m.out[New], mqtt.PingreqType, 0)
	m.phase = draining
}

// drain waits for the end of the old connection. The move continues only if that connection has ended cleanly.
func (m *Move) drain() {
	if !m.closed[Old] {
		m.endIfNewFailed(None) // EMQX 5.10 and 6 send CONNACK before they end the old connection.
		return
	}
	if !m.oldEndedCleanly() {
		newMayHaveDied := m.closed[New]
		m.endOrRescueWill(cmp.Or(m.result.Reason, OldNodeClosed), newMayHaveDied)
		return
	}
	m.in[Old] = nil
	m.nodeDisconnect = nil
	m.phase = replaying
}

// oldEndedCleanly reports whether the old connection has ended in a way that lets the client continue with the new node.
func (m *Move) oldEndedCleanly() bool {
	switch {
	case m.result.Reason != None: // The old node has sent a packet that could not be passed on.
		return false
	case !m.session.atBoundary(nodeToClient): // The client has only a part of a packet.
		return false
	case m.oldReportedTakeover:
		return true
	case m.nodeDisconnect != nil: // The old node has ended the connection for a reason of its own.
		return false
	}
	// The old node has closed without a reason. If that was not because of the takeover, it may have published the will.
	return !m.session.hasWill()
}

// replay passes on the messages that the new node retransmits after the takeover. The move has succeeded when its PINGRESP follows.
func (m *Move) replay() {
	for m.phase == replaying {
		packet, body, problem := m.nextPacket(New)
		if packet == nil {
			m.endIfNewFailed(problem)
			return
		}
		switch packet[0] >> 4 {
		case publish:
			m.deliverOnce(packet, body)
		case pubrel: // The old node responded to every PUBREC before its PINGRESP, so the client already has this PUBREL.
		case pingresp:
			if m.closed[New] {
				continue // The node cannot serve the client, but its DISCONNECT may follow.
			}
			m.resume(New, Result{Outcome: Moved})
		case disconnect:
			m.nodeDisconnect = packet
			m.oldReportedTakeover = false // Otherwise end would hide this DISCONNECT from the client.
			m.end(NewNodeClosed)
		default:
			newMayHaveDied := m.closed[New]
			m.endOrRescueWill(UnexpectedPacket, newMayHaveDied)
		}
	}
}

// deliverOnce passes on a PUBLISH of the new node, unless it is a retransmission of a message that the client already has. The client may
// lack the original if the old connection lost its last bytes. It then gets the message as a first delivery, without DUP.
func (m *Move) deliverOnce(packet, body []byte) {
	repeated := packet[0]&dupFlag != 0 && hasPacketID(packet[0])
	if !repeated {
		m.sendToClient(packet)
		return
	}
	id, ok := packetID(body)
	if !ok {
		newMayHaveDied := m.closed[New]
		m.endOrRescueWill(UnexpectedPacket, newMayHaveDied)
		return
	}
	if m.session.deliveredButUnacked(id) {
		return
	}
	packet[0] &^= dupFlag
	m.sendToClient(packet)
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

// endIfNewFailed fails the move if nextPacket has found a problem, the new node has closed, or the takeover has timed out.
func (m *Move) endIfNewFailed(problem Reason) {
	const newMayHaveDied = true
	switch {
	case problem != None:
		m.endOrRescueWill(problem, m.closed[New])
	case m.closed[New]:
		m.endOrRescueWill(NewNodeClosed, newMayHaveDied)
	case m.ticks >= newNodeTimeoutTicks:
		m.endOrRescueWill(TimedOut, newMayHaveDied)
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
func (m *Move) completePacket(from, to Peer, dir direction) {
	st := m.session.parser(dir)
	if st.Step == firstByte {
		return
	}
	n := m.session.follow(dir, &st, m.in[from])
	m.session.setParser(dir, st)
	m.out[to] = append(m.out[to], m.in[from][:n]...)
	m.in[from] = m.in[from][n:]
}

func (m *Move) sendToClient(p []byte) {
	m.session.FromServer(p)
	m.out[Client] = append(m.out[Client], p...)
}

func (m *Move) sendHeldTo(node Peer) {
	m.session.FromClient(m.in[Client])
	m.out[node] = append(m.out[node], m.in[Client]...)
	m.in[Client] = nil
}
