package takeover

import "github.com/mqedge/mqedge/proxy/mqtt"

// resume finishes the move with a node that serves the client from now on.
func (m *Move) resume(node Peer, result Result) {
	m.deliver(m.in[node])
	m.release(node)
	m.result = result
	m.phase = finished
}

// goBack gives the client back to the old node. It waits for that node's PINGRESPs, to keep them from the client. The connection ends instead if
// the old node has closed or does not respond, or if a takeover may have begun, after which EMQX delivers nothing more.
func (m *Move) goBack() {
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

// awaitOld waits a limited time for the old node's PINGRESPs. If that node is sure to have the session, it serves the client meanwhile.
func (m *Move) awaitOld() {
	if m.ticks >= returnPatience {
		m.end(m.result.Reason)
		return
	}
	if !m.maybeTakenOver {
		m.release(Old)
	}
}

// endWithoutOld ends a client that no new node has taken and whose old connection has closed. It chooses the reason that explains this best.
func (m *Move) endWithoutOld() {
	reason := m.result.Reason
	switch {
	case m.maybeTakenOver:
		m.fail(reason, m.newNodeDied)
	case m.takeoverEndedSession():
		m.maybeTakenOver = true
		m.end(SessionEnded)
	case reason == SessionMissing: // The login that has found no session may be why the old node has closed.
		m.end(reason)
	case reason == PacketTooLarge, reason == UnexpectedPacket: // The Move itself has stopped reading the old node.
		m.end(reason)
	default:
		m.end(OldNodeClosed)
	}
}

// takeoverEndedSession reports whether a new node has found no session because its own takeover has ended it. That can happen to a session that
// does not outlive its connection.
func (m *Move) takeoverEndedSession() bool {
	if m.result.Reason != SessionMissing {
		return false
	}
	return m.oldSaidTakenOver && m.session.terms.Value().SessionExpiry == 0
}

// fail ends a connection that no node can serve any more. If the new node may have died, the will is rescued first. The client stays
// connected until then, so that the CONNECT for that cannot take over its next connection.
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
		// Either node may have the session, so the client's packets are lost, as on any broken connection. Both nodes must hear of
		// a DISCONNECT, however, or one of them would publish the will.
		packet := m.heldDisconnect()
		m.out[Old] = append(m.out[Old], packet...)
		m.out[New] = append(m.out[New], packet...)
	} else {
		m.release(Old)
	}
	// A client that hears of a takeover concludes that its id is used twice, and may not reconnect.
	takenOverByMove := m.maybeTakenOver && m.oldSaidTakenOver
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
