package proxy

import (
	"math"
	"time"

	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/ws"
)

// qos2Wait is the minimum time that a graceful close waits for an open QoS 2 exchange if the client is rebalanced or rerouted. Its endpoint
// still works then, so there is no hurry.
const qos2Wait = 10 * time.Second

// qos2WaitAtShutdown is the same minimum for a shutdown. It is shorter, because one silent client delays the restart for all others, and
// Docker kills a process after 10 s.
const qos2WaitAtShutdown = 5 * time.Second

// noExtraWait, as the maximum wait of a graceful close, allows only the minimum that applies anyway, such as qos2Wait.
const noExtraWait time.Duration = 0

// Kick closes the connections of an MQTT client id, and returns how many there were.
func (l *Listener) Kick(clientID string) (closed int) {
	filter := group.Filter{ClientID: clientID}
	for c := range l.conns.each {
		if clientID != "" && c.matches(&filter) {
			c.Close(reason.Kicked, noExtraWait)
			closed++
		}
	}
	return closed
}

// Close implements [served.Conn].
func (c *conn) Close(why string, within time.Duration) {
	switch why {
	case reason.Revoked: // A graceful close would wait for requests and calls, which the client can keep open.
		c.closeNow(why)
	case reason.Kicked:
		c.closeKicked(within)
	case reason.Shutdown:
		c.closeForShutdown(within)
	default:
		c.closeGracefully(why, within)
	}
}

// closeForShutdown closes the connection gracefully. But on a listener with protocol mqtt, a client that has not sent CONNECT yet is closed
// at once, unless the settings ask to refuse it with a CONNACK.
func (c *conn) closeForShutdown(maxWait time.Duration) {
	s := c.listener.settings.Load()
	getsNoResponse := s.Protocol == MQTT && !s.TemporaryConnack
	if getsNoResponse && c.closeNowUnlessReached(phaseFirstMessage, reason.Shutdown) {
		return
	}
	c.closeGracefully(reason.Shutdown, maxWait)
}

// closeKicked closes a connection that an operator has kicked. HTTP connections, and gRPC connections from a blocked address, are closed at
// once, because the client could keep a request open for ever. Other gRPC connections finish their calls: these may be EMQX's hooks, which
// must not fail only because the kick's filter was too wide.
func (c *conn) closeKicked(maxWait time.Duration) {
	t := c.Traits()
	isBlockedGRPC := t.Protocol == string(GRPC) && c.listener.settings.Load().Bans("", "", t.Address)
	if t.Protocol == string(HTTP) || isBlockedGRPC {
		c.closeNow(reason.Kicked)
		return
	}
	c.closeGracefullyOrAbortSetup(reason.Kicked, maxWait)
}

// closeGracefullyOrAbortSetup closes gracefully, or at once if the connection is still being set up and no CONNACK was sent.
func (c *conn) closeGracefullyOrAbortSetup(why string, maxWait time.Duration) {
	if !c.closeNowUnlessReached(phaseConnackSent, why) {
		c.closeGracefully(why, maxWait)
	}
}

// closeNow ends the connection without a final packet.
func (c *conn) closeNow(why string) {
	const neverReached phase = math.MaxUint8
	c.closeNowUnlessReached(neverReached, why)
}

// closeNowUnlessReached reports whether it did close.
func (c *conn) closeNowUnlessReached(p phase, why string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.phase >= p {
		return false
	}
	c.closing.Store(true)
	c.pair.Close(relay.Reason(why))
	return true
}

// closeGracefully closes the connection at the next packet boundary. It waits up to maxWait for an open QoS 2 exchange. During the setup,
// c.pair is a [pendingPair], which only records the close. The setup then refuses the client after its CONNECT.
func (c *conn) closeGracefully(why string, maxWait time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closeGracefullyLocked(why, maxWait)
}

func (c *conn) closeGracefullyLocked(why string, maxWait time.Duration) {
	if why == reason.Rebalanced || why == reason.Rerouted {
		maxWait = max(maxWait, qos2Wait)
	}
	if isMQTT := c.client.protocol().framing != nil; isMQTT && why == reason.Shutdown {
		maxWait = max(maxWait, qos2WaitAtShutdown)
	}
	c.closing.Store(true)
	c.pair.CloseGracefully(relay.Reason(why), c.finalPacket(why), maxWait)
}

// finalPacket returns the last bytes for a client that is closed gracefully: a DISCONNECT, a WebSocket close frame, both or nil. Only
// MQTT 5 lets a server send DISCONNECT (section 3.14.2.1). c.mu is held.
func (c *conn) finalPacket(why string) []byte {
	f := c.client.protocol().framing
	if f == nil {
		return nil
	}
	// Some libraries never connect again after a DISCONNECT, so clients that are expected back get none by default.
	wanted := why == reason.Kicked || c.listener.settings.Load().SendDisconnect
	var packet []byte
	if wanted && c.client.connect.level == mqtt.Level5 && c.client.connackAccepted() {
		packet = mqtt.AppendDisconnect(nil, disconnectCode(why))
	}
	return f.frameLast(packet, ws.CloseGoingAway)
}

// disconnectCode returns the reason code of DISCONNECT. The client should reconnect to the same address, so the default is the temporary
// "Use another server" and not the permanent "Server moved". No client acts on a Server Reference, so none is sent.
func disconnectCode(why string) byte {
	switch why {
	case reason.Shutdown:
		return mqtt.ServerShuttingDown
	case reason.Kicked:
		return mqtt.AdministrativeAction
	}
	return mqtt.UseAnotherServer
}
