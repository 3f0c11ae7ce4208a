package broker

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/codec"
)

const (
	maxInflight   = 32    // EMQX's mqtt.max_inflight.
	maxTopicAlias = 65535 // EMQX's mqtt.max_topic_alias.
	// maxUnsent is how many packets may wait for a client that does not read. The whole queue of a resumed session must fit.
	maxUnsent = 2 * maxQueued
)

var errNotReading = errors.New("the client does not read its packets")

// conn is a connection whose CONNECT was accepted.
type conn struct {
	node           *Node
	socket         *socket
	client         Client
	keepAlive      time.Duration // 0 is none.
	receiveMaximum int           // How many messages may be unacknowledged.

	// Cluster.mu guards the remaining fields.
	aliases map[uint16]string // The client's topic aliases.
	session *session          // nil once the session has been detached, as by a takeover.
	unsent  []*packets.Packet
	changed sync.Cond // Wakes the writing goroutine when unsent or closed changes.
	closed  bool
	cause   error // Why the connection was closed; nil after the client's DISCONNECT.
}

// newConn returns the connection for an accepted CONNECT. A client without an id gets a random id.
func newConn(s *socket, connect packets.Packet) *conn {
	c := &conn{node: s.node, socket: s, client: s.identity(), aliases: make(map[uint16]string)}
	c.changed.L = &c.node.cluster.mu
	c.client.ID = connect.Connect.ClientIdentifier
	if c.client.ID == "" {
		c.client.ID = rand.Text()
	}
	c.client.Username = string(connect.Connect.Username)
	c.client.CleanSession = connect.Connect.Clean
	c.client.ProtocolVersion = connect.ProtocolVersion
	c.client.Keepalive = connect.Connect.Keepalive
	c.client.SessionExpiry = seconds(connect.Properties.SessionExpiryInterval)
	if !c.isMQTT5() && !connect.Connect.Clean {
		c.client.SessionExpiry = c.node.opts.SessionExpiry
	}

	keepAlive := connect.Connect.Keepalive
	if c.isMQTT5() {
		keepAlive = cmp.Or(c.node.opts.ServerKeepAlive, keepAlive)
	}
	c.keepAlive = seconds(uint32(keepAlive))
	c.receiveMaximum = int(min(cmp.Or(connect.Properties.ReceiveMaximum, maxInflight), maxInflight))
	return c
}

func (c *conn) isMQTT5() bool { return c.client.ProtocolVersion == 5 }

// keepAliveDeadline returns when the next packet must have arrived (MQTT 5.0 section 3.1.2.10), or the zero time for never.
func (c *conn) keepAliveDeadline(now time.Time) time.Time {
	if c.keepAlive == 0 {
		return time.Time{}
	}
	return now.Add(c.keepAlive * 3 / 2)
}

// resolveAlias returns the topic of a PUBLISH, or "" if its alias is unknown. A PUBLISH with a topic and an alias defines that alias.
func (c *conn) resolveAlias(publish packets.Packet) string {
	alias := publish.Properties.TopicAlias
	if alias == 0 {
		return publish.TopicName
	}
	if publish.TopicName != "" {
		c.aliases[alias] = publish.TopicName
	}
	return c.aliases[alias]
}

// writeLoop writes the queued packets until the connection is closed and its queue is empty. Then it closes the stream.
func (c *conn) writeLoop(stream io.WriteCloser) {
	defer stream.Close()
	for pk := c.awaitUnsent(); pk != nil; pk = c.awaitUnsent() {
		c.node.waitWhileHung()
		if codec.Write(stream, c.client.ProtocolVersion, *pk) != nil {
			return
		}
	}
}

// awaitUnsent returns the next packet to write, or nil after the last one.
func (c *conn) awaitUnsent() *packets.Packet {
	c.node.cluster.mu.Lock()
	defer c.node.cluster.mu.Unlock()
	for len(c.unsent) == 0 {
		if c.closed {
			return nil
		}
		c.changed.Wait()
	}
	pk := c.unsent[0]
	c.unsent = c.unsent[1:]
	return pk
}

// send queues a packet. If the queue is full because the client does not read, it closes the connection, as EMQX's force_shutdown does.
func (c *conn) send(pk packets.Packet) {
	if c.closed {
		return
	}
	if len(c.unsent) == maxUnsent {
		c.close(errNotReading)
		return
	}
	c.unsent = append(c.unsent, &pk)
	c.changed.Signal()
}

// acknowledgeConnect sends the CONNACK that accepts the client.
func (c *conn) acknowledgeConnect(connect packets.Packet, sessionPresent bool) {
	opts := &c.node.opts
	const noPacketID = 0
	ack := codec.New(packets.Connack, noPacketID)
	ack.SessionPresent = sessionPresent
	ack.Properties = packets.Properties{
		MaximumPacketSize:    opts.MaxPacketSize,
		TopicAliasMaximum:    maxTopicAlias,
		ServerKeepAlive:      opts.ServerKeepAlive,
		ServerKeepAliveFlag:  opts.ServerKeepAlive != 0,
		AuthenticationMethod: connect.Properties.AuthenticationMethod,
	}
	if opts.Version != EMQX44 {
		ack.Properties.ReceiveMaximum = maxInflight
	}
	if connect.Connect.ClientIdentifier == "" {
		ack.Properties.AssignedClientID = c.client.ID
	}
	c.send(ack)
}

func (c *conn) reply(kind byte, id uint16, code packets.Code) {
	pk := codec.New(kind, id)
	pk.ReasonCode = code.Code
	if kind == packets.Puback && code == packets.CodeNoMatchingSubscribers {
		pk.Properties.ReasonString = code.Reason // Without a property the library omits a code that is no error.
	}
	c.send(pk)
}

// disconnect closes the connection, and tells a client of MQTT 5 why.
func (c *conn) disconnect(code packets.Code) {
	if c.isMQTT5() {
		c.reply(packets.Disconnect, 0, code)
	}
	c.close(code)
}

// close ends the connection after its unsent packets. The first cause is kept.
func (c *conn) close(cause error) {
	if c.closed {
		return
	}
	c.closed = true
	c.cause = cause
	c.changed.Signal()
}
