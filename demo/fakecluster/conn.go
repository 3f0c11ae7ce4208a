package fakecluster

import (
	"cmp"
	"io"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/demo/codec"
)

const (
	maxInflight = 32   // EMQX's mqtt.max_inflight.
	maxQueued   = 1000 // EMQX's mqtt.max_mqueue_len.
)

// conn is a connection after its CONNECT. The lock of the cluster guards it.
type conn struct {
	node      *Node
	version   byte
	webSocket bool
	window    int // How many messages may be unacknowledged.
	aliases   map[uint16]string
	session   *session // nil once the connection is closed.
	out       chan packets.Packet
	closed    bool
}

func newConn(n *Node, connect packets.Packet, webSocket bool) *conn {
	return &conn{
		node: n, version: connect.ProtocolVersion, window: min(int(cmp.Or(connect.Properties.ReceiveMaximum, maxInflight)), maxInflight),
		webSocket: webSocket, aliases: make(map[uint16]string), out: make(chan packets.Packet, 2*maxQueued),
	}
}

// write sends the packets of the connection, and closes it after the last one.
func (c *conn) write(stream io.WriteCloser) {
	defer stream.Close()
	for pk := range c.out {
		c.node.awaitRunning()
		if codec.Write(stream, c.version, pk) != nil {
			return
		}
	}
}

// send closes the connection of a client that does not read, as EMQX's force_shutdown does.
func (c *conn) send(pk packets.Packet) {
	if c.closed {
		return
	}
	select {
	case c.out <- pk:
	default:
		c.close()
	}
}

func (c *conn) reply(kind byte, id uint16, code packets.Code) {
	pk := codec.New(kind, id)
	pk.ReasonCode = code.Code
	if c.version == 5 && kind == packets.Puback && code == packets.CodeNoMatchingSubscribers {
		pk.Properties.ReasonString = code.Reason // Without a property the library omits a code that is no error.
	}
	c.send(pk)
}

// disconnect closes the connection, and tells a client of MQTT 5 why.
func (c *conn) disconnect(code packets.Code) {
	if c.version == 5 {
		c.reply(packets.Disconnect, 0, code)
	}
	c.close()
}

func (c *conn) close() {
	if !c.closed {
		c.closed = true
		close(c.out)
	}
}
