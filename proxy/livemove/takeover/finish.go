package takeover

import "github.com/mqedge/mqedge/proxy/mqtt"

// This file has the ways in which a [Move] finishes: the client continues with the new node, returns to the old node, or is disconnected.
// m.in[Client] has the client's packets that the Move holds back. m.result.Reason is set as soon as the move cannot succeed.

// resume finishes the move. The client and the node that serves it from now on get each other's buffered bytes.
func (m *Move) resume(node Peer, result Result) {
	m.sendToClient(m.in[node])
	m.sendHeldTo(node)
	m.result = result
	m.phase = finished
}

// returnToOld gives the client back to the old node. It first waits for the responses to the Move's own PINGREQs, which the client must
// not see. It ends the connection instead if the old node has closed or does not respond, or if a takeover may have begun. Once a takeover
// has begun, the old node delivers no more messages.
func (m *Move) returnToOld() {
	if m.closed[Old] {
		m.endWithoutOld()
		return
	}
	if m.ownPings > 0 {
		m.awaitOld()
		return
	}
	if m.maybeTakenOver {
		m.end(m.result.Reason)
		return
	}
	m.resume(Old, Result{Stayed, m.result.Reason})
}

// awaitOld waits a limited time for the old node's PINGRESPs. Unless a takeover may have begun, it forwards the client's packets meanwhile.
func (m *Move) awaitOld() {
	if m.ticks >= returnTimeoutTicks {
		m.end(m.result.Reason)
		return
	}
	if !m.maybeTakenOver {
		m.sendHeldTo(Old)
	}
}

// endWithoutOld ends the connection when no new node has accepted the client and the old connection has closed.
func (m *Move) endWithoutOld() {
	reason := m.result.Reason
	switch {
	case m.maybeTakenOver:
		m.endOrRescueWill(reason, m.newNodeDied)
	case m.takeoverEndedSession():
		m.maybeTakenOver = true
		m.end(SessionEnded)
	case reason == SessionMissing: // The login that found no session may have made the old node close.
		m.end(reason)
	case reason == PacketTooLarge, reason == UnexpectedPacket: // The Move itself has stopped reading the old node.
		m.end(reason)
	default:
		m.end(OldNodeClosed)
	}
}

// takeoverEndedSession reports whether a new node found no session because the takeover itself ended the session. Recent releases of
// EMQX 6 do that if the session expiry is 0.
func (m *Move) takeoverEndedSession() bool {
	if m.result.Reason != SessionMissing {
		return false
	}
	return m.oldReportedTakeover && m.session.negotiated.Value().SessionExpiry == 0
}

// endOrRescueWill calls end, unless the new node may have died with the only copy of the will. In that case the Move's owner must first
// publish the will, by logging in with it and closing without DISCONNECT; see [Move.WantsRescue]. The client is kept connected until then.
// If it could reconnect earlier, that login would take the session away from its new connection.
func (m *Move) endOrRescueWill(reason Reason, newMayHaveDied bool) {
	willAtRisk := newMayHaveDied && m.willIsDue()
	if !willAtRisk {
		m.end(reason)
		return
	}
	m.result.Reason = reason
	m.phase = rescuingWill
	m.out[New] = nil
	m.closed[New] = true
}

// willIsDue reports whether the client has a will, and has not cleared it with a DISCONNECT.
func (m *Move) willIsDue() bool { return m.session.hasWill() && m.heldDisconnect() == nil }

// end finishes the move and the client's connection.
func (m *Move) end(reason Reason) {
	if m.maybeTakenOver {
		// Either node may have the session, so the client's held packets are dropped, as on any broken connection. A DISCONNECT, however,
		// must go to both nodes, or one of them would publish the will.
		packet := m.heldDisconnect()
		m.out[Old] = append(m.out[Old], packet...)
		m.out[New] = append(m.out[New], packet...)
	} else {
		m.sendHeldTo(Old)
	}
	// Hide a DISCONNECT "Session taken over" that the move has caused. The client would think that its id is used twice, and might give up.
	takenOverByMove := m.maybeTakenOver && m.oldReportedTakeover
	if takenOverByMove {
		m.nodeDisconnect = nil
	}
	m.sendToClient(m.nodeDisconnect)
	m.result = Result{Ended, reason}
	m.phase = finished
}

// heldDisconnect returns the DISCONNECT among the client's held packets that clears its will, or nil.
func (m *Move) heldDisconnect() []byte {
	held := m.in[Client]
	for {
		packet, body, err := mqtt.SplitPacket(held)
		if err != nil {
			return nil
		}
		clearsWill := packet[0]>>4 == disconnect && disconnectCode(body) == normalDisconnection
		if clearsWill {
			return packet
		}
		held = held[len(packet):]
	}
}
