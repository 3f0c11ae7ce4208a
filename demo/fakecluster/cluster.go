package fakecluster

import (
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/demo/codec"
)

// defaultExpiry is EMQX's mqtt.session_expiry_interval, which applies to MQTT 3.1.1.
const defaultExpiry = 2 * time.Hour

// Cluster has the sessions of all its nodes.
type Cluster struct {
	// EditPayloads is a message.publish hook. It may be set before the first node starts.
	EditPayloads func([]byte) []byte

	mu           sync.Mutex
	faultChanged sync.Cond
	sessions     map[string][]*session // By client id. An id has several if a node is alone.
}

// New returns a cluster without nodes.
func New() *Cluster {
	c := &Cluster{sessions: make(map[string][]*session)}
	c.faultChanged.L = &c.mu
	return c
}

// open gives an authenticated connection its session and its CONNACK.
func (c *Cluster) open(conn *conn, connect packets.Packet) {
	c.mu.Lock()
	defer c.mu.Unlock()
	ack := codec.New(packets.Connack, 0)
	ack.Properties = packets.Properties{
		ReceiveMaximum: maxInflight, MaximumPacketSize: conn.node.opts.MaxPacketSize, TopicAliasMaximum: 65535,
		ServerKeepAlive: conn.node.opts.ServerKeepAlive, ServerKeepAliveFlag: conn.node.opts.ServerKeepAlive != 0,
		AuthenticationMethod: connect.Properties.AuthenticationMethod,
	}
	if conn.node.opts.Version == EMQX44 {
		ack.Properties.ReceiveMaximum = 0
	}
	id := connect.Connect.ClientIdentifier
	if id == "" {
		id = rand.Text()
		ack.Properties.AssignedClientID = id
	}
	var s *session
	if i := slices.IndexFunc(c.sessions[id], func(s *session) bool { return conn.node.sharesSessions(s.node) }); i >= 0 {
		s = c.sessions[id][i]
		ack.SessionPresent = c.displace(s, connect.Connect.Clean)
	}
	if !ack.SessionPresent {
		s = &session{id: id, subscriptions: make(map[string]byte), awaitingRel: make(map[uint16]bool)}
		c.sessions[id] = append(c.sessions[id], s)
	}
	s.node, s.conn, conn.session = conn.node, conn, s
	s.expiry = seconds(connect.Properties.SessionExpiryInterval)
	if conn.version < 5 && !connect.Connect.Clean {
		s.expiry = defaultExpiry
	}
	s.will = nil
	if p := connect.Connect; p.WillFlag {
		s.will = &packets.Packet{FixedHeader: packets.FixedHeader{Qos: p.WillQos}, TopicName: p.WillTopic, Payload: p.WillPayload}
		s.willDelay = seconds(p.WillProperties.WillDelayInterval)
	}
	conn.send(ack)
	s.resume()
}

// displace ends the previous connection of a session, and reports whether the session goes on. The node that has the session decides.
func (c *Cluster) displace(s *session, cleanStart bool) (present bool) {
	version := s.node.opts.Version
	if s.conn != nil && version == EMQX44 {
		s.will = nil
	}
	if s.conn != nil {
		s.conn.disconnect(packets.ErrSessionTakenOver)
	}
	s.detach()
	if cleanStart || s.expiry == 0 && version == EMQX63 {
		c.end(s)
		return false
	}
	if s.willDelay == 0 {
		c.publishWill(s)
	}
	return true
}

// receive handles a packet after CONNECT.
func (c *Cluster) receive(conn *conn, pk packets.Packet) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := conn.session
	if s == nil {
		return
	}
	switch kind := pk.FixedHeader.Type; kind {
	case packets.Publish:
		c.published(s, pk)
	case packets.Puback, packets.Pubrec, packets.Pubcomp:
		s.acknowledged(kind, pk.PacketID)
	case packets.Pubrel:
		s.released(pk.PacketID)
	case packets.Subscribe:
		s.subscribe(pk)
	case packets.Pingreq:
		conn.send(codec.New(packets.Pingresp, 0))
	case packets.Disconnect:
		before := s.expiry
		if pk.Properties.SessionExpiryIntervalFlag {
			s.expiry = seconds(pk.Properties.SessionExpiryInterval)
		}
		if pk.ReasonCode == 0 || before > 0 && s.expiry == 0 && s.willDelay > 0 { // In the second case EMQX loses the will.
			s.will = nil
		}
		c.offline(s)
	default:
		c.protocolError(s)
	}
}

