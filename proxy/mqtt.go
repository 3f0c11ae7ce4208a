package proxy

import (
	"errors"
	"io"
	"net"
	"time"

	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/ws"
)

// mqttLinger is how long one direction of an MQTT connection may outlive the other. MQTT does not use half-close; the
// time is for bytes on their way.
const mqttLinger = 5 * time.Second

// mqttHandler reads CONNECT, tries endpoints until one accepts it, and relays the rest.
type mqttHandler struct{ framing }

// framing is how MQTT packets travel in a connection: as they are, or in the frames of a WebSocket.
type framing interface {
	// readConnect returns the CONNECT packet, and all bytes that are to be forwarded.
	readConnect(c *conn) (mqtt.Connect, []byte, error)
	// split separates CONNECT, a packet of size bytes, from what the client sent after it.
	split(received []byte, size int) (connect, held []byte)
	// nextByte returns the first byte of the first packet in held.
	nextByte(held []byte) (first byte, ok bool)
	// newFollower returns what finds the boundaries of the packets.
	newFollower(c *conn) follower
	// packets returns the MQTT bytes in the first bytes of the client, or else of the endpoint.
	packets(b []byte, ofClient bool) []byte
	// frameLast returns the last packet of a connection, which may be nil, as the client expects it. closeCode is for WebSocket.
	frameLast(packet []byte, closeCode uint16) []byte
}

func (c *conn) framing() framing { return c.protocol().handler.(mqttHandler).framing }

func (h mqttHandler) read(c *conn) error {
	s := c.setup
	s.client.SetReadDeadline(time.Now().Add(s.settings.ConnectTimeout))
	c.awaitClient()
	defer c.clientCame()
	connect, received, err := h.readConnect(c)
	c.countReceived(len(received))
	if err != nil {
		return connectRefusal(err)
	}
	s.first, s.held = h.split(received, connect.Size)
	c.mu.Lock() // a ban that comes after the decision finds the client id here
	c.connect = packConnect(connect)
	c.mu.Unlock()
	return nil
}

func (mqttHandler) serve(c *conn) error {
	s, connect := c.setup, c.connect.unpack()
	r := access.Request{ClientID: connect.ClientID, Username: connect.Username}
	if u := s.upgrade; u != nil {
		r.Forwarded, r.Host, r.Target = &u.Forwarded, u.Host, u.Target
	}
	if err := c.admitForwarded(r.Forwarded); err != nil {
		return err
	}
	if err := c.decide(&r); err != nil {
		return err
	}
	c.keepConnect()
	upstream, answer, err := c.reach(s.first)
	if err != nil {
		return err
	}
	packets, err := c.sendConnack(upstream, answer)
	if err != nil {
		c.giveUp(upstream)
		return err
	}
	o := relay.Options{Idle: s.settings.IdleTimeout, Linger: mqttLinger, Follow: packets}
	if c.keepAlive > 0 {
		o.Idle, o.IdleClient = s.settings.keepAliveTimeout(c.keepAlive), true
	}
	return c.relay(upstream, o)
}

// answer returns a CONNACK (MQTT 5.0 section 3.2.2.2), the endpoint's own if there is one.
func (h mqttHandler) answer(c *conn, r *refusal) (packet []byte) {
	if c.setup.connackSent {
		return nil
	}
	defer c.countConnack() // before it is sent, because a client that has it may read the counters at once
	if d, ok := errors.AsType[*reach.Declined](r.err); ok {
		c.connackCode = int16(d.Code)
		return d.Response
	}
	closeCode := uint16(ws.CloseTryAgainLater)
	code, known := connackFor(r.reason)
	switch unknown, ok := errors.AsType[*mqtt.LevelError](r.err); {
	case ok:
		packet, closeCode = unknown.AppendConnack(nil), ws.CloseProtocolError
	case c.connect.level == 0 || !known:
		c.connackCode = -1
		return nil
	default:
		packet = mqtt.AppendConnack(nil, c.connect.level, code)
	}
	if code == mqtt.Banned {
		closeCode = ws.ClosePolicyViolation
	}
	c.connackCode = int16(packet[3]) // in every version
	return h.frameLast(packet, closeCode)
}

// finalPacket returns a DISCONNECT (MQTT 5.0 section 3.14.2.1). Earlier versions have none for servers.
func (h mqttHandler) finalPacket(c *conn, code byte) []byte {
	var packet []byte
	if c.connect.level == mqtt.Level5 && c.connackCode == 0 && code != noDisconnect {
		packet = mqtt.AppendDisconnect(nil, code)
	}
	return h.frameLast(packet, ws.CloseGoingAway)
}

