package probe

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/ws"
)

const (
	clientKeepAlive = 60          // seconds
	writeTimeout    = time.Second // A write waits only if the endpoint has read nothing for a very long time.
	webSocketPath   = "/mqtt"     // EMQX's default
)

// ErrUnreachable is wrapped by [Login.Open] if the endpoint does not accept TCP connections, or closes them without a response,
// as EMQX does while it starts.
var ErrUnreachable = errors.New("cannot connect")

// ErrRefused is wrapped by [Login.Open] if the endpoint responds with a CONNACK that refuses the client.
var ErrRefused = errors.New("the login is refused")

// Login has the settings with which a [Client] connects. It uses MQTT 5, because EMQX's ignore_loop_deliver would keep an older client from
// getting its own messages.
type Login struct {
	Dialer                       dial.Dialer
	WebSocket                    bool
	ClientID, Username, Password string
	Topics                       []string // The client subscribes to them.
	Gate                         *Gate    // Limits failed logins, so that the broker does not ban our address. It may be nil.

	// These request a persistent session. Only SurvivesTakeover and TrySubscription set them.
	resume        bool
	sessionExpiry uint32

	speaks311 bool // It uses MQTT 3.1.1 instead. Only IgnoresOwnMessages sets it.
}

// Client is a minimal MQTT client for the delivery check, which sends test messages between nodes. It stays connected, with a clean session
// and QoS 0. It sends no pings, so the caller must publish at least once a minute. One goroutine may receive while another one publishes
// and subscribes.
type Client struct {
	conn *conn
	r    *bufio.Reader
	w    io.Writer

	packetID       uint16 // The identifier of the latest SUBSCRIBE.
	sessionPresent bool
	speaks311      bool
}

