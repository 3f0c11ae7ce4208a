package main

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/standin/codec"
)

const (
	mqtt311 = 4
	mqtt5   = 5

	keepAliveSeconds = 60
	publishInterval  = 5 * time.Second
	timeout          = 20 * time.Second // for connecting, and for each packet
)

type client struct {
	id         string
	version    byte
	persistent bool
}

// movable follows docs/reference/moves.md, for clients without a will.
func (c client) movable() bool { return c.version == mqtt5 || c.persistent }

// connection belongs to a client that has logged in.
type connection struct {
	client
	transport net.Conn
	r         *bufio.Reader
}

// connect logs in. It closes the transport if that fails.
func connect(transport net.Conn, c client) (*connection, error) {
	conn := &connection{client: c, transport: transport, r: bufio.NewReader(transport)}
	if err := conn.handshake(); err != nil {
		transport.Close()
		return nil, err
	}
	return conn, nil
}

func (c *connection) handshake() error {
	request := codec.New(packets.Connect, 0)
	request.Connect = packets.ConnectParams{
		ProtocolName: []byte("MQTT"), ClientIdentifier: c.id, Clean: !c.persistent, Keepalive: keepAliveSeconds,
	}
	if err := c.write(request); err != nil {
		return err
	}
	response, err := c.read()
	if err == nil && response.ReasonCode != 0 {
		err = fmt.Errorf("CONNACK with code %#x", response.ReasonCode)
	}
	return err
}

// exchange subscribes to the client's own topic and publishes to it, until the connection fails or ctx ends. It returns the cause,
// and closes the connection.
func (c *connection) exchange(ctx context.Context) error {
	subscribe := codec.New(packets.Subscribe, 1)
	subscribe.Filters = packets.Subscriptions{{Filter: c.id}}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { c.transport.Close() })
	if err := c.write(subscribe); err != nil {
		return err
	}
	go c.publish(ctx)
	for {
		if _, err := c.read(); err != nil {
			return err
		}
	}
}

// publish leaves it to the reader to notice that the connection has failed.
func (c *connection) publish(ctx context.Context) {
	message := codec.New(packets.Publish, 0)
	message.FixedHeader.Qos, message.TopicName, message.Payload = 1, c.id, []byte("reading")
	for delay := rand.N(publishInterval); beat.Sleep(ctx, delay); delay = publishInterval {
		message.PacketID++
		if c.write(message) != nil {
			return
		}
	}
}

func (c *connection) disconnect() {
	_ = c.write(codec.New(packets.Disconnect, 0)) // The connection is closed in either case.
	c.transport.Close()
}

func (c *connection) write(pk packets.Packet) error {
	c.transport.SetWriteDeadline(time.Now().Add(timeout))
	return codec.Write(c.transport, c.version, pk)
}

// read returns the next packet. DISCONNECT is an error.
func (c *connection) read() (packets.Packet, error) {
	c.transport.SetReadDeadline(time.Now().Add(timeout))
	pk, err := codec.Read(c.r, c.version)
	if err == nil && pk.FixedHeader.Type == packets.Disconnect {
		err = fmt.Errorf("DISCONNECT with code %#x", pk.ReasonCode)
	}
	return pk, err
}
