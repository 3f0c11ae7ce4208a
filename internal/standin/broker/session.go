package broker

import (
	"errors"
	"slices"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/codec"
)

// maxQueued is far above EMQX's mqtt.max_mqueue_len of 1,000. Tests publish as fast as they can, and a subscriber that falls behind on
// a busy host must not look like an edge that loses messages.
const maxQueued = 50_000

var errSessionDropped = errors.New("the node has dropped its sessions")

// session is the MQTT session of a client id. Cluster.mu guards it.
type session struct {
	id     string
	node   *Node // The node of the latest connection.
	conn   *conn // nil while the client is offline.
	expiry time.Duration
	timers []*time.Timer // For the will delay and the expiry, while the client is offline.

	will      *message
	willDelay time.Duration

	subscriptions map[string]byte  // The maximum QoS, by topic filter.
	queue         []message        // Messages that have not been sent.
	inflight      []packets.Packet // Unacknowledged PUBLISH and PUBREL packets.
	lastID        uint16           // The latest packet identifier.
	awaitingRel   map[uint16]bool  // The client's QoS 2 messages between PUBREC and PUBREL.
}

func newSession(id string) *session {
	return &session{id: id, subscriptions: make(map[string]byte), awaitingRel: make(map[uint16]bool)}
}

// attach gives the session a connection, whose CONNECT replaces the expiry and the will.
func (s *session) attach(c *conn, connect packets.Packet) {
	s.node = c.node
	s.conn = c
	c.session = s
	s.expiry = c.client.SessionExpiry
	s.will = willOf(connect.Connect)
	s.willDelay = seconds(connect.Connect.WillProperties.WillDelayInterval)
}

// subscribedTo reports whether a subscription matches a topic, and returns the highest QoS of those that do.
func (s *session) subscribedTo(topic string) (maxQoS byte, subscribed bool) {
	for filter, qos := range s.subscriptions {
		if matches(filter, topic) {
			maxQoS = max(maxQoS, qos)
			subscribed = true
		}
	}
	return maxQoS, subscribed
}

// ignores reports whether [Options.IgnoreLoopDeliver] keeps a message from its own publisher.
func (s *session) ignores(m message) bool {
	isOwn := m.sender == s.id && s.conn != nil
	return isOwn && s.node.opts.IgnoreLoopDeliver && s.conn.client.ProtocolVersion < 5
}

// deliver sends or queues a message. A full queue drops its oldest message.
func (s *session) deliver(m message, maxQoS byte) {
	m.qos = min(m.qos, maxQoS)
	if m.qos == 0 && s.conn != nil {
		s.conn.send(m.packet())
		return
	}
	s.queue = append(s.queue, m)
	if len(s.queue) > maxQueued {
		s.queue = s.queue[1:]
	}
	s.flush()
}

// flush sends queued messages while the client's receive maximum allows it.
func (s *session) flush() {
	for s.conn != nil && len(s.queue) > 0 && len(s.inflight) < s.conn.receiveMaximum {
		pk := s.queue[0].packet()
		s.queue = s.queue[1:]
		if pk.FixedHeader.Qos > 0 {
			s.lastID = max(s.lastID+1, 1)
			pk.PacketID = s.lastID
			s.inflight = append(s.inflight, pk)
		}
		s.conn.send(pk)
	}
}

// resume resends the unacknowledged packets on a new connection, and then sends the queued messages.
func (s *session) resume() {
	for _, pk := range s.inflight {
		pk.FixedHeader.Dup = pk.FixedHeader.Type == packets.Publish
		s.conn.send(pk)
	}
	s.flush()
}

// receiveAck handles PUBACK, PUBREC and PUBCOMP.
func (s *session) receiveAck(kind byte, id uint16) {
	i := slices.IndexFunc(s.inflight, func(pk packets.Packet) bool { return pk.PacketID == id })
	pubrelSent := i >= 0 && s.inflight[i].FixedHeader.Type == packets.Pubrel
	switch {
	case kind == packets.Pubrec && i < 0:
		s.conn.reply(packets.Pubrel, id, packets.ErrPacketIdentifierNotFound)
	case kind == packets.Pubrec && pubrelSent:
		s.conn.reply(packets.Pubrel, id, packets.ErrPacketIdentifierInUse)
	case kind == packets.Pubrec:
		s.inflight[i] = codec.New(packets.Pubrel, id)
		s.conn.send(s.inflight[i])
	case i >= 0 && pubrelSent == (kind == packets.Pubcomp): // PUBACK completes a PUBLISH, and PUBCOMP a PUBREL.
		s.inflight = slices.Delete(s.inflight, i, i+1)
		s.flush()
	}
}

func (s *session) receivePubrel(id uint16) {
	code := packets.CodeSuccess
	if !s.awaitingRel[id] {
		code = packets.ErrPacketIdentifierNotFound
	}
	delete(s.awaitingRel, id)
	s.conn.reply(packets.Pubcomp, id, code)
}

func (s *session) subscribe(pk packets.Packet) {
	ack := codec.New(packets.Suback, pk.PacketID)
	for _, f := range pk.Filters {
		if refusal := s.conn.node.opts.Authorize(s.conn.client, f.Filter); refusal != 0 {
			ack.ReasonCodes = append(ack.ReasonCodes, refusal)
			continue
		}
		s.subscriptions[f.Filter] = f.Qos
		ack.ReasonCodes = append(ack.ReasonCodes, f.Qos)
	}
	s.conn.send(ack)
}

func (s *session) unsubscribe(pk packets.Packet) {
	ack := codec.New(packets.Unsuback, pk.PacketID)
	for _, f := range pk.Filters {
		code := packets.CodeSuccess
		if _, subscribed := s.subscriptions[f.Filter]; !subscribed {
			code = packets.CodeNoSubscriptionExisted
		}
		delete(s.subscriptions, f.Filter)
		ack.ReasonCodes = append(ack.ReasonCodes, code.Code)
	}
	s.conn.send(ack)
}

// detach separates the session from its connection and stops its timers.
func (s *session) detach() {
	if s.conn != nil {
		s.conn.close(errSessionDropped) // Unless the node drops its sessions, the connection is closed already and keeps its cause.
		s.conn.session = nil
		s.conn = nil
	}
	for _, t := range s.timers {
		t.Stop()
	}
	s.timers = nil
}
