package e2e

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/codec"
	"github.com/mqedge/mqedge/internal/test/must"
)

const (
	strictTick   = 50 * time.Millisecond // How often a strict client acknowledges and publishes.
	strictWindow = 8                     // How many rounds of messages may be on their way, well below the limits of EMQX.

	awaitsTick = 0xff // In place of a packet type: the broker owes nothing until the client has sent PUBREL.
)

// strictClient is an MQTT client that fails the test on any packet that is illegal on an unbroken connection, and on any message that is
// lost, out of order, or repeated at a QoS other than 1. It acknowledges only at its next tick, so that a move finds packets in flight.
type strictClient struct {
	t       testing.TB
	name    string // Also the topic that it subscribes to.
	version byte
	stream  io.ReadWriteCloser

	mu       sync.Mutex
	ended    error // Why the connection has ended.
	lastID   uint16
	outgoing map[uint16]byte  // The type of packet that the broker owes, by the client's packet id.
	incoming map[uint16]byte  // The type of the latest packet of an unfinished delivery, by the broker's packet id.
	owed     []packets.Packet // Responses for the next tick.
	lastCode byte             // From the latest PUBACK.
	receiver *strictClient    // Set while the client publishes.
	sent     int              // Rounds of one message at each QoS.
	received [3]int           // Messages, by QoS.
	wills    int

	allowsRepeats bool // At every QoS, because a takeover in real EMQX can repeat a message.
}

// connectStrictly sends CONNECT, and subscribes to the topic name.
func connectStrictly(t testing.TB, stream io.ReadWriteCloser, name string, connect packets.Packet) *strictClient {
	t.Helper()
	c := &strictClient{
		t: t, name: name, version: connect.ProtocolVersion, stream: stream,
		outgoing: make(map[uint16]byte), incoming: make(map[uint16]byte),
	}
	if conn, ok := stream.(net.Conn); ok {
		must.Succeed(t, conn.SetDeadline(time.Time{})) // Each wait has its own limit.
	}
	var running sync.WaitGroup
	t.Cleanup(func() {
		stream.Close()
		running.Wait()
	})
	defer time.AfterFunc(patience(), func() { stream.Close() }).Stop()
	r := bufio.NewReader(stream)
	must.Succeed(t, codec.Write(stream, c.version, connect))
	if ack, err := codec.Read(r, c.version); err != nil || ack.FixedHeader.Type != packets.Connack || ack.ReasonCode != 0 {
		t.Fatalf("%s is not accepted: code %#x, %v", name, ack.ReasonCode, err)
	}
	done := make(chan struct{})
	running.Go(func() {
		defer close(done)
		c.read(r)
	})
	running.Go(func() {
		ticks := time.NewTicker(strictTick)
		defer ticks.Stop()
		for {
			select {
			case <-done:
				return
			case <-ticks.C:
				c.tick()
			}
		}
	})
	c.exchange(subscription(name), packets.Suback)
	return c
}

func subscription(topic string) packets.Packet {
	pk := codec.New(packets.Subscribe, 1)
	pk.Filters = packets.Subscriptions{{Filter: topic, Qos: 2}}
	return pk
}

func message(topic, payload string, qos byte) packets.Packet {
	pk := codec.New(packets.Publish, 0)
	pk.TopicName, pk.Payload, pk.FixedHeader.Qos = topic, []byte(payload), qos
	return pk
}

// exchange sends a packet and waits for the response. It returns the code of a PUBACK.
func (c *strictClient) exchange(pk packets.Packet, response byte) (code byte) {
	c.t.Helper()
	var id uint16
	c.locked(func() { id = c.request(pk, response) })
	c.await("the "+packets.PacketNames[response], func() bool {
		code = c.lastCode
		return c.outgoing[id] == 0
	})
	return code
}

// await waits for a condition, which is checked with the lock held. The connection must last.
func (c *strictClient) await(what string, condition func() bool) {
	c.t.Helper()
	eventually(c.t, func() string {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.ended != nil {
			c.t.Fatalf("%s was disconnected while it waited for %s: %v", c.name, what, c.ended)
		}
		if !condition() {
			return fmt.Sprintf("%s waits for %s; sent %d, received %v, unacknowledged %v", c.name, what, c.sent, c.received, c.outgoing)
		}
		return ""
	})
}

func (c *strictClient) awaitEnd() {
	c.t.Helper()
	eventually(c.t, func() (complaint string) {
		c.locked(func() {
			if c.ended == nil {
				complaint = c.name + " is connected"
			}
		})
		return complaint
	})
}

