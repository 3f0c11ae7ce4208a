package takeover

import (
	"math"
	"sync/atomic"
	"unique"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// Session tracks what is needed to move a connected client to another node (a [Move]): the CONNECT, the packet boundaries, and the
// unacknowledged messages and pings. All relayed bytes must be passed to it, starting at a packet boundary; CONNECT and CONNACK may be
// among them. Only Obstacle is safe for concurrent use.
//
// Every idle connection has a Session, so the fields are arranged to fit into 48 bytes.
type Session struct {
	connect    string // The CONNECT for the next node. It contains the password.
	negotiated unique.Handle[negotiatedParams]
	transient  *transientState // nil between packets, unless there are strays (see below)

	// The packet identifiers of the messages that the client has not acknowledged yet. The next node retransmits these messages, and the
	// move drops those copies. Brokers count upwards and clients acknowledge in order, so the identifiers nearly always form one
	// consecutive range, the run. Any others are called strays.
	runStart, runLen uint16

	obstacle atomic.Uint32 // a Reason
	pings    uint16        // the client's PINGREQs that have no response yet
	level    byte

	subscribed bool // The client has begun a SUBSCRIBE since the latest TakeSubscribed.
}

// transientState is the part of a Session that an idle connection does not need.
type transientState struct {
	parsers [2]parserState      // By direction. Each is zero between packets.
	strays  map[uint16]struct{} // Unacknowledged identifiers outside the run.
}

func (t *transientState) isEmpty() bool { return t.parsers == [2]parserState{} && len(t.strays) == 0 }

// Init initialises a zero Session from a client's CONNECT and the CONNACK that it received. If the client can never move, it returns the
// reason. Init assumes that the current node got the CONNECT as [Prepare] rewrites it.
func (s *Session) Init(connect, connack []byte) Reason {
	f, err := mqtt.SplitConnect(Prepare(connect))
	if err != nil {
		return Malformed
	}
	if obstacle := classify(&f); obstacle != None {
		return obstacle
	}
	response, properties, ok := parseConnack(connack, f.Level)
	if !ok {
		return Malformed
	}
	if response.ReasonCode != 0 { // A refused connection is about to close.
		return Closing
	}
	if len(f.ClientID) == 0 {
		f.ClientID = []byte(response.AssignedClientID)
	}
	if len(f.ClientID) == 0 {
		return UnknownClientID
	}
	f.Flags &^= mqtt.CleanStartFlag
	// The next node must not use topic aliases, because it could define one in a retransmission that the move drops.
	f.Properties = f.Properties.Without(mqtt.TopicAliasMaximum)
	s.connect = string(f.Append(make([]byte, 0, 512)))
	s.negotiated = unique.Make(newNegotiatedParams(&f, properties))
	s.level = f.Level
	return None
}

func parseConnack(packet []byte, level byte) (mqtt.Connack, mqtt.Properties, bool) {
	connack, _, err := mqtt.ParseConnack(packet, level, len(packet))
	if err != nil {
		return connack, nil, false
	}
	properties, err := mqtt.ConnackProperties(packet)
	return connack, properties, err == nil
}

// Obstacle returns what keeps the client from moving, or None. An obstacle is permanent.
func (s *Session) Obstacle() Reason { return Reason(s.obstacle.Load()) }

// TakeSubscribed reports whether the client has begun to send a SUBSCRIBE since the previous call.
func (s *Session) TakeSubscribed() bool {
	subscribed := s.subscribed
	s.subscribed = false
	return subscribed
}

// Connect returns the CONNECT with which a node takes the session over, and its protocol level.
func (s *Session) Connect() (packet []byte, level byte) { return []byte(s.connect), s.level }

// CleanConnect returns a CONNECT that discards the client's session, and whose own session ends with its connection.
func (s *Session) CleanConnect() []byte {
	f, _ := mqtt.SplitConnect([]byte(s.connect)) // Init has checked it.
	f.Flags |= mqtt.CleanStartFlag
	f.Properties = f.Properties.Without(mqtt.SessionExpiry)
	return f.Append(nil)
}

// String keeps the password out of anything that prints a Session.
func (s *Session) String() string { return "takeover.Session" }

// FromClient parses the next bytes from the client.
func (s *Session) FromClient(p []byte) { s.followAll(clientToNode, p) }

// FromServer parses the next bytes from the client's node.
func (s *Session) FromServer(p []byte) { s.followAll(nodeToClient, p) }

// ClientSkippable returns how many of the next bytes from the client need not be passed to FromClient.
func (s *Session) ClientSkippable() int { return s.parser(clientToNode).skippable() }

// SkipClient advances by n bytes from the client without parsing them. If n exceeds ClientSkippable, the client can no longer move.
func (s *Session) SkipClient(n int) { s.skip(clientToNode, n) }

// ServerSkippable is like ClientSkippable, for bytes from the node.
func (s *Session) ServerSkippable() int { return s.parser(nodeToClient).skippable() }

// SkipServer is like SkipClient, for bytes from the node.
func (s *Session) SkipServer(n int) { s.skip(nodeToClient, n) }

func (s *Session) hasWill() bool { return s.negotiated.Value().Will }

func (s *Session) followAll(dir direction, p []byte) {
	st := s.parser(dir)
	for len(p) > 0 {
		p = p[s.follow(dir, &st, p):]
	}
	s.setParser(dir, st)
}

// skip passes over n bytes of one direction. If any of them needed parsing, the packet boundaries are lost for good.
func (s *Session) skip(dir direction, n int) {
	st := s.parser(dir)
	switch {
	case n > st.skippable():
		s.setObstacle(Malformed) // It also means "cannot be tracked".
		st.Step = lost
	case n > 0 && st.Step != lost:
		st.advance(n)
	}
	s.setParser(dir, st)
}

func (s *Session) parser(dir direction) parserState {
	if s.transient == nil {
		return parserState{}
	}
	return s.transient.parsers[dir]
}

func (s *Session) atBoundary(dir direction) bool { return s.parser(dir).Step == firstByte }

// setParser stores a parser's state, and frees s.transient if nothing in it is needed any more.
func (s *Session) setParser(dir direction, st parserState) {
	if st.Step != firstByte {
		s.ensureTransient().parsers[dir] = st
		return
	}
	if s.transient == nil {
		return
	}
	s.transient.parsers[dir] = parserState{}
	if s.transient.isEmpty() {
		s.transient = nil
	}
}

func (s *Session) ensureTransient() *transientState {
	if s.transient == nil {
		s.transient = &transientState{}
	}
	return s.transient
}

// setObstacle records an obstacle, unless there is one already.
func (s *Session) setObstacle(obstacle Reason) {
	s.obstacle.CompareAndSwap(uint32(None), uint32(obstacle))
}

// notePacketStart handles the first byte of a packet. A DISCONNECT from either side rules out a move, the client's pings are counted,
// and its SUBSCRIBE is noted.
func (s *Session) notePacketStart(dir direction, first byte) {
	switch kind := first >> 4; {
	case kind == disconnect:
		s.setObstacle(Closing)
	case kind == subscribe && dir == clientToNode:
		s.subscribed = true
	case kind == pingreq && dir == clientToNode:
		s.pings++
		if s.pings == math.MaxUint16 { // The counter is full, so the pings cannot be tracked any more.
			s.setObstacle(Malformed)
		}
	case kind == pingresp && dir == nodeToClient:
		if s.pings > 0 {
			s.pings--
		}
	}
}

func (s *Session) strays() map[uint16]struct{} {
	if s.transient == nil {
		return nil
	}
	return s.transient.strays
}

func (s *Session) deliveredButUnacked(id uint16) bool {
	_, isStray := s.strays()[id]
	return isStray || s.inRun(id)
}

// inRun reports whether an identifier is part of the run, which may wrap around.
func (s *Session) inRun(id uint16) bool { return id-s.runStart < s.runLen }

// delivered notes that the client was sent the message with this identifier. It begins or extends the run, or else becomes a stray.
func (s *Session) delivered(id uint16) {
	if s.deliveredButUnacked(id) { // The message is repeated.
		return
	}
	extendsRun := id == s.runStart+s.runLen && s.runLen < math.MaxUint16
	switch {
	case s.runLen == 0:
		s.runStart, s.runLen = id, 1
	case extendsRun:
		s.runLen++
	default:
		s.addStray(id)
	}
}

// acknowledged notes the client's PUBACK or PUBREC for this identifier. Earlier identifiers of the run become strays.
func (s *Session) acknowledged(id uint16) {
	if !s.inRun(id) {
		delete(s.strays(), id)
		return
	}
	for s.runStart != id {
		s.addStray(s.runStart)
		s.dropFirstOfRun()
	}
	s.dropFirstOfRun()
}

func (s *Session) dropFirstOfRun() {
	s.runStart++
	s.runLen--
}

func (s *Session) addStray(id uint16) {
	t := s.ensureTransient()
	if t.strays == nil {
		t.strays = map[uint16]struct{}{}
	}
	t.strays[id] = struct{}{}
}
