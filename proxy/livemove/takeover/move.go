package takeover

import "cmp"

// Peer is one of the three connections of a move.
type Peer uint8

const (
	Client Peer = iota
	Old         // the EMQX node that has served the client so far
	New         // the node that has accepted the CONNECT
)

// Outcome tells the caller how to go on after a move.
type Outcome uint8

const (
	// Stayed means: relay between Client and Old.
	Stayed Outcome = iota
	// Moved means: close Old, and relay between Client and New.
	Moved
	// Ended means: close Old and New without sending them DISCONNECT, so that the will is published, and then close Client.
	Ended
)

// Result is the end of a move. Reason says why it has failed, or is None.
type Result struct {
	Outcome Outcome
	Reason  Reason
}

const (
	// maxHeld is how many bytes are buffered from a peer whose packets cannot be processed yet.
	maxHeld = 64 << 10
	// maxPacket bounds a node's packet, which is passed on only when it is complete. EMQX allows 1 MiB by default.
	maxPacket = 16 << 20
)

// Move is the state machine for one attempt to move a client to another node. It holds back the client's packets, waits until the old node
// has processed the earlier ones, and lets the caller log in at other nodes. If one takes the session over, the Move passes on the
// retransmitted messages that the client lacks. Otherwise it tries to go back to the old node.
//
// A Move does no I/O; the caller drives it:
//
//   - Whenever Ready allows it, the caller logs in at another node, and reports the result with Failed or Accepted. If no node accepts, it
//     calls GiveUp. The Move does not finish before that, so the client is never released while a CONNECT is in flight.
//   - It reports all other events with Receive, Closed, and Tick or Stall. Write errors need not be reported.
//   - After each call it writes the Output of all peers, and checks Reads, WantsRescue and Result.
//
// A Move keeps its [Session] up to date with the bytes that it passes on. It is not safe for concurrent use.
type Move struct {
	session *Session
	phase   phase
	result  Result // its Reason is set as soon as the move cannot succeed

	in, out [3][]byte // by Peer
	closed  [3]bool   // by Peer

	ticks            int    // Calls of Tick since the current wait began.
	stalledTicks     int    // Calls of Stall in the wait for the old node.
	ownPings         int    // The Move's own PINGREQs that the old node has not responded to.
	clientPingsAhead uint16 // The client's earlier PINGREQs that are also unanswered. Their responses arrive first.
	clientSent       bool   // The client has sent something since the last tick.
	oldSent          bool   // The old node has sent something since the last tick.

	failure             Reason // The most informative reason among the failed logins.
	maybeTakenOver      bool   // A new node may have begun a takeover, so either node may have the session.
	newNodeDied         bool   // A node was sent CONNECT, and closed the connection without a response.
	nodeDisconnect      []byte // A node's DISCONNECT, which the client gets only if its connection ends.
	oldReportedTakeover bool   // nodeDisconnect is the old node's, and says that the session was taken over.
	wasClosing          bool   // A DISCONNECT may have been relayed before the move began.
}

// Begin starts a move. Both directions may be in the middle of a packet.
func (s *Session) Begin() *Move {
	m := &Move{session: s, wasClosing: s.Obstacle() == Closing}
	m.run()
	return m
}

// Ready returns (None, true) if the caller may send a CONNECT to a new node now: the client and the old node are still connected, and the
// old node has processed everything that it was sent. An obstacle forbids the CONNECT. If decided is false, ask after the next event.
func (m *Move) Ready() (obstacle Reason, decided bool) {
	const oldNodeTimeoutTicks = Patience
	switch {
	case m.closed[Old]:
		return OldNodeClosed, true
	case m.session.Obstacle() != None:
		return m.session.Obstacle(), true
	case m.clientIsLeaving():
		return Closing, true
	case m.oldHasCaughtUp():
		return None, true
	case m.ticks >= oldNodeTimeoutTicks:
		return OldNodeSilent, true
	case m.ticks+m.stalledTicks >= oldNodeTimeoutTicks:
		return SlowClient, true
	}
	return None, false
}

// Failed reports that a node was sent the CONNECT and has not taken the client. The caller has closed that connection. With Refused and
// SessionMissing, the node has responded and does not have the client's session. With any other reason, it may have begun a takeover.
func (m *Move) Failed(why Reason) {
	// The reported reason is, by priority: a missing session, the first login with an unknown outcome, the latest refusal.
	keepEarlier := m.failure == SessionMissing || m.maybeTakenOver
	if why == SessionMissing || !keepEarlier {
		m.failure = why
	}
	outcomeKnown := why == Refused || why == SessionMissing // Authentication precedes the takeover.
	if !outcomeKnown {
		m.maybeTakenOver = true
	}
	if why == NewNodeClosed {
		m.newNodeDied = true
	}
	m.pingOld() // A PINGRESP would show that the old connection is intact.
}

// Accepted reports that a node has responded with Session Present. It is the peer New from now on, and its bytes begin with that CONNACK.
func (m *Move) Accepted() {
	if m.phase != loggingIn {
		return
	}
	m.phase = readingConnack
	m.ticks = 0
	m.maybeTakenOver = true
}

