package proxy

import (
	"net"
	"time"

	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/livemove"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

// A client need not wait for its CONNACK (MQTT 3.1.1 section 3.1.4): a device may connect, publish, disconnect and
// close. What it sends after CONNECT is held until an endpoint accepts it, so that no message reaches two endpoints.
// Little is held here; the rest waits in the kernel, which slows the client down. The endpoint gets all of it before the
// client gets the CONNACK: a device that has closed answers that with a reset, and what it still had to send is lost.

const (
	// heldPause is how long the CONNACK waits for more after a message. A client that publishes before its CONNACK does
	// not need it soon, and probably sends DISCONNECT next.
	heldPause = 100 * time.Millisecond
	// closeTimeout is how long an endpoint may take to close after the last message.
	closeTimeout = time.Second
	// maxHeld is how many bytes may be forwarded before the CONNACK, apart from the packet under way.
	maxHeld = 64 << 20
	// heldShare is how many bytes are forwarded before other connections have their turn.
	heldShare = 64 << 10
	largeRead = 16 << 10
)

// noWait is a read deadline for what has arrived.
var noWait = time.Unix(1, 0)

// clientLeft reports whether the client has given up: it closed the connection and left nothing that an endpoint should
// get.
func (c *conn) clientLeft() bool {
	s := c.setup
	if !s.stream.PeerClosed() {
		return false
	}
	next, ok := c.framing().nextByte(s.held)
	if !ok {
		buf := make([]byte, 512)
		s.client.SetReadDeadline(noWait)
		n, _ := s.client.Read(buf)
		c.countReceived(n)
		s.held = append(s.held, buf[:n]...)
		next, ok = c.framing().nextByte(s.held)
	}
	return !ok || next == mqtt.DisconnectType
}

// forwardHeld sends the endpoint what the client has sent after CONNECT, up to the end of a packet. It reports whether
// there was anything. An error is left to the relay, which will see it too.
func (c *conn) forwardHeld(client, upstream net.Conn, f follower) (any bool) {
	until := time.Now().Add(c.setup.route.ConnackTimeout)
	upstream.SetWriteDeadline(until)
	b, buf := c.setup.held, c.setup.scratch.opening[:]
	c.setup.held = nil
	total, messages := 0, 0
	for {
		if len(b) > 0 {
			began, ok := f.FromClient(b)
			c.listener.bytes.MessagesFromClient.Add(uint64(began))
			messages += began
			if c.send(upstream, b) != nil || !ok {
				return true
			}
			if total/heldShare != (total+len(b))/heldShare && c.yield() != nil {
				return true
			}
			total += len(b)
		}
		wait := noWait
		switch {
		case !f.AtClientBoundary():
			wait = until
		case total > maxHeld || c.isClosing():
			return true
		case messages > 0:
			wait = time.Now().Add(heldPause)
		}
		if len(b) == len(buf) && len(buf) < largeRead {
			buf = make([]byte, largeRead)
		}
		client.SetReadDeadline(wait)
		n, err := client.Read(buf)
		if n == 0 {
			if messages > 0 && c.setup.upgrade != nil && !dial.IsTimeout(err) {
				awaitClose(upstream)
			}
			return total > 0
		}
		c.countReceived(n)
		b = buf[:n]
	}
}

// awaitClose gives an endpoint time to handle the last messages of a client that has closed, and to close after DISCONNECT.
// EMQX loses what came over WebSocket right before the end of the connection.
func awaitClose(upstream net.Conn) {
	upstream.SetReadDeadline(time.Now().Add(closeTimeout))
	buf := make([]byte, 512)
	for range 64 {
		if _, err := upstream.Read(buf); err != nil {
			return
		}
	}
}

// yield lets other connections of the event loop have their turn.
func (c *conn) yield() error {
	c.setup.stream.Wake()
	return c.setup.stream.Park()
}

func (c *conn) countReceived(n int) {
	c.received += uint32(n)
	c.listener.bytes.FromClient.Add(uint64(n))
}

// follower also finds the packet boundaries of the client.
type follower = livemove.Packets
