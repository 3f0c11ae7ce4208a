package takeover

import "cmp"

// Peer is one of the three connections of a move.
type Peer uint8

const (
	Client Peer = iota
	Old         // the node that has the session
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

// Result is the end of a move. Reason is None if the client has moved.
type Result struct {
	Outcome Outcome
	Reason  Reason
}

const (
	// maxHeld is how many bytes of a peer are read ahead while they have to wait.
	maxHeld = 64 << 10
	// maxPacket bounds a node's packet, which is passed on only when it is complete. EMQX allows 1 MiB by default.
	maxPacket = 16 << 20
)

// Move is one attempt to move a client. The caller logs in at other nodes, each time when Ready allows it, and reports each login with Failed or
// Accepted. If none is accepted, it calls GiveUp. A Move does not finish before that, so a client is never released while a CONNECT is
// outstanding. The caller reports all other events with Receive, Closed and Tick. After each call it writes the Output of all peers, and
// looks at WantsRescue and Result. Write errors need not be reported.
//
// A Move shows the bytes that it passes on to its Session. It is not safe for concurrent use.
type Move struct {
	session *Session
	phase   phase
	result  Result // its Reason is set as soon as the move cannot succeed

	in, out [3][]byte // by Peer
	closed  [3]bool

	ticks       int    // The ticks since the present wait began.
	stalls      int    // The ticks in that time that did not count, because the client was slow.
	ownPings    int    // The PINGRESPs that the old node owes the Move.
	clientPings uint16 // The PINGRESPs that the old node owes the client. They come before those for the Move.
	clientHeard bool   // The client has sent something since the last tick.
	oldHeard    bool   // The old node has sent something since the last tick.

	failure          Reason // The most informative reason among the failed logins.
	maybeTakenOver   bool   // A new node may have begun a takeover, so either node may have the session.
	newNodeDied      bool   // A node has got CONNECT and has closed without a response.
	nodeDisconnect   []byte // A node's DISCONNECT, which the client gets only if its connection ends.
	oldSaidTakenOver bool   // nodeDisconnect is the old node's, and says that the session was taken over.
	closingBefore    bool   // A DISCONNECT may have passed before the move.
}

// Begin starts a move. Both directions may be in the middle of a packet.
func (s *Session) Begin() *Move {
	m := &Move{session: s, closingBefore: s.Obstacle() == Closing}
	m.run()
	return m
}

// Ready reports whether it is decided if a CONNECT may be sent now, and the reason if it may not. A CONNECT may be sent if both the client and
// the old node are still there, and that node has processed everything that it was sent.
func (m *Move) Ready() (obstacle Reason, decided bool) {
	switch {
	case m.closed[Old]:
		return OldNodeClosed, true
	case m.session.Obstacle() != None:
		return m.session.Obstacle(), true
	case m.clientIsLeaving():
		return Closing, true
	case m.oldHasCaughtUp():
		return None, true
	case m.ticks >= Patience:
		return OldNodeSilent, true
	case m.ticks+m.stalls >= Patience:
		return SlowClient, true
	}
	return None, false
}

// Failed reports that a node has got the CONNECT and does not serve the client. The caller has closed that connection. With Refused and
// SessionMissing, the node has responded and keeps nothing of the client. All other reasons leave open what it has done.
func (m *Move) Failed(why Reason) {
	// The move reports a missing session above all, then the first login with an unknown outcome, and otherwise the latest refusal.
	earlierSaysMore := m.failure == SessionMissing || m.maybeTakenOver
	if why == SessionMissing || !earlierSaysMore {
		m.failure = why
	}
	outcomeKnown := why == Refused || why == SessionMissing // Authentication precedes the takeover.
	if !outcomeKnown {
		m.maybeTakenOver = true
	}
	if why == NewNodeClosed {
		m.newNodeDied = true
	}
	m.pingOld() // The response shows that the old connection is intact.
}

// Accepted reports that a node has responded with Session Present. It is the peer New from now on, and its bytes begin with that CONNACK.
func (m *Move) Accepted() {
	if m.phase != holding {
		return
	}
	m.phase = accepted
	m.ticks = 0
	m.maybeTakenOver = true
}

// GiveUp reports that no further login will be tried. The reason counts only if none has failed.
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
	if !m.listensTo(from) {
		return
	}
	m.in[from] = append(m.in[from], p...)
	switch from {
	case Client:
		m.clientHeard = true
	case Old:
		m.oldHeard = true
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
	// The PINGRESP of a node that is still sending is behind those bytes. A client that is served meanwhile can wait for it, so only
	// an unbroken silence counts.
	servedByOld := m.phase == returning && !m.maybeTakenOver && m.oldHeard
	if servedByOld {
		m.ticks = 0
	} else {
		m.ticks++
	}
	m.oldHeard = false
	m.keepAlive()
	m.run()
}

// Stall is Tick for a time in which the caller has stopped reading from the nodes, because the client is slow to take what they have sent. That
// time does not count against a node.
func (m *Move) Stall() {
	m.stalls++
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
	if !m.listensTo(p) {
		return false
	}
	return m.consumesPacketsOf(p) || len(m.in[p]) < maxHeld
}

// WantsRescue reports whether the new node may have died with the only copy of the will. The caller then closes New, logs in at the old node
// with the same CONNECT, closes that connection so that the will is published, and calls End.
func (m *Move) WantsRescue() bool { return m.phase == rescuing }

// SlowClientStays reports whether the move was given up before any CONNECT, for lack of a PINGRESP that the client has held up. Socket buffers
// hide a slow client until they are full, so this can turn out after Ready has blamed the old node.
func (m *Move) SlowClientStays() bool {
	lackedPingresp := m.result.Reason == SlowClient || m.result.Reason == OldNodeSilent // A failed login would have left its own reason.
	return m.phase == returning && lackedPingresp && m.stalls > 0
}

// Deserted reports whether the client has closed during a login, and has left nothing that a node should get.
func (m *Move) Deserted() bool {
	leftNothing := m.closed[Client] && len(m.in[Client]) == 0
	return m.phase == holding && leftNothing
}

// Result returns the result, and whether the move has finished. The last Output must still be written.
func (m *Move) Result() (Result, bool) { return m.result, m.phase == finished }

// MayDisconnect reports whether the caller may send the client a DISCONNECT after the outcome Ended. It may not if the client has
// received one, or only a part of a packet.
func (m *Move) MayDisconnect() bool {
	mayHaveOne := m.nodeDisconnect != nil || m.closingBefore
	return m.session.atBoundary(server) && !mayHaveOne
}

// listensTo reports whether further bytes of a peer are of any use.
func (m *Move) listensTo(p Peer) bool { return m.phase != finished && !m.closed[p] }

// consumesPacketsOf reports whether the packets of a peer are handled as soon as they are complete. Otherwise they pile up.
func (m *Move) consumesPacketsOf(p Peer) bool {
	switch p {
	case Old:
		return m.phase != rescuing
	case New:
		return m.phase == replaying
	}
	return false
}

// clientIsLeaving reports whether the client has closed its connection or has sent a normal DISCONNECT.
func (m *Move) clientIsLeaving() bool { return m.closed[Client] || m.heldDisconnect() != nil }

// oldHasCaughtUp reports whether the client is held, and the old node has responded to every PINGREQ of the Move. The node has then processed
// everything that the client sent before.
func (m *Move) oldHasCaughtUp() bool { return m.phase == holding && m.ownPings == 0 }