func (c *strictClient) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

// send ignores errors, because read notices the end of the connection.
func (c *strictClient) send(pk packets.Packet) { codec.Write(c.stream, c.version, pk) }

func (c *strictClient) request(pk packets.Packet, response byte) (id uint16) {
	c.lastID = max(c.lastID+1, 1)
	pk.PacketID, c.outgoing[c.lastID] = c.lastID, response
	c.send(pk)
	return c.lastID
}

func (c *strictClient) tick() {
	var to *strictClient
	var arrived int
	if c.locked(func() { to = c.receiver }); to != nil {
		to.locked(func() { arrived = to.received[2] })
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, pk := range c.owed {
		switch pk.FixedHeader.Type {
		case packets.Puback, packets.Pubcomp:
			delete(c.incoming, pk.PacketID)
		case packets.Pubrec:
			c.incoming[pk.PacketID] = packets.Pubrec
		case packets.Pubrel:
			c.outgoing[pk.PacketID] = packets.Pubcomp
		}
		c.send(pk)
	}
	c.owed = nil
	if to = c.receiver; to != nil && c.sent-arrived < strictWindow && len(c.outgoing) < 2*strictWindow {
		c.sent++
		c.send(message(to.name, strconv.Itoa(c.sent), 0))
		c.request(message(to.name, strconv.Itoa(c.sent), 1), packets.Puback)
		c.request(message(to.name, strconv.Itoa(c.sent), 2), packets.Pubrec)
	}
}

func (c *strictClient) read(r *bufio.Reader) {
	for {
		pk, err := codec.Read(r, c.version)
		if err == nil && pk.FixedHeader.Type == packets.Disconnect {
			if c.version < 5 || pk.ReasonCode == packets.ErrSessionTakenOver.Code {
				c.t.Errorf("%s got DISCONNECT %#x", c.name, pk.ReasonCode)
			}
			err = fmt.Errorf("DISCONNECT %#x", pk.ReasonCode)
		}
		if err != nil {
			c.locked(func() { c.ended = err })
			c.stream.Close()
			return
		}
		c.locked(func() { err = c.handle(pk) })
		if err != nil {
			c.t.Errorf("%s got %s with packet id %d: %v", c.name, packets.PacketNames[pk.FixedHeader.Type], pk.PacketID, err)
			c.stream.Close()
		}
	}
}

func (c *strictClient) handle(pk packets.Packet) error {
	kind, id := pk.FixedHeader.Type, pk.PacketID
	switch {
	case pk.ReasonCode >= 0x80:
		return fmt.Errorf("it has the error code %#x", pk.ReasonCode)
	case kind == packets.Publish:
		return c.delivered(pk)
	case kind == packets.Pubrel && c.incoming[id] == packets.Pubrec:
		c.incoming[id] = packets.Pubrel
		c.owed = append(c.owed, codec.New(packets.Pubcomp, id))
	case kind == packets.Pubrel || kind != c.outgoing[id]:
		return errors.New("the client does not expect it")
	case kind == packets.Pubrec:
		c.outgoing[id] = awaitsTick
		c.owed = append(c.owed, codec.New(packets.Pubrel, id))
	default:
		c.lastCode = pk.ReasonCode
		delete(c.outgoing, id)
	}
	return nil
}

func (c *strictClient) delivered(pk packets.Packet) error {
	qos, id := pk.FixedHeader.Qos, pk.PacketID
	if pk.FixedHeader.Dup && c.version == 5 {
		return errors.New("it is marked as a retransmission")
	}
	if qos > 0 {
		if c.incoming[id] != 0 {
			return errors.New("the packet id is in use")
		}
		c.incoming[id] = packets.Publish
		c.owed = append(c.owed, codec.New(map[byte]byte{1: packets.Puback, 2: packets.Pubrec}[qos], id))
	}
	if string(pk.Payload) == willPayload {
		c.wills++
		return nil
	}
	mayRepeat := qos == 1 || c.allowsRepeats
	switch n, err := strconv.Atoi(string(pk.Payload)); {
	case err != nil: // It is not part of the traffic.
	case n == c.received[qos]+1:
		c.received[qos] = n
	case !mayRepeat || n > c.received[qos]:
		return fmt.Errorf("it is message %d at QoS %d, after message %d", n, qos, c.received[qos])
	}
	return nil
}
