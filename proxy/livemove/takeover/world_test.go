package takeover

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// This file has the peers of the model in model_test.go: a client that checks what it receives, and a cluster that behaves as EMQX 5.8.

const (
	pubcomp        = 7
	receiveMaximum = 4
	aliasMaximum   = 9
)

var aliasProperty = []byte{0x23, 0, 1}

// pipe is one direction of a connection.
type pipe struct {
	bytes  []byte
	closed bool // by the writer
}

func (p *pipe) write(b []byte) {
	if !p.closed {
		p.bytes = append(p.bytes, b...)
	}
}

// packet takes the next complete packet.
func (p *pipe) packet() (packet, body []byte) {
	packet, body, _ = mqtt.SplitPacket(p.bytes)
	p.bytes = p.bytes[len(packet):]
	return packet, body
}

// link is a connection of the edge.
type link struct {
	toEdge, fromEdge pipe
	eofSeen          bool // by the edge
}

func packet(first byte, parts ...[]byte) []byte {
	body := slices.Concat(parts...)
	return append(binary.AppendUvarint([]byte{first}, uint64(len(body))), body...)
}

func u16(v uint16) []byte { return binary.BigEndian.AppendUint16(nil, v) }

func str(s string) []byte { return append(u16(uint16(len(s))), s...) }

func properties(p ...[]byte) []byte { return packet(0, p...)[1:] }

func ack(kind byte, id uint16) []byte {
	if kind == pubrel {
		return packet(kind<<4|2, u16(id))
	}
	return packet(kind<<4, u16(id))
}

type message struct {
	qos      byte
	id       uint16
	number   uint16 // the payload
	released bool   // PUBREC has arrived
}

func (m message) encode(level, flags byte, props ...[]byte) []byte {
	body := str("t")
	if m.qos > 0 {
		body = append(body, u16(m.id)...)
	}
	if level == mqtt.Level5 {
		body = append(body, properties(props...)...)
	}
	return packet(publish<<4|m.qos<<1|flags, body, u16(m.number))
}

func decode(packet, body []byte) message {
	m := message{qos: packet[0] & qosFlags >> 1, number: binary.BigEndian.Uint16(body[len(body)-2:])}
	if m.qos > 0 {
		m.id, _ = packetID(body)
	}
	return m
}

// violation is the panic with which the model reports a broken rule.
type violation string

func require(ok bool, format string, args ...any) {
	if !ok {
		panic(violation(fmt.Sprintf(format, args...)))
	}
}

// device is the client.
type device struct {
	link
	level            byte
	received         []uint16        // the numbers of its messages
	incoming         map[uint16]byte // unfinished exchanges: the type of the packet that is next
	outgoing         map[uint16]byte
	responses        [][]byte // not sent yet
	published, pings uint16
	saidGoodbye      bool
	wasDisconnected  bool
}

func (d *device) read() {
	p, body := d.fromEdge.packet()
	if p == nil {
		return
	}
	require(!d.wasDisconnected, "the client got a packet after DISCONNECT")
	switch kind := p[0] >> 4; kind {
	case publish:
		d.accept(p, decode(p, body))
	case pubrel:
		id := binary.BigEndian.Uint16(body)
		require(d.incoming[id] == pubrel, "the client got an unexpected PUBREL")
		d.incoming[id] = pubcomp
		d.responses = append(d.responses, ack(pubcomp, id))
	case puback, pubrec, pubcomp:
		id := binary.BigEndian.Uint16(body)
		require(d.outgoing[id] == kind, "the client got an unexpected acknowledgement")
		if delete(d.outgoing, id); kind == pubrec {
			d.outgoing[id] = pubcomp
			d.responses = append(d.responses, ack(pubrel, id))
		}
	case pingresp:
		require(d.pings > 0, "the client got an extra PINGRESP")
		d.pings--
	case disconnect:
		require(d.level == mqtt.Level5, "the client got DISCONNECT before MQTT 5")
		d.wasDisconnected = true
	default:
		require(false, "the client got a packet of type %d", kind)
	}
}

func (d *device) accept(p []byte, m message) {
	require(p[0]&dupFlag == 0, "the client got a retransmission")
	require(len(p) == len(m.encode(d.level, 0)), "the client got a topic alias")
	require(!slices.Contains(d.received, m.number), "the client got a message twice")
	require(len(d.received) == 0 || m.number > d.received[len(d.received)-1], "the client got messages out of order")
	d.received = append(d.received, m.number)
	if m.qos > 0 {
		d.incoming[m.id] = puback + m.qos - 1
		d.responses = append(d.responses, ack(d.incoming[m.id], m.id))
		require(len(d.incoming) <= receiveMaximum, "the client's Receive Maximum was exceeded")
	}
}

