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

// ErrUnreachable is part of the error of [Login.Open] if the endpoint does not accept TCP connections.
var ErrUnreachable = errors.New("cannot connect")

// Login says how a [Client] connects. It uses MQTT 5, because EMQX's ignore_loop_deliver would keep an older client from getting its own messages.
type Login struct {
	Dialer                       dial.Dialer
	WebSocket                    bool
	ClientID, Username, Password string
	Topics                       []string // The client subscribes to them.
}

// Client is an MQTT client that stays connected, with a clean session and QoS 0. It must publish at least once a minute. One goroutine may
// receive while another one publishes.
type Client struct {
	conn *conn
	r    *bufio.Reader
	w    io.Writer
}

// Open connects, logs in and subscribes. The context must have a deadline, and only limits that.
func (l Login) Open(ctx context.Context, addr string) (*Client, error) {
	c, err := connect(ctx, l.Dialer, addr)
	switch {
	case dial.IsLocal(err):
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("%w: %s", ErrUnreachable, balancer.Describe(err))
	}
	client, err := l.open(c, addr)
	switch {
	case dial.IsTimeout(err):
		c.release()
		c.Reset()
		return nil, err
	case err != nil:
		c.hangUp()
		return nil, err
	case !c.release():
		c.Reset()
		return nil, ctx.Err()
	}
	return client, nil
}

func (l Login) open(c *conn, addr string) (*Client, error) {
	if err := c.start(); err != nil {
		return nil, err
	}
	var stream io.ReadWriter = c
	if l.WebSocket {
		var err error
		if stream, err = upgrade(c, addr); err != nil {
			return nil, missing("WebSocket at "+webSocketPath, err)
		}
	}
	client := &Client{conn: c, r: bufio.NewReader(stream), w: stream}
	packet, err := mqtt.AppendConnect(nil, mqtt.Connect{Level: mqtt.Level5, CleanStart: true, KeepAlive: clientKeepAlive, ClientID: l.ClientID, Username: l.Username}, l.Password)
	if err != nil {
		return nil, err
	}
	if _, err := stream.Write(packet); err != nil {
		return nil, missing("CONNACK", err)
	}
	answer, err := readConnack(client.r, mqtt.Level5)
	if err != nil {
		return nil, err
	}
	if !answer.accepted() {
		return nil, loginRefused(answer)
	}
	return client, client.subscribe(l.Topics)
}

func loginRefused(answer connack) error {
	text := "the login is refused: " + mqtt.CodeName(answer.level, answer.code)
	if answer.code == mqtt.QuotaExceeded {
		text += " (the check needs one of the sessions that EMQX's licence allows)"
	}
	return errors.New(text)
}

func (c *Client) subscribe(topics []string) error {
	if _, err := c.w.Write(mqtt.AppendSubscribe(nil, topics)); err != nil {
		return missing("SUBACK", err)
	}
	_, body, err := c.next(mqtt.SubackType)
	if err != nil {
		return missing("SUBACK", err)
	}
	for _, code := range body[max(len(body)-len(topics), 0):] { // The packet ends with one code for each topic.
		if code >= 0x80 {
			return fmt.Errorf("the subscription is refused: %s", mqtt.CodeName(mqtt.Level5, code))
		}
	}
	return nil
}

// Publish sends a message. After an error, Receive fails too.
func (c *Client) Publish(topic, payload string) {
	c.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
	if _, err := c.w.Write(mqtt.AppendPublish(nil, topic, payload)); err != nil {
		c.Interrupt()
	}
}

// Receive returns the payload of the next message. It waits until the dialler's TCP options find the endpoint dead.
func (c *Client) Receive() (payload string, err error) {
	first, body, err := c.next(mqtt.PublishType)
	if err != nil {
		return "", reason(err)
	}
	return string(mqtt.Payload(first, body)), nil
}

// next skips other packets, such as retained messages of an automatic subscription.
func (c *Client) next(kind byte) (first byte, body []byte, err error) {
	for {
		packet, body, err := mqtt.ReadPacket(c.r, maxAnswer)
		switch {
		case err != nil:
			return 0, nil, err
		case packet[0]&0xf0 == kind:
			return packet[0], body, nil
		case packet[0] == mqtt.DisconnectType:
			return 0, nil, disconnected(body)
		}
	}
}

// Interrupt makes Receive fail. Any goroutine may call it.
func (c *Client) Interrupt() { c.conn.SetReadDeadline(past) }

// Close disconnects. No other method may be running.
func (c *Client) Close() {
	c.conn.SetDeadline(time.Now().Add(closeTimeout))
	if disconnect(c.w) == nil {
		io.CopyN(io.Discard, c.conn, maxAfterClose) // EMQX logs the reset that unread bytes would cause.
	}
	c.conn.Close()
}

// webSocket is the stream of bytes in the messages of a connection. It does not answer pings, which EMQX does not send.
type webSocket struct {
	conn    *conn
	decoder *ws.Decoder
	unread  []byte
	ended   bool
}

func upgrade(c *conn, addr string) (*webSocket, error) {
	key, request := ws.NewKey(), ws.Upgrade{Target: webSocketPath, Host: addr}
	if _, err := c.Write(request.AppendRequest(nil, key, netip.AddrPort{})); err != nil {
		return nil, err
	}
	rest, err := ws.ReadAccepted(c, key)
	s := &webSocket{conn: c, decoder: ws.NewDecoder(false)}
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
