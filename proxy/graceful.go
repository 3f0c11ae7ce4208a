package proxy

import (
	"time"

	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/web"
)

// gracefulClose is why and how to close a client's connection. The code is for the DISCONNECT of MQTT 5 (section 3.14.2.1).
// Earlier versions have no such packet.
type gracefulClose struct {
	reason   string
	code     byte
	qos2Wait time.Duration // minimum time that an open QoS 2 exchange gets
	atOnce   bool          // a client that is not served yet is closed without a packet
}

// noDisconnect is the code with which a connection is closed without a DISCONNECT. mqedge never sends the reason code 0.
const noDisconnect = 0

// No client acts on a Server Reference, so none is sent. "Use another server" is temporary, unlike "Server moved":
// the client should connect here again.
var (
	shuttingDown    = gracefulClose{reason: reason.Shutdown, code: mqtt.ServerShuttingDown}
	endpointDrained = gracefulClose{reason: reason.EndpointDrained, code: mqtt.UseAnotherServer}
	endpointDown    = gracefulClose{reason: reason.EndpointDown, code: mqtt.UseAnotherServer}
	rebalanced      = gracefulClose{reason: reason.Rebalanced, code: mqtt.UseAnotherServer, qos2Wait: 10 * time.Second}
	rerouted        = gracefulClose{reason: reason.Rerouted, code: mqtt.UseAnotherServer, qos2Wait: 10 * time.Second}
	kicked          = gracefulClose{reason: reason.Kicked, code: mqtt.AdministrativeAction, atOnce: true}
)

// gracefulCloseFor returns how to close a connection for a reason. Any other reason than those above is treated like a drain.
func gracefulCloseFor(why string) gracefulClose {
	for _, g := range [...]gracefulClose{shuttingDown, endpointDrained, endpointDown, rebalanced, rerouted, kicked} {
		if g.reason == why {
			return g
		}
	}
	return gracefulClose{reason: why, code: mqtt.UseAnotherServer}
}

// closeGracefully closes the connection at the next packet boundary. It waits for an open QoS 2 exchange for maxWait
// or the minimum of g. A client that is not served yet is refused after its CONNECT.
func (c *conn) closeGracefully(g gracefulClose, maxWait time.Duration) {
	c.closing.Store(true)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pair != nil {
		c.closePair(g, maxWait)
		return
	}
	if c.setup.closing == "" {
		c.setup.closing, c.setup.pendingClose = g.reason, g
	}
	if g.atOnce && !c.setup.connackSent {
		c.abort()
	}
}

// nextRequest is the minimum time that an idle HTTP connection gets for another request, whose answer says that the connection
// ends. Without it, a request that comes just then would be lost. [EndIdle] does not wait.
const nextRequest = 5 * time.Second

func (c *conn) closePair(g gracefulClose, maxWait time.Duration) {
	if _, requests := c.pair.(*web.Conn); requests {
		maxWait = max(maxWait, nextRequest)
	}
	c.closing.Store(true)
	c.pair.CloseGracefully(relay.Reason(g.reason), c.finalPacket(g), max(maxWait, g.qos2Wait))
}

// finalPacket returns the last bytes for a client that is closed gracefully.
func (c *conn) finalPacket(g gracefulClose) []byte {
	// Some libraries never connect again after a DISCONNECT, so clients that are expected back get none by default.
	if g.reason != reason.Kicked && !c.listener.settings.Load().SendDisconnect {
		g.code = noDisconnect
	}
	return c.protocol().finalPacket(c, g.code)
}

// close ends the connection, whether it is relayed or not.
func (c *conn) close(why string) {
	c.closing.Store(true)
	if !c.closeUnserved(why) {
		c.mu.Lock() // A live move may replace the pair.
		defer c.mu.Unlock()
		c.pair.Close(relay.Reason(why))
	}
}

// closeUnserved ends the connection if it is not relayed yet.
func (c *conn) closeUnserved(why string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pair != nil {
		return false
	}
	if c.setup.closing == "" {
		c.setup.closing = why
	}
	c.abort()
	return true
}

// abort ends all waits of the setup. c.mu is held.
func (c *conn) abort() {
	if !c.setup.aborted {
		c.setup.aborted = true
		c.setup.stream.Abort()
	}
}

// isClosing reports whether the connection is to end during its setup.
func (c *conn) isClosing() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.setup.closing != ""
}