// sendConnack forwards what the client has sent after CONNECT, and then the endpoint's answer. It returns the follower of all
// further packets.
func (c *conn) sendConnack(upstream net.Conn, answer []byte) (follower, error) {
	s := c.setup
	if c.isClosing() {
		return nil, &refusal{status: 503}
	}
	if c.connect.assigned && s.settings.Bans(c.connect.unpack().ClientID) { // the id was not known at the decision
		return nil, refusalOf(access.ErrBanned)
	}
	packets := c.follow(s.first, answer)
	forwarded := c.connackCode <= 0 && c.forwardHeld(s.client, upstream, packets)
	c.mu.Lock()
	s.connackSent = true
	c.mu.Unlock()
	// Count first: a client that has the answer may read the counters at once.
	c.countConnack()
	c.observeConnack()
	c.listener.bytes.ToClient.Add(uint64(len(answer)))
	s.client.SetWriteDeadline(time.Now().Add(finalPacketTimeout))
	if _, err := s.client.Write(answer); err != nil && !forwarded { // else the endpoint still has to read what it got
		return nil, &refusal{reason: reason.ClientGone, status: 400, err: err}
	}
	c.answered += uint32(len(answer))
	return packets, nil
}

// follow returns a Follower of what is relayed after first, from the client, and answer, from the endpoint. It counts
// their messages.
func (c *conn) follow(first, answer []byte) follower {
	f := c.movableIfKept(c.framing().newFollower(c), answer)
	in, _ := f.FromClient(first)
	out, _ := f.FromServer(answer)
	c.listener.bytes.MessagesFromClient.Add(uint64(in))
	c.listener.bytes.MessagesToClient.Add(uint64(out))
	return f
}

func (c *conn) countConnack() {
	if c.connackCode >= 0 {
		c.listener.connacks[c.connackCode].Add(1)
	}
}

// connectRefusal returns the refusal for an error of readConnect.
func connectRefusal(err error) *refusal {
	if r, ok := errors.AsType[*refusal](err); ok {
		return r
	}
	r := &refusal{reason: reason.ClientGone, status: 400, err: err}
	switch bad, isBad := errors.AsType[*ws.RefusalError](err); {
	case isBad:
		r.reason, r.status = reason.NotWebSocket, bad.Status
	case errors.Is(err, ws.ErrProtocol), errors.Is(err, ws.ErrText):
		r.reason = reason.NotWebSocket
	case errors.Is(err, mqtt.ErrTooLarge):
		r.reason = reason.ConnectTooLarge
	case errors.Is(err, mqtt.ErrNotConnect):
		r.reason = reason.NotMQTT
	case errors.Is(err, mqtt.ErrMalformed):
		r.reason = reason.MalformedConnect
	case dial.IsTimeout(err):
		r.reason = reason.ConnectTimeout
	case err == io.EOF:
		r.err = nil // a port scan, or the health check of a load balancer
	}
	return r
}

// connackFor returns the reason code of a CONNACK for a refusal; ok is false if the client gets none.
func connackFor(why string) (code byte, ok bool) {
	switch why {
	case reason.Blocked:
		return mqtt.Banned, true
	case reason.NoIdentity, reason.IdentityMismatch:
		return mqtt.NotAuthorized, true
	case reason.MaxConnections, reason.MaxPerIP:
		return mqtt.QuotaExceeded, true
	case reason.ConnectRate:
		return mqtt.ConnectionRateExceeded, true
	case reason.NoRoute, reason.BadRequest, reason.NoEndpoint, reason.UpstreamFailed, reason.LocalLimit:
		return mqtt.ServerUnavailable, true
	case reason.Shutdown:
		return mqtt.ServerBusy, true
	}
	return 0, false
}

// plainFraming is MQTT directly over TCP or TLS.
type plainFraming struct{}

func (plainFraming) readConnect(c *conn) (mqtt.Connect, []byte, error) {
	return mqtt.ReadConnect(c.setup.client, c.setup.scratch.first[:], c.setup.settings.MaxConnectSize)
}

func (plainFraming) split(received []byte, size int) (connect, held []byte) {
	return received[:size:size], received[size:]
}

func (plainFraming) nextByte(held []byte) (byte, bool) {
	if len(held) == 0 {
		return 0, false
	}
	return held[0], true
}

func (plainFraming) newFollower(c *conn) follower {
	c.packets = mqtt.Follower{}
	return &c.packets
}

func (plainFraming) frameLast(packet []byte, _ uint16) []byte { return packet }

func (plainFraming) packets(b []byte, _ bool) []byte { return b }
