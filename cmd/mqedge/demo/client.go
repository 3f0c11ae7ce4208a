package demo

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/codec"
)

const keepAlive = 60 // seconds

// Protocol versions, as in CONNECT.
const (
	mqtt311 = 4
	mqtt5   = 5
)

// client is one MQTT connection over TLS. One goroutine may read while others
// write.
type client struct {
	conn    *tls.Conn
	r       *bufio.Reader
	version byte // mqtt311 or mqtt5.

	writeMu sync.Mutex
}

// dial connects to the edge. If source is nil, the kernel chooses the local address.
func dial(ctx context.Context, edge *net.TCPAddr, source *net.TCPAddr, config *tls.Config, version byte) (*client, error) {
	d := tls.Dialer{NetDialer: &net.Dialer{Timeout: timeout, LocalAddr: source}, Config: config}
	c, err := d.DialContext(ctx, "tcp", edge.String())
	if err != nil {
		return nil, err
	}
	return &client{conn: c.(*tls.Conn), r: bufio.NewReader(c), version: version}, nil
}

// connect sends CONNECT, and subscribes to one topic with QoS 1.
func (c *client) connect(id, topic string) error {
	if err := c.write(packets.Packet{
		FixedHeader: packets.FixedHeader{Type: packets.Connect},
		Connect: packets.ConnectParams{
			ProtocolName: []byte("MQTT"), ClientIdentifier: id, Clean: true, Keepalive: keepAlive,
			UsernameFlag: true, Username: []byte(ownName),
		},
	}); err != nil {
		return err
	}
	if err := c.expect(packets.Connack, 0); err != nil {
		return err
	}
	if err := c.write(packets.Packet{
		FixedHeader: packets.FixedHeader{Type: packets.Subscribe, Qos: 1}, // the bits that SUBSCRIBE must have
		PacketID:    1,
		Filters:     packets.Subscriptions{{Filter: topic, Qos: 1}},
	}); err != nil {
		return err
	}
	return c.expect(packets.Suback, 1)
}

// expect reads a packet and checks its type and code.
func (c *client) expect(kind, code byte) error {
	pk, err := c.read()
	if err != nil {
		return err
	}
	got := pk.ReasonCode
	if len(pk.ReasonCodes) > 0 {
		got = pk.ReasonCodes[0]
	}
	if pk.FixedHeader.Type != kind || got != code {
		return fmt.Errorf("got %s with code %#x, want %s with %#x",
			packets.PacketNames[pk.FixedHeader.Type], got, packets.PacketNames[kind], code)
	}
	return nil
}

// publish sends a message with QoS 1. The answer is a PUBACK with this id.
func (c *client) publish(topic string, payload []byte, id uint16) error {
	return c.write(packets.Packet{
		FixedHeader: packets.FixedHeader{Type: packets.Publish, Qos: 1}, TopicName: topic, Payload: payload, PacketID: id,
	})
}

// echo publishes to a topic that the client subscribes to, and waits for the message.
func (c *client) echo(topic string) error {
	if err := c.publish(topic, []byte("echo"), 1); err != nil {
		return err
	}
	for {
		if pk, err := c.read(); err != nil || pk.FixedHeader.Type == packets.Publish {
			return err
		}
	}
}

func (c *client) acknowledge(id uint16) error {
	return c.write(packets.Packet{FixedHeader: packets.FixedHeader{Type: packets.Puback}, PacketID: id})
}

// disconnect sends DISCONNECT and closes the connection.
func (c *client) disconnect() {
	_ = c.write(packets.Packet{FixedHeader: packets.FixedHeader{Type: packets.Disconnect}})
	c.close()
}

func (c *client) close() { _ = c.conn.Close() }

func (c *client) write(pk packets.Packet) error {
	c.writeMu.Lock()
	defer c.writeMu.Unlock()
	if err := c.conn.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	return codec.Write(c.conn, c.version, pk)
}

// read returns the next packet. DISCONNECT is an error.
func (c *client) read() (packets.Packet, error) {
	if err := c.conn.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return packets.Packet{}, err
	}
	pk, err := codec.Read(c.r, c.version)
	if err == nil && pk.FixedHeader.Type == packets.Disconnect {
		err = errors.New("the server sent DISCONNECT")
	}
	return pk, err
}
