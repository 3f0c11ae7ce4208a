package probe

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

const (
	maxAnswer = 64 << 10 // bytes of all packets that a probe reads

	// keepAlive is in seconds. If the edge vanishes during a probe, EMQX closes the connection after 1.5 times as long.
	keepAlive = 10
)

// MQTT is a client that connects with a clean session and no will, sends one PINGREQ and disconnects. A refusal that is about the client
// (its id, its credentials, a ban, its version of MQTT) counts as alive.
//
// An endpoint that rejects MQTT 5.0, or closes the connection in response to it, is probed with 3.1.1. Without credentials, one that
// has refused the login is asked in a way that is no failed login; see [question].
//
// When the endpoint closes the connection, or rejects CONNECT as malformed, the probe finds out whether PROXY protocol is the reason.
// Then the result is a [*ProxyMismatch].
//
// An endpoint that does not answer CONNECT in time is alive if it reacts to a [Ping]: one hung node, or a hook server, can keep all nodes
// of a cluster from accepting clients.
type MQTT struct {
	Dialer dial.Dialer
	Level  byte    // 4 is MQTT 3.1.1, and 5 is MQTT 5.0. 0 prefers 5.0, which alone tells evacuation from failure.
	Memory *Memory // Nil means that each probe begins with a whole login in MQTT 5.0.
	Gate   *Gate   // It may be nil.

	// ClientID is the first part of the client id. The address follows, because all nodes of a cluster are probed at the same time, and
	// a client id is unique in a cluster. For the same reason, each edge needs another ClientID.
	// "" is "mqedge-probe", the host's name and the process id.
	ClientID string
	Username string
	Password string

	SkipPing bool // It disconnects right after CONNACK.

	question question
}

// Probe implements [balancer.Prober].
func (m MQTT) Probe(ctx context.Context, addr string) error {
	ctx, cancel := withDeadline(ctx)
	defer cancel()
	if m.Memory == nil {
		m.Memory = new(Memory)
	}
	if m.Username != "" || m.Password != "" {
		return result(ctx, m.judge(ctx, addr, m.negotiate(ctx, addr)))
	}
	return result(ctx, m.probeAnonymously(ctx, addr))
}

// probeAnonymously asks the question that suits the endpoint, and notes which one is to come next.
func (m MQTT) probeAnonymously(ctx context.Context, addr string) error {
	state := m.Memory.logins.of(addr)
	note := func(a attempt) { m.Memory.logins.remember(addr, state.after(a, time.Now()), rememberLogin) }
	m.question = state.next
	switch m.question {
	case pingOnly:
		err := Ping{m.Dialer}.Probe(ctx, addr)
		note(attempt{err: err})
		return err
	case emptyID311:
		m.Level = mqtt.Level311
	}
	a := m.negotiate(ctx, addr)
	note(a)
	return m.judge(ctx, addr, a)
}

// judge returns the result of a probe whose CONNECT has ended with an attempt.
func (m MQTT) judge(ctx context.Context, addr string, a attempt) error {
	switch {
	case a.parsed, a.err == nil:
		return a.err
	case errors.Is(a.err, os.ErrDeadlineExceeded) && Ping{m.Dialer}.reacts(ctx, addr):
		return nil
	}
	return explain(ctx, opening{m.Dialer, addr, beginsMQTT}, beforeResponse(a.err), func(other dial.Dialer) bool {
		m.Dialer = other
		return m.answers(ctx, addr)
	})
}

// answers reports whether the endpoint can parse what the probe sends.
func (m MQTT) answers(ctx context.Context, addr string) bool { return m.negotiate(ctx, addr).parsed }

// attempt is the result of one connection; see [MQTT.exchange].
type attempt struct {
	answer connack // It is zero if none arrived.
	parsed bool
	err    error
}

// try makes one connection with a level of MQTT.
func (m MQTT) try(ctx context.Context, addr string, level byte) (a attempt) {
	m.Level = level
	packet, err := m.connectPacket(addr)
	if err != nil {
		return attempt{err: err}
	}
	a.parsed, a.err = m.exchange(ctx, addr, packet, &a.answer)
	return a
}

// exchange is a whole connection. It reports whether the endpoint could parse CONNECT: a later failure has nothing to do with PROXY
// protocol. It stores the CONNACK in answer.
func (m MQTT) exchange(ctx context.Context, addr string, packet []byte, answer *connack) (parsed bool, err error) {
	c, err := connect(ctx, m.Dialer, addr)
	if err != nil {
		return false, err
	}
	defer c.hangUp()
	leave, err := m.Gate.enter(c)
	if err != nil {
		return false, err
	}
	defer func() { leave(answer.loginFailure()) }()
	var header []byte // without TLS it is sent in one write with CONNECT, as for a client
	if m.Dialer.TLS == nil {
		header = c.proxyHeader()
	} else {
		err = c.start()
	}
	if err != nil {
		_, distrusted := errors.AsType[*tls.CertificateVerificationError](err)
		return distrusted, err
	}
	if _, err := c.Write(append(header, packet...)); err != nil {
		return false, missing("CONNACK", err)
	}
	r := bufio.NewReader(io.LimitReader(c, maxAnswer))
	deadline, _ := ctx.Deadline()
	c.allow(time.Until(deadline) * 3 / 4) // the rest is for a Ping
	*answer, err = readConnack(r, m.level())
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.Reset() // a node that runs again would otherwise let this CONNECT take over the session of a later probe
	}
	if err != nil {
		return false, err
	}
	c.allow(maxProbe)
	if !answer.accepted() {
		return !answer.malformed(), answer.refusal()
	}
	if m.SkipPing {
		return true, disconnect(c)
	}
	return true, m.ping(c, r)
}

func disconnect(w io.Writer) error {
	if _, err := w.Write([]byte{mqtt.DisconnectType, 0}); err != nil {
		return fmt.Errorf("DISCONNECT: %w", reason(err))
	}
	return nil
}

// ping sends PINGREQ and, after PINGRESP, DISCONNECT. It skips packets that EMQX sends in between, such as retained messages of an
// automatic subscription.
func (m MQTT) ping(w io.Writer, r *bufio.Reader) error {
	if _, err := w.Write([]byte{mqtt.PingreqType, 0}); err != nil {
		return missing("PINGRESP", err)
	}
	for {
		packet, body, err := mqtt.ReadPacket(r, maxAnswer)
		if err != nil {
			return missing("PINGRESP", err)
		}
		switch packet[0] & 0xf0 {
		case mqtt.PingrespType:
			return disconnect(w)
		case mqtt.DisconnectType:
			return disconnected(body)
		}
	}
}

func (m MQTT) connectPacket(addr string) ([]byte, error) {
	packet := mqtt.Connect{Level: m.level(), CleanStart: true, KeepAlive: keepAlive, ClientID: m.clientID(addr), Username: m.Username}
	if m.question != wholeLogin {
		packet.ClientID, packet.CleanStart = "", false
	}
	return mqtt.AppendConnect(nil, packet, m.Password)
}

func (m MQTT) level() byte {
	if m.Level == mqtt.Level311 {
		return mqtt.Level311
	}
	return mqtt.Level5
}

func (m MQTT) clientID(addr string) string {
	id := m.ClientID
	if id == "" {
		name, _ := os.Hostname() // if it fails, the process id has to be enough
		id = fmt.Sprintf("mqedge-probe-%s-%d", name, os.Getpid())
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return id
	}
	return id + "-" + host + "-" + port
}
