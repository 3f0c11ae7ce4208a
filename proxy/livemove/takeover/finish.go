package takeover

import "github.com/mqedge/mqedge/proxy/mqtt"

// This file has the ways in which a [Move] finishes: the client continues with the new node, returns to the old node, or is disconnected.
// Until then, the client's packets are held back in m.in[Client].

// resume finishes the move. It sends the client's held packets to the node that serves the client from now on.
func (m *Move) resume(node Peer, result Result) {
	m.deliver(m.in[node])
	m.release(node)
	m.result = result
	m.phase = finished
}

// returnToOld gives the client back to the old node. It first waits for the responses to the Move's own PINGREQs, which the client must
// not see. It ends the connection instead if the old node has closed or does not respond. It also does so if a takeover may have begun,
// because a node delivers no more messages from the start of a takeover.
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
		m.release(Old)
	}
}

// endWithoutOld ends the connection when no new node has accepted the client and the old connection has closed. It picks the most
// informative reason.
func (m *Move) endWithoutOld() {
	reason := m.result.Reason
	switch {
	case m.maybeTakenOver:
		m.fail(reason, m.newNodeDied)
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
	return m.oldReportedTakeover && m.session.terms.Value().SessionExpiry == 0
}

// fail ends a connection that no node can serve any more. If the new node may have died with the only copy of the will, the caller must
// first log in once more to get the will published; see [Move.WantsRescue]. The client is kept connected until then. If it could reconnect
// earlier, the caller's login would take the session away from the client's new connection.
func (m *Move) fail(reason Reason, newMayHaveDied bool) {
	willAtRisk := newMayHaveDied && m.willIsDue()
	if !willAtRisk {
		m.end(reason)
		return
	}
	m.result.Reason = reason
	m.phase = rescuing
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
		m.release(Old)
	}
	// Hide a DISCONNECT "Session taken over" that the move has caused. The client would think that its id is used twice, and might give up.
	takenOverByMove := m.maybeTakenOver && m.oldReportedTakeover
	if takenOverByMove {
		m.nodeDisconnect = nil
	}
	m.deliver(m.nodeDisconnect)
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