func (c *Cluster) published(s *session, pk packets.Packet) {
	conn, qos := s.conn, pk.FixedHeader.Qos
	if alias := pk.Properties.TopicAlias; alias != 0 && pk.TopicName != "" {
		conn.aliases[alias] = pk.TopicName
	} else if alias != 0 {
		pk.TopicName = conn.aliases[alias]
	}
	switch {
	case pk.TopicName == "":
		c.protocolError(s)
	case qos == 0:
		c.route(s.node, pk)
	case qos == 1:
		conn.reply(packets.Puback, pk.PacketID, c.route(s.node, pk))
	case s.awaitingRel[pk.PacketID]:
		conn.reply(packets.Pubrec, pk.PacketID, packets.ErrPacketIdentifierInUse)
	default:
		s.awaitingRel[pk.PacketID] = true
		conn.reply(packets.Pubrec, pk.PacketID, c.route(s.node, pk))
	}
}

// route delivers a message, and returns the code for its acknowledgement.
func (c *Cluster) route(from *Node, pk packets.Packet) packets.Code {
	if c.EditPayloads != nil {
		pk.Payload = c.EditPayloads(pk.Payload)
	}
	code := packets.CodeNoMatchingSubscribers
	for _, sessions := range c.sessions {
		for _, s := range sessions {
			if qos, ok := s.subscriptions[pk.TopicName]; ok && from.deliversTo(s.node) {
				s.deliver(pk.TopicName, pk.Payload, min(qos, pk.FixedHeader.Qos))
				code = packets.CodeSuccess
			}
		}
	}
	return code
}

func (c *Cluster) protocolError(s *session) {
	s.conn.disconnect(packets.ErrProtocolViolation)
	c.offline(s)
}

// closed is called when nothing more can be read from a connection.
func (c *Cluster) closed(conn *conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	conn.close()
	if killed := conn.node.ctx.Err() != nil; conn.session != nil && !killed {
		c.offline(conn.session)
	}
}

// offline ends the connection of a session.
func (c *Cluster) offline(s *session) {
	if s.conn.webSocket && s.expiry == 0 && s.willDelay > 0 {
		s.will = nil // EMQX loses it.
	}
	s.detach()
	if s.expiry == 0 {
		c.end(s)
		return
	}
	c.after(s, s.expiry, c.end)
	if s.willDelay == 0 {
		c.publishWill(s)
	} else {
		c.after(s, s.willDelay, c.publishWill)
	}
}

// after calls f unless the session is resumed or ended first.
func (c *Cluster) after(s *session, d time.Duration, f func(*session)) {
	var t *time.Timer
	t = time.AfterFunc(d, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if slices.Contains(s.timers, t) {
			f(s)
		}
	})
	s.timers = append(s.timers, t)
}

func (c *Cluster) end(s *session) {
	s.detach()
	// The slice is copied, because dropSessionsOf is ranging over it.
	if c.sessions[s.id] = slices.DeleteFunc(slices.Clone(c.sessions[s.id]), func(other *session) bool { return other == s }); len(c.sessions[s.id]) == 0 {
		delete(c.sessions, s.id)
	}
	c.publishWill(s)
}

func (c *Cluster) publishWill(s *session) {
	if will := s.will; will != nil {
		s.will = nil
		c.route(s.node, *will)
	}
}

func (c *Cluster) dropSessionsOf(n *Node) {
	for _, sessions := range c.sessions {
		for _, s := range sessions {
			if s.node == n {
				s.will = nil
				c.end(s)
			}
		}
	}
}

func seconds(n uint32) time.Duration { return time.Duration(n) * time.Second }
