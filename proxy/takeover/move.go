package takeover

// Peer is one of the three connections of a move.
type Peer uint8

const (
	Client Peer = iota
	Old         // the node that has the session
	New         // the node that is to take it over
)

// Outcome tells the caller how to go on after a move.
type Outcome uint8

const (
	// Stayed means: close New, and relay between Client and Old.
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

// Move is one attempt to move a client. The caller reports events with Receive, Closed, Timeout and Redialed. After Begin and after
// each event, it writes the Output of all three peers and looks at WantsRedial and Result. Write errors need not be reported.
//
// A Move shows the bytes that it passes on to its Session. It is not safe for concurrent use.
type Move struct {
	session *Session
	phase   phase
	result  Result // its Reason is set as soon as the move is given up

	in, out [3][]byte // by Peer
	closed  [3]bool

	timeouts    int
	pingsAhead  uint16 // PINGRESPs that the old node owes the client before the one that is meant for the Move
	connectSent bool
	farewell    []byte // a node's DISCONNECT, which the client gets only if its connection ends
	takenOver   bool   // the old node has said so
	closing     bool   // a DISCONNECT may have passed before the move
	redial      bool
}

// Begin starts a move. The caller has connected to the new node, and has sent it everything that precedes a CONNECT. Both directions
// may be in the middle of a packet.
func (s *Session) Begin() *Move {
	m := &Move{session: s, closing: s.Obstacle() == Closing}
	m.run()
	return m
}

// Receive reports bytes from a peer, in pieces of any size. It copies them.
func (m *Move) Receive(from Peer, p []byte) {
	if m.phase != finished && !m.closed[from] {
		m.in[from] = append(m.in[from], p...)
		m.run()
	}
}

// Closed reports that no more bytes will come from a peer. If that is the client and the outcome is not Ended, the caller passes the
// close on to the node afterwards.
func (m *Move) Closed(p Peer) {
	m.closed[p] = true
	m.run()
}

// Timeout reports that another interval of a few seconds has passed since Begin. The third call finishes any move.
func (m *Move) Timeout() {
	m.timeouts++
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
	needed := p == Old && m.phase != rescuing || p == New && m.phase == replaying
	return m.phase != finished && !m.closed[p] && (needed || len(m.in[p]) < maxHeld)
}

// WantsRedial returns true at most once. The caller then closes New, connects to the old node in its place, and calls Redialed.
func (m *Move) WantsRedial() bool {
	wanted := m.redial && m.phase == rescuing
	m.redial = false
	return wanted
}

// Redialed reports whether the connection that WantsRedial asked for was made. From now on it is the peer New.
func (m *Move) Redialed(ok bool) {
	switch {
	case m.phase != rescuing:
	case ok:
		m.in[New], m.closed[New] = nil, false
		m.out[New] = []byte(m.session.connect)
		m.phase = depositing
	default:
		m.end(m.result.Reason)
	}
}

// Result returns the result, and whether the move has finished. The last Output must still be written.
func (m *Move) Result() (Result, bool) { return m.result, m.phase == finished }

// MayDisconnect reports whether the caller may send the client a DISCONNECT after the outcome Ended. It may not if the client has
// received one, or only a part of a packet.
func (m *Move) MayDisconnect() bool {
	return m.session.atBoundary(server) && m.farewell == nil && !m.closing
}
