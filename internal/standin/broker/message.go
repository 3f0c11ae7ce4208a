package broker

import (
	"strings"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/codec"
)

// Message is a published message. The payload must not be changed.
type Message struct {
	ClientID string // The sender. Publish ignores it.
	Topic    string
	Payload  []byte
	QoS      byte
	Retain   bool
}

// message is a message on its way to subscribers.
type message struct {
	topic      string
	payload    []byte
	qos        byte
	retain     bool
	properties *packets.Properties // The properties that are forwarded to subscribers, or nil.
	shared     string              // The shared subscription through which it is delivered, or "".
	sender     string              // The client id of the publisher, or "" for a will and for [Node.Publish].
}

// retainedMessage is the latest message of a topic with the retain flag.
type retainedMessage struct {
	message
	from *Node
}

func messageOf(publish packets.Packet) message {
	return message{
		topic: publish.TopicName, payload: publish.Payload, qos: publish.FixedHeader.Qos, retain: publish.FixedHeader.Retain,
		properties: forwardedProperties(publish.Properties), shared: publish.Origin,
	}
}

// willOf returns the will of a CONNECT, or nil.
func willOf(p packets.ConnectParams) *message {
	if !p.WillFlag {
		return nil
	}
	return &message{topic: p.WillTopic, payload: p.WillPayload, qos: p.WillQos, retain: p.WillRetain, properties: forwardedProperties(p.WillProperties)}
}

// forwardedProperties returns the properties that a broker passes on unchanged (MQTT 5.0 section 3.3.2.3).
func forwardedProperties(p packets.Properties) *packets.Properties {
	return &packets.Properties{
		PayloadFormat: p.PayloadFormat, PayloadFormatFlag: p.PayloadFormatFlag, ContentType: p.ContentType,
		ResponseTopic: p.ResponseTopic, CorrelationData: p.CorrelationData, User: p.User,
	}
}

// packet returns the PUBLISH for a message, without a packet identifier.
func (m message) packet() packets.Packet {
	pk := codec.New(packets.Publish, 0)
	pk.TopicName = m.topic
	pk.Payload = m.payload
	pk.FixedHeader.Qos = m.qos
	pk.FixedHeader.Retain = m.retain
	pk.Origin = m.shared // Origin is never sent. It lets messageOf restore m.shared from an in-flight packet.
	if m.properties != nil {
		pk.Properties = *m.properties
		pk.Mods.AllowResponseInfo = true // Otherwise the library omits the response topic and the correlation data.
	}
	return pk
}

// route delivers a message, and returns the code for its acknowledgement.
func (c *Cluster) route(from *Node, m message) packets.Code {
	if c.EditPayloads != nil {
		m.payload = c.EditPayloads(m.payload)
	}
	if m.retain {
		c.retain(from, m)
		m.retain = false // Only a later subscriber sees the flag.
	}
	code := packets.CodeNoMatchingSubscribers
	for s := range c.allSessions {
		maxQoS, subscribed := s.subscribedTo(m.topic)
		if subscribed && from.deliversTo(s.node) && !s.ignores(m) {
			s.deliver(m, maxQoS)
			code = packets.CodeSuccess
		}
	}
	if c.routeShared(from, m) {
		code = packets.CodeSuccess
	}
	return code
}

// retain replaces the retained message of a topic. An empty payload removes it.
func (c *Cluster) retain(from *Node, m message) {
	if len(m.payload) == 0 {
		delete(c.retained, m.topic)
		return
	}
	c.retained[m.topic] = retainedMessage{m, from}
}

// sendRetained delivers the retained messages that match new subscriptions.
func (c *Cluster) sendRetained(s *session, subscriptions packets.Subscriptions) {
	for _, sub := range subscriptions {
		for topic, r := range c.retained {
			if matches(sub.Filter, topic) && r.from.deliversTo(s.node) {
				s.deliver(r.message, sub.Qos)
			}
		}
	}
}

// matches reports whether a topic filter matches a topic (MQTT 5.0 section 4.7).
func matches(filter, topic string) bool {
	if strings.HasPrefix(topic, "$") && !strings.HasPrefix(filter, "$") {
		return false // A wildcard in the first level does not match topics such as $SYS.
	}
	for {
		want, filterRest, filterGoesOn := strings.Cut(filter, "/")
		level, topicRest, topicGoesOn := strings.Cut(topic, "/")
		switch {
		case want == "#":
			return true
		case want != "+" && want != level:
			return false
		case !filterGoesOn:
			return !topicGoesOn
		case !topicGoesOn:
			return filterRest == "#" // It also matches its parent level.
		}
		filter = filterRest
		topic = topicRest
	}
}