// GiveUp reports that no further login will be tried. why is used only if no login has failed.
func (m *Move) GiveUp(why Reason) {
	m.result.Reason = cmp.Or(m.result.Reason, m.failure, why)
	m.phase = returning
	m.run()
}

// End ends the client's connection without further waiting. The caller has closed all logins.
func (m *Move) End() {
	if m.phase != finished {
		m.end(cmp.Or(m.result.Reason, TimedOut))
	}
}

// Receive reports bytes from a peer, in pieces of any size. It copies them.
func (m *Move) Receive(from Peer, p []byte) {
	if !m.acceptsInput(from) {
		return
	}
	m.in[from] = append(m.in[from], p...)
	switch from {
	case Client:
		m.clientSent = true
	case Old:
		m.oldSent = true
	}
	m.run()
}

// Closed reports that no more bytes will come from a peer. If that is the client and the outcome is not Ended, the caller passes the
// close on to the node afterwards.
func (m *Move) Closed(p Peer) {
	m.closed[p] = true
	m.run()
}

// Tick reports that about half a second has passed, which is shorter than any keepalive.
func (m *Move) Tick() {
	// After GiveUp, the Move waits for the old node's PINGRESP, which may be queued behind other data. Unless a takeover may have begun,
	// packets flow both ways again during this wait. A long wait is then harmless, so any data from the node restarts the timeout.
	servedByOld := m.phase == returning && !m.maybeTakenOver && m.oldSent
	if servedByOld {
		m.ticks = 0
	} else {
		m.ticks++
	}
	m.oldSent = false
	m.keepAlive()
	m.run()
}

// Stall replaces Tick while the caller has stopped reading from the nodes because of backpressure from a slow client. That time does not
// count towards a node's timeout.
func (m *Move) Stall() {
	m.stalledTicks++
	m.keepAlive()
	m.run()
}

// Output takes the bytes that must be written to a peer.
func (m *Move) Output(to Peer) []byte {
	p := m.out[to]
	m.out[to] = nil
	return p
}

// Reads reports whether the caller should read from a peer now. Obeying it bounds the memory of the Move.
func (m *Move) Reads(p Peer) bool {
	if !m.acceptsInput(p) {
		return false
	}
	return m.consumesPacketsOf(p) || len(m.in[p]) < maxHeld
}

// WantsRescue reports whether the caller must get the client's will published, because the new node may have crashed and lost it. The
// caller closes New, sends the client's CONNECT to the old node, closes that connection without DISCONNECT, and calls End.
func (m *Move) WantsRescue() bool { return m.phase == rescuingWill }

// SlowClientStays reports whether the move has failed before any CONNECT, because the old node's PINGRESP is queued behind data for a slow
// client. The Move still waits for that PINGRESP, but the caller may report the failure without waiting for Result.
//
// Ready may have blamed the old node at first (OldNodeSilent), because socket buffers hide a slow client until they are full.
func (m *Move) SlowClientStays() bool {
	lackedPingresp := m.result.Reason == SlowClient || m.result.Reason == OldNodeSilent // A failed login would have left its own reason.
	return m.phase == returning && lackedPingresp && m.stalledTicks > 0
}

// Deserted reports whether the client has closed during a login, and none of its bytes still have to be delivered to a node. The
// caller may then stop logging in.
func (m *Move) Deserted() bool {
	return m.phase == loggingIn && m.closed[Client] && len(m.in[Client]) == 0
}

// Result returns the result, and whether the move has finished. The last Output must still be written.
func (m *Move) Result() (Result, bool) { return m.result, m.phase == finished }

// MayDisconnect reports whether the caller may send the client a DISCONNECT after the outcome Ended. It may not if the client has already
// received a DISCONNECT, or has received only a part of a packet.
func (m *Move) MayDisconnect() bool {
	mayBeDuplicate := m.nodeDisconnect != nil || m.wasClosing // The client got nodeDisconnect when the move ended.
	return m.session.atBoundary(nodeToClient) && !mayBeDuplicate
}

func (m *Move) acceptsInput(p Peer) bool { return m.phase != finished && !m.closed[p] }

// consumesPacketsOf reports whether the packets of a peer are handled as soon as they are complete. Otherwise they pile up.
func (m *Move) consumesPacketsOf(p Peer) bool {
	switch p {
	case Old:
		return m.phase != rescuingWill
	case New:
		return m.phase == replaying
	}
	return false
}

// clientIsLeaving reports whether the client has closed its connection or has sent a normal DISCONNECT.
func (m *Move) clientIsLeaving() bool { return m.closed[Client] || m.heldDisconnect() != nil }

// oldHasCaughtUp reports whether the client is held, and the old node has responded to every PINGREQ of the Move. The node has then
// processed everything that the client sent before.
func (m *Move) oldHasCaughtUp() bool { return m.phase == loggingIn && m.ownPings == 0 }
