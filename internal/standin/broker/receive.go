package broker

import (
	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/codec"
)

// receive handles a packet after CONNECT. It returns the message that the packet has published, if any.
func (c *Cluster) receive(conn *conn, pk packets.Packet) *Message {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := conn.session
	if s == nil {
		return nil
	}
	switch kind := pk.FixedHeader.Type; kind {
	case packets.Publish:
		return c.receivePublish(s, pk)
	case packets.Puback, packets.Pubrec, packets.Pubcomp:
		s.receiveAck(kind, pk.PacketID)
	case packets.Pubrel:
		s.receivePubrel(pk.PacketID)
	case packets.Subscribe:
		s.subscribe(pk)
		for _, f := range pk.Filters {
			c.registerShared(f.Filter)
		}
		c.sendRetained(s, pk.Filters)
	case packets.Unsubscribe:
		s.unsubscribe(pk)
	case packets.Pingreq:
		conn.send(codec.New(packets.Pingresp, 0))
	case packets.Disconnect:
		c.receiveDisconnect(s, pk)
	default:
		c.protocolError(s)
	}
	return nil
}

// receivePublish routes and acknowledges a message. It returns nil for an invalid message, and for a QoS 2 duplicate.
func (c *Cluster) receivePublish(s *session, pk packets.Packet) *Message {
	m := messageOf(pk)
	m.topic, m.sender = s.conn.resolveAlias(pk), s.id
	if m.topic == "" || pk.PublishValidate(maxTopicAlias) != packets.CodeSuccess {
		c.protocolError(s)
		return nil
	}
	if m.qos == 2 && s.awaitingRel[pk.PacketID] {
		s.conn.reply(packets.Pubrec, pk.PacketID, packets.ErrPacketIdentifierInUse)
		return nil
	}
	code := c.route(s.node, m)
	switch m.qos {
	case 1:
		s.conn.reply(packets.Puback, pk.PacketID, code)
	case 2:
		s.awaitingRel[pk.PacketID] = true
		s.conn.reply(packets.Pubrec, pk.PacketID, code)
	}
	return &Message{ClientID: s.id, Topic: m.topic, Payload: m.payload, QoS: m.qos, Retain: m.retain}
}

// receiveDisconnect ends the connection of a session. A normal DISCONNECT clears the will. EMQX also loses a delayed will if the
// DISCONNECT lowers the session's expiry to 0.
func (c *Cluster) receiveDisconnect(s *session, pk packets.Packet) {
	previousExpiry := s.expiry
	if pk.Properties.SessionExpiryIntervalFlag {
		s.expiry = seconds(pk.Properties.SessionExpiryInterval)
	}
	loweredToZero := previousExpiry > 0 && s.expiry == 0
	losesWill := loweredToZero && s.willDelay > 0
	if pk.ReasonCode == 0 || losesWill {
		s.will = nil
	}
	s.conn.close(nil)
	c.goOffline(s)
}

func (c *Cluster) protocolError(s *session) {
	s.conn.disconnect(packets.ErrProtocolViolation)
	c.goOffline(s)
}