// Open connects, logs in and subscribes. The context must have a deadline, and has no effect after Open has returned.
func (l Login) Open(ctx context.Context, addr string) (*Client, error) {
	c, err := connect(ctx, l.Dialer, addr)
	switch {
	case dial.IsLocal(err):
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("%w: %s", ErrUnreachable, balancer.Describe(err))
	}
	client, err := l.handshakeAndLogIn(c, addr)
	if isClosed(err) {
		err = fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	if err == nil {
		err = client.subscribeAndWait(l.Topics)
	}
	switch {
	case dial.IsTimeout(err):
		c.detachContext()
		c.Reset()
		return nil, err
	case err != nil:
		c.closeWithFIN()
		return nil, err
	case !c.detachContext(): // The context has just ended, and has expired the connection's deadline.
		c.Reset()
		return nil, ctx.Err()
	}
	return client, nil
}

func (l Login) handshakeAndLogIn(c *conn, addr string) (*Client, error) {
	if err := c.startProxyAndTLS(); err != nil {
		return nil, err
	}
	var stream io.ReadWriter = c
	if l.WebSocket {
		var err error
		if stream, err = upgrade(c, addr); err != nil {
			return nil, noResponse("WebSocket at "+webSocketPath, err)
		}
	}
	leave, err := l.Gate.enter(c)
	if err != nil {
		return nil, err
	}
	client, err := l.exchangeConnect(c, stream)
	leave(err) // The gate also treats a missing response as a failed login, because the endpoint may yet refuse it.
	return client, err
}

func (l Login) exchangeConnect(c *conn, stream io.ReadWriter) (*Client, error) {
	client := &Client{conn: c, r: bufio.NewReader(stream), w: stream, speaks311: l.speaks311}
	level := byte(mqtt.Level5)
	if l.speaks311 {
		level = mqtt.Level311
	}
	packet, err := mqtt.AppendConnect(nil, mqtt.Connect{
		Level: level, CleanStart: !l.resume, SessionExpiry: l.sessionExpiry, KeepAlive: clientKeepAlive,
		ClientID: l.ClientID, Username: l.Username,
	}, l.Password)
	if err != nil {
		return nil, err
	}
	if _, err := stream.Write(packet); err != nil {
		return nil, noResponse("CONNACK", err)
	}
	response, err := readConnack(client.r, level)
	if err != nil {
		return nil, err
	}
	if !response.accepted() {
		return nil, loginRefused(response)
	}
	client.sessionPresent = response.sessionPresent
	return client, nil
}

// loginRefused is a CONNACK that refuses a login, as an error. It wraps [ErrRefused].
type loginRefused connack

func (r loginRefused) Error() string {
	text := ErrRefused.Error() + ": " + mqtt.CodeName(r.level, r.code)
	if r.code == mqtt.QuotaExceeded {
		text += " (the check needs one of the sessions that EMQX's licence allows)"
	}
	return text
}

func (loginRefused) Unwrap() error { return ErrRefused }

func (c *Client) subscribeAndWait(topics []string) error {
	if _, err := c.w.Write(c.subscriptions(topics)); err != nil {
		return noResponse("SUBACK", err)
	}
	for range topics {
		if _, err := c.next(mqtt.SubackType); err != nil {
			return err
		}
	}
	return nil
}

// subscriptions returns one SUBSCRIBE for each topic. A single packet for all topics could exceed the broker's maximum packet size.
func (c *Client) subscriptions(topics []string) (packets []byte) {
	appendSubscribe := mqtt.AppendSubscribe
	if c.speaks311 {
		appendSubscribe = mqtt.AppendSubscribe311
	}
	for _, topic := range topics {
		c.packetID = max(c.packetID+1, 1)
		packets = appendSubscribe(packets, c.packetID, topic)
	}
	return packets
}

// Subscribe adds subscriptions. If one is refused, Receive fails.
func (c *Client) Subscribe(topics []string) { c.send(c.subscriptions(topics)) }

// Publish sends a message. If the write fails, Receive returns an error.
func (c *Client) Publish(topic, payload string) { c.send(mqtt.AppendPublish(nil, topic, payload)) }

func (c *Client) send(packets []byte) {
	c.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
	if _, err := c.w.Write(packets); err != nil {
		c.Interrupt()
	}
}

// Receive returns the topic of the next message. It has no timeout: only the dialler's TCP options detect a dead endpoint.
func (c *Client) Receive() (topic string, err error) {
	body, err := c.next(mqtt.PublishType)
	if err != nil {
		return "", err
	}
	return mqtt.Topic(body), nil
}

// next returns the body of the next packet of a kind. It skips others, such as retained messages of an automatic subscription.
func (c *Client) next(kind byte) (body []byte, err error) {
	for {
		packet, body, err := mqtt.ReadPacket(c.r, maxMQTTResponse)
		switch {
		case err != nil && kind == mqtt.SubackType:
			return nil, noResponse("SUBACK", err)
		case err != nil:
			return nil, shortenNetError(err)
		case packet[0] == mqtt.SubackType && refusesSubscription(body):
			return nil, subscriptionRefused(body[len(body)-1])
		case packet[0]&0xf0 == kind:
			return body, nil
		case packet[0] == mqtt.DisconnectType:
			return nil, disconnected(body)
		}
	}
}

// subscriptionRefused is the reason code of a SUBACK, as an error.
type subscriptionRefused byte

func (code subscriptionRefused) Error() string {
	return "the subscription is refused: " + mqtt.CodeName(mqtt.Level5, byte(code))
}

// refusesSubscription reads the body of a SUBACK packet for one topic, which ends with the reason code.
func refusesSubscription(body []byte) bool { return len(body) > 0 && body[len(body)-1] >= 0x80 }

// Interrupt makes Receive fail. Any goroutine may call it.
func (c *Client) Interrupt() { c.conn.SetReadDeadline(pastDeadline) }

// Close disconnects. No other method may be running.
func (c *Client) Close() {
	c.conn.SetDeadline(time.Now().Add(closeTimeout))
	if disconnect(c.w) == nil {
		io.CopyN(io.Discard, c.conn, maxAfterClose) // EMQX logs the reset that unread bytes would cause.
	}
	c.conn.Close()
}

// webSocket is an io.ReadWriter for the payload of a WebSocket connection. It does not answer pings, which EMQX does not send.
type webSocket struct {
	conn    *conn
	decoder *ws.Decoder
	unread  []byte
	ended   bool
}

func upgrade(c *conn, addr string) (*webSocket, error) {
	key, request := ws.NewKey(), ws.Upgrade{Target: webSocketPath, Host: addr}
	var noForwardedClient netip.AddrPort
	if _, err := c.Write(request.AppendRequest(nil, key, noForwardedClient)); err != nil {
		return nil, err
	}
	rest, err := ws.ReadAccepted(c, key)
	const framesFromClient = false
	s := &webSocket{conn: c, decoder: ws.NewDecoder(framesFromClient)}
	s.decode(rest)
	return s, err
}

func (s *webSocket) decode(frames []byte) {
	payload, _, ok := s.decoder.Decode(frames)
	s.unread, s.ended = append(s.unread, payload...), !ok
}

func (s *webSocket) Read(p []byte) (int, error) {
	for len(s.unread) == 0 {
		if s.ended {
			return 0, io.EOF
		}
		n, err := s.conn.Read(p)
		if n == 0 {
			return 0, err
		}
		s.decode(p[:n])
	}
	n := copy(p, s.unread)
	s.unread = s.unread[n:]
	return n, nil
}

func (s *webSocket) Write(p []byte) (int, error) {
	if _, err := s.conn.Write(ws.AppendClientFrame(nil, p)); err != nil {
		return 0, err
	}
	return len(p), nil
}
