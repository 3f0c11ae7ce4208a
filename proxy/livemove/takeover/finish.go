package takeover

import "github.com/mqedge/mqedge/proxy/mqtt"

// resume finishes the move with a node that serves the client from now on.
func (m *Move) resume(node Peer, result Result) {
	m.deliver(m.in[node])
	m.release(node)
	m.result, m.phase = result, finished
}

// goBack gives the client back to the old node. It waits for that node's PINGRESPs, to keep them from the client.
func (m *Move) goBack() {
	switch reason := m.result.Reason; {
	case m.closed[Old] && m.unsure:
		m.fail(reason, m.died)
	case m.closed[Old] && reason == SessionMissing && m.takenOver && m.session.terms.Value().SessionExpiry == 0:
		m.unsure = true
		m.end(SessionEnded)
	case m.closed[Old] && reason != SessionMissing && reason != PacketTooLarge && reason != UnexpectedPacket:
		m.end(OldNodeClosed)
	case m.closed[Old], m.pings > 0 && m.ticks >= 3*Patience, m.pings == 0 && m.unsure:
		m.end(reason)
	case m.pings == 0:
		m.resume(Old, Result{Stayed, reason})
	case !m.unsure:
		m.release(Old)
	}
}

// fail ends a connection that no node can serve any more. If the new node may have died, the will is rescued first. The client stays
// connected until then, so that the CONNECT for that cannot take over its next connection.
func (m *Move) fail(reason Reason, died bool) {
	if !died || !m.session.terms.Value().Will || m.goodbye() != nil {
		m.end(reason)
		return
	}
	m.result.Reason, m.phase = reason, rescuing
	m.out[New], m.closed[New] = nil, true
}

// end finishes the move and the client's connection.
func (m *Move) end(reason Reason) {
	if m.unsure {
		// Either node may have the session, so the client's packets are lost, as on any broken connection. Both nodes must hear of
		// a DISCONNECT, however, or one of them would publish the will.
		goodbye := m.goodbye()
		m.out[Old] = append(m.out[Old], goodbye...)
		m.out[New] = append(m.out[New], goodbye...)
	} else {
		m.release(Old)
	}
	// A client that hears of a takeover concludes that its id is used twice, and may not reconnect.
	if m.unsure && m.takenOver {
		m.farewell = nil
	}
	m.deliver(m.farewell)
	m.result, m.phase = Result{Ended, reason}, finished
}

// goodbye returns the DISCONNECT among the client's held packets that clears its will, or nil.
func (m *Move) goodbye() []byte {
	for held := m.in[Client]; ; {
		packet, body, err := mqtt.SplitPacket(held)
		if err != nil {
			return nil
		}
		if packet[0]>>4 == disconnect && (len(body) == 0 || body[0] == 0) {
			return packet
		}
		held = held[len(packet):]
	}
}
