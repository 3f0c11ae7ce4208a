package fakecluster

import (
	"slices"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/demo/codec"
)

// session is the state of a client id. The lock of the cluster guards it.
type session struct {
	id     string
	node   *Node // The node of the latest connection.
	conn   *conn // nil while the client is offline.
	expiry time.Duration
	timers []*time.Timer // For the will delay and the expiry, while the client is offline.

	will      *packets.Packet
	willDelay time.Duration

	subscriptions map[string]byte  // The maximum QoS, by topic.
	queue         []packets.Packet // Messages that have not been sent.
	inflight      []packets.Packet // Unacknowledged PUBLISH and PUBREL packets.
	lastID        uint16
	awaitingRel   map[uint16]bool // The client's QoS 2 messages between PUBREC and PUBREL.
}

func (s *session) deliver(topic string, payload []byte, qos byte) {
	pk := codec.New(packets.Publish, 0)
	pk.TopicName, pk.Payload, pk.FixedHeader.Qos = topic, payload, qos
	if qos == 0 && s.conn != nil {
		s.conn.send(pk)
		return
	}
	if s.queue = append(s.queue, pk); len(s.queue) > maxQueued {
		s.queue = s.queue[1:]
	}
	s.flush()
}

// flush sends queued messages while the client's receive maximum allows it.
func (s *session) flush() {
	for s.conn != nil && len(s.queue) > 0 && len(s.inflight) < s.conn.window {
		pk := s.queue[0]
		s.queue = s.queue[1:]
		if pk.FixedHeader.Qos > 0 {
			s.lastID = max(s.lastID+1, 1)
			pk.PacketID = s.lastID
			s.inflight = append(s.inflight, pk)
		}
		s.conn.send(pk)
	}
}

// resume sends a new connection what the previous one has not acknowledged.
func (s *session) resume() {
	for _, pk := range s.inflight {
		pk.FixedHeader.Dup = pk.FixedHeader.Type == packets.Publish
		s.conn.send(pk)
	}
	s.flush()
}

// acknowledged handles PUBACK, PUBREC and PUBCOMP.
func (s *session) acknowledged(kind byte, id uint16) {
	i := slices.IndexFunc(s.inflight, func(pk packets.Packet) bool { return pk.PacketID == id })
	released := i >= 0 && s.inflight[i].FixedHeader.Type == packets.Pubrel
	switch {
	case kind == packets.Pubrec && i < 0:
		s.conn.reply(packets.Pubrel, id, packets.ErrPacketIdentifierNotFound)
	case kind == packets.Pubrec && released:
		s.conn.reply(packets.Pubrel, id, packets.ErrPacketIdentifierInUse)
	case kind == packets.Pubrec:
		s.inflight[i] = codec.New(packets.Pubrel, id)
		s.conn.send(s.inflight[i])
	case i >= 0 && released == (kind == packets.Pubcomp):
		s.inflight = slices.Delete(s.inflight, i, i+1)
		s.flush()
	}
}

// released handles PUBREL.
func (s *session) released(id uint16) {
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
		s.subscriptions[f.Filter] = f.Qos
		ack.ReasonCodes = append(ack.ReasonCodes, f.Qos)
	}
	s.conn.send(ack)
}

// detach separates the session from its connection and stops its timers.
func (s *session) detach() {
	if s.conn != nil {
		s.conn.close()
		s.conn.session, s.conn = nil, nil
	}
	for _, t := range s.timers {
		t.Stop()
	}
	s.timers = nil
}