// respond sends one of the responses that are due.
func (d *device) respond(i int) {
	p := d.responses[i]
	d.responses = slices.Delete(d.responses, i, i+1)
	d.toEdge.write(p)
	switch id := binary.BigEndian.Uint16(p[2:]); p[0] >> 4 {
	case pubrec:
		d.incoming[id] = pubrel
	case puback, pubcomp:
		delete(d.incoming, id)
	}
}

func (d *device) publish(qos byte, props ...[]byte) {
	d.published++
	if qos > 0 {
		d.outgoing[d.published] = puback + qos - 1
	}
	d.toEdge.write(message{qos: qos, id: d.published, number: d.published}.encode(d.level, 0, props...))
}

// brokerSession is the state that a takeover copies.
type brokerSession struct {
	inflight, queue []message
	awaitingRelease []uint16
	nextID          uint16
}

// behaviour is how a node treats a CONNECT.
type behaviour int

const (
	accepts behaviour = iota
	refuses
	findsNoSession // It is outside the cluster.
	hangs
	lowersLimits
)

// channel is a node's end of one connection.
type channel struct {
	link
	behaviour behaviour
	connect   mqtt.ConnectFields
	will      bool
	online    bool
	opening   bool // it has begun a takeover
	frozen    bool // another channel has begun to take it over, so it delivers nothing
	dead      bool
	session   brokerSession
}

// cluster has the one session of the client.
type cluster struct {
	rand         *rand.Rand
	level        byte
	persistent   bool
	owner        *channel // nil if the session has ended
	received     []uint16
	mustArrive   []uint16 // the numbers of the messages for the client
	sent         uint16
	wills        int
	aliasKnownBy *channel
	earlyConnack bool // As in EMQX 5.10 and 6, CONNACK precedes the end of the takeover.
	endsSessions bool // As in EMQX 6, a takeover ends a session with expiry 0.
	lossy        bool // a closing connection may lose its last bytes, and with them messages of QoS 0
}

func (c *cluster) connack(present, code, aliases byte) []byte {
	if c.level != mqtt.Level5 {
		return packet(0x20, []byte{present, code})
	}
	return packet(0x20, []byte{present, code}, properties([]byte{0x21, 0, receiveMaximum}, []byte{0x22, 0, aliases}, []byte{0x12}, str("assigned")))
}

func (c *cluster) publish() {
	if c.owner != nil {
		c.sent++
		m := message{qos: byte(c.rand.IntN(3)), number: c.sent}
		if m.qos > 0 || !c.lossy {
			c.mustArrive = append(c.mustArrive, m.number)
		}
		c.owner.session.queue = append(c.owner.session.queue, m)
		c.dequeue(c.owner)
	}
}

func (c *cluster) dequeue(ch *channel) {
	for s := &ch.session; ch.online && !ch.frozen && len(s.queue) > 0 && len(s.inflight) < receiveMaximum; s.queue = s.queue[1:] {
		m := s.queue[0]
		if m.qos > 0 {
			s.nextID = max(s.nextID+1, 1)
			m.id = s.nextID
			s.inflight = append(s.inflight, m)
		}
		c.send(ch, m, 0)
	}
}

func (c *cluster) send(ch *channel, m message, flags byte) {
	if ch.connect.Properties.Has(mqtt.TopicAliasMaximum) && ch.opening {
		ch.toEdge.write(m.encode(c.level, flags, aliasProperty))
		return
	}
	ch.toEdge.write(m.encode(c.level, flags))
}

// step lets a channel do one thing.
func (c *cluster) step(ch *channel) {
	switch {
	case ch.dead, ch.behaviour == hangs:
	case ch.opening:
		c.completeTakeover(ch)
	default:
		if p, body := ch.fromEdge.packet(); p != nil {
			c.handle(ch, p, body)
		} else if ch.fromEdge.closed {
			c.close(ch)
		}
	}
}

// close ends a connection. A will with a delay counts as published too, because the delay may pass at any time.
func (c *cluster) close(ch *channel) {
	if ch.will {
		c.wills++
	}
	ch.will, ch.online, ch.dead, ch.toEdge.closed = false, false, true, true
	if c.owner == ch && !c.persistent {
		c.owner = nil
	}
}

// kill is the death of a node: it publishes nothing, and its session is gone.
func (c *cluster) kill(ch *channel) {
	ch.will = false
	c.close(ch)
	if c.owner == ch {
		c.owner = nil
	}
}

func (c *cluster) kick(ch *channel, code byte) {
	if c.level == mqtt.Level5 {
		ch.toEdge.write(mqtt.AppendDisconnect(nil, code))
	}
	c.close(ch)
}

