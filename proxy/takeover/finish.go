package takeover

import "github.com/mqedge/mqedge/proxy/mqtt"

// resume finishes the move with a node that serves the client from now on.
func (m *Move) resume(node Peer, result Result) {
	m.deliver(m.in[node])
	m.release(node)
	m.result, m.phase = result, finished
}

// stay finishes the move with the old node, if that is still connected.
func (m *Move) stay(reason Reason) {
	if m.closed[Old] {
		m.end(OldNodeClosed)
		return
	}
	m.resume(Old, Result{Stayed, reason})
}

// fail ends a connection that no node can serve any more. A new node that has closed or is silent may have died with the only copy of
// the will. In that case the will is first given to the old node again. The client stays connected until then, so that this CONNECT
// cannot take over its next connection.
func (m *Move) fail(reason Reason) {
	suspect := m.closed[New] || m.timeouts >= timeoutsToFail
	if !m.connectSent || !suspect || !m.session.terms.Value().Will || m.goodbye() != nil {
		m.end(reason)
		return
	}
	m.result.Reason, m.phase, m.redial = reason, rescuing, true
	m.out[New], m.closed[New] = nil, true
}

// end finishes the move and the client's connection.
func (m *Move) end(reason Reason) {
	if m.connectSent {
		// Either node may have the session, so the client's packets are lost, as on any broken connection. Both nodes must hear of
		// a DISCONNECT, however, or one of them would publish the will.
		goodbye := m.goodbye()
		m.out[Old] = append(m.out[Old], goodbye...)
		m.out[New] = append(m.out[New], goodbye...)
	} else {
		m.release(Old)
	}
	// A client that hears of a takeover concludes that its id is used twice, and may not reconnect.
	if m.connectSent && m.takenOver {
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
