package e2e

import (
	"bufio"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/codec"
	"github.com/mqedge/mqedge/internal/test/must"
)

// departure is how a client ends its connection.
type departure string

const (
	byDisconnect         departure = "DISCONNECT"
	byDisconnectWithWill departure = "DISCONNECT 0x04" // Only MQTT 5 has it.
	byProtocolError      departure = "a protocol error"
	byClose              departure = "a close"
	byReset              departure = "a reset"
)

// observingClient is one connection of a conversation. It reads only when it is told to, and records what it reads.
type observingClient struct {
	t        testing.TB
	name, id string
	kind     clientKind
	conn     net.Conn
	r        *bufio.Reader
	observed *observations
}

func (c *observingClient) observe(subject, details string) {
	*c.observed = append(*c.observed, observation{c.name, subject, details})
}

func (c *observingClient) record(pk packets.Packet) {
	*c.observed = append(*c.observed, observePacket(c.name, pk))
}

func (c *observingClient) send(pk packets.Packet) {
	c.conn.SetDeadline(time.Now().Add(patience()))
	must.Succeed(c.t, codec.Write(c.conn, c.kind.version, pk))
}

func (c *observingClient) read() (packets.Packet, error) {
	c.conn.SetDeadline(time.Now().Add(patience()))
	return codec.Read(c.r, c.kind.version)
}

func (c *observingClient) mustRead() packets.Packet {
	pk, err := c.read()
	if err != nil {
		c.t.Fatalf("%s waits for a packet: %v", c.name, err)
	}
	return pk
}

// receiveUntil records and acknowledges the packets before the one that it waits for, and returns their number.
func (c *observingClient) receiveUntil(awaited func(packets.Packet) bool) (n int) {
	for pk := c.mustRead(); !awaited(pk); pk = c.mustRead() {
		c.handle(pk)
		n++
	}
	return n
}

// handle records and acknowledges a packet.
func (c *observingClient) handle(pk packets.Packet) {
	c.record(pk)
	switch h := pk.FixedHeader; {
	case h.Type == packets.Publish && h.Qos == 1:
		c.send(codec.New(packets.Puback, pk.PacketID))
	case h.Type == packets.Publish && h.Qos == 2:
		c.send(codec.New(packets.Pubrec, pk.PacketID))
	case h.Type == packets.Pubrec:
		c.send(codec.New(packets.Pubrel, pk.PacketID))
	case h.Type == packets.Pubrel:
		c.send(codec.New(packets.Pubcomp, pk.PacketID))
	}
}

// settle pings until nothing precedes the response. The broker has then handled all packets of the client, and has none left for it.
func (c *observingClient) settle() {
	for {
		c.send(codec.New(packets.Pingreq, 0))
		if c.receiveUntil(func(pk packets.Packet) bool { return pk.FixedHeader.Type == packets.Pingresp }) == 0 {
			return
		}
	}
}

// exchange sends a packet, and waits until the broker has handled it.
func (c *observingClient) exchange(pk packets.Packet) {
	c.send(pk)
	c.settle()
}

// depart ends the connection. Except after a reset, it waits until the broker has closed its side too.
func (c *observingClient) depart(how departure) {
	switch how {
	case byDisconnect:
		c.send(codec.New(packets.Disconnect, 0))
	case byDisconnectWithWill:
		pk := codec.New(packets.Disconnect, 0)
		pk.ReasonCode = packets.CodeDisconnectWillMessage.Code
		c.send(pk)
	case byProtocolError:
		c.send(message("wildcard/#", "", 0))
	case byClose:
		must.Succeed(c.t, c.socket().CloseWrite())
	case byReset:
		must.Succeed(c.t, c.socket().SetLinger(0))
		must.Succeed(c.t, c.socket().Close())
		return
	}
	c.awaitClose()
}

// awaitClose records the remaining packets without acknowledging them.
func (c *observingClient) awaitClose() {
	defer c.conn.Close()
	pk, err := c.read()
	for ; err == nil; pk, err = c.read() {
		c.record(pk)
	}
	if !closedByPeer(err) {
		c.t.Fatalf("%s waits for a close: %v", c.name, err)
	}
	c.observe(connectionClosed, "")
}

func (c *observingClient) socket() *net.TCPConn {
	if secure, ok := c.conn.(*tls.Conn); ok {
		return secure.NetConn().(*net.TCPConn)
	}
	return c.conn.(*net.TCPConn)
}

func closedByPeer(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
}