func (c *cluster) handle(ch *channel, p, body []byte) {
	require(ch.online != (p[0]>>4 == 1), "a node got a packet of type %d out of turn", p[0]>>4)
	s := &ch.session
	switch kind := p[0] >> 4; kind {
	case 1:
		c.open(ch, p)
	case publish:
		m := decode(p, body)
		if bytes.HasPrefix(body[len(body)-min(len(body), 6):], properties(aliasProperty)) {
			require(c.aliasKnownBy == nil || c.aliasKnownBy == ch, "a node got a topic alias that another node defined")
			c.aliasKnownBy = ch
		}
		require(len(c.received) == int(m.number)-1, "the cluster got message %d after %v", m.number, c.received)
		c.received = append(c.received, m.number)
		if m.qos == 2 {
			s.awaitingRelease = append(s.awaitingRelease, m.id)
		}
		if m.qos > 0 {
			ch.toEdge.write(ack(puback+m.qos-1, m.id))
		}
	case pubrel:
		i := slices.Index(s.awaitingRelease, binary.BigEndian.Uint16(body))
		require(i >= 0, "a node got a PUBREL that it cannot use")
		ch.toEdge.write(ack(pubcomp, s.awaitingRelease[i]))
		s.awaitingRelease = slices.Delete(s.awaitingRelease, i, i+1)
	case puback, pubrec, pubcomp:
		i := slices.IndexFunc(s.inflight, func(m message) bool { return m.id == binary.BigEndian.Uint16(body) })
		require(i >= 0 && s.inflight[i].released == (kind == pubcomp), "a node got an acknowledgement that it cannot use")
		if kind == pubrec {
			s.inflight[i].released = true
			ch.toEdge.write(ack(pubrel, s.inflight[i].id))
			return
		}
		s.inflight = slices.Delete(s.inflight, i, i+1)
		c.dequeue(ch)
	case pingreq:
		ch.toEdge.write(packet(mqtt.PingrespType))
	case disconnect:
		ch.will = false
		c.close(ch)
	}
}

func (c *cluster) open(ch *channel, connect []byte) {
	var err error
	ch.connect, err = mqtt.SplitConnect(connect)
	require(err == nil, "a node got a bad CONNECT: %v", err)
	require(ch.connect.Flags&mqtt.CleanStartFlag == 0, "the session was discarded")
	require(len(ch.connect.ClientID) > 0 && bytes.HasSuffix(connect, str("secret")), "the CONNECT lacks the client id or the password")
	require(c.level != mqtt.Level5 || c.persistent == ch.connect.Properties.Has(mqtt.SessionExpiry), "the session's lifetime changed")
	switch {
	case ch.behaviour == refuses:
		ch.toEdge.write(c.connack(0, 0x86, aliasMaximum))
		c.close(ch)
	case c.endsSessions && ch.behaviour != findsNoSession && c.owner != nil:
		c.kick(c.owner, sessionTakenOver)
		fallthrough
	case ch.behaviour == findsNoSession || c.owner == nil:
		ch.online, ch.will = true, hasWill(&ch.connect)
		ch.toEdge.write(c.connack(0, 0, aliasMaximum))
	default:
		// What the old channel processes from now on is missing from this copy.
		from := c.owner.session
		ch.session = brokerSession{inflight: slices.Clone(from.inflight), awaitingRelease: slices.Clone(from.awaitingRelease), nextID: from.nextID}
		ch.opening, c.owner.frozen = true, true
		if c.earlyConnack {
			c.accept(ch)
		}
	}
}

func (c *cluster) completeTakeover(ch *channel) {
	defer func() { ch.opening = false }()
	old := c.owner
	ch.online, ch.will = true, hasWill(&ch.connect)
	if old == nil {
		ch.session = brokerSession{}
		if c.earlyConnack {
			c.close(ch)
		}
		ch.toEdge.write(c.connack(0, 0, aliasMaximum))
		return
	}
	ch.session.queue = old.session.queue
	if old.online {
		old.will = old.will && hasUndelayedWill(&old.connect)
		c.kick(old, sessionTakenOver)
		if c.lossy {
			old.toEdge.bytes = old.toEdge.bytes[:c.rand.IntN(len(old.toEdge.bytes)+1)]
		}
	}
	c.owner = ch
	if !c.earlyConnack {
		c.accept(ch)
	}
	for _, m := range ch.session.inflight {
		if m.released {
			ch.toEdge.write(ack(pubrel, m.id))
		} else {
			c.send(ch, m, dupFlag)
		}
	}
	c.dequeue(ch)
}

func (c *cluster) accept(ch *channel) {
	limit := byte(aliasMaximum)
	if ch.behaviour == lowersLimits {
		limit--
	}
	ch.toEdge.write(c.connack(1, 0, limit))
}
