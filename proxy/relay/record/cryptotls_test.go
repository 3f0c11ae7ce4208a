package record

import (
	"bytes"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

// timeout is how long a test waits.
const timeout = 20 * time.Second

// keyLog keeps what crypto/tls writes to a KeyLogWriter.
type keyLog struct{ writes []string }

func (l *keyLog) Write(p []byte) (int, error) {
	l.writes = append(l.writes, string(p))
	return len(p), nil
}

// secret returns the one secret with that label.
func (l *keyLog) secret(t testing.TB, label string) []byte {
	t.Helper()
	var secret []byte
	for _, line := range l.writes {
		if fields := strings.Fields(line); fields[0] == label {
			if secret != nil {
				t.Fatalf("two secrets %s in %q", label, l.writes)
			}
			secret = unhex(t, fields[2])
		}
	}
	if secret == nil {
		t.Fatalf("no secret %s in %q", label, l.writes)
	}
	return secret
}

// recordConn hands out bytes only up to the end of the current record, so that
// crypto/tls never takes what comes after the handshake, and keeps all that was
// read and written.
type recordConn struct {
	net.Conn
	header         []byte // read, not handed out
	body           int    // bytes that follow of the record
	received, sent []byte
}

func (c *recordConn) Read(p []byte) (int, error) {
	if len(c.header) == 0 && c.body == 0 {
		header := make([]byte, HeaderLen)
		if _, err := io.ReadFull(c.Conn, header); err != nil {
			return 0, err
		}
		c.header, c.body = header, BodyLen(header)
	}
	if len(c.header) > 0 {
		n := copy(p, c.header)
		c.header, c.received = c.header[n:], append(c.received, p[:n]...)
		return n, nil
	}
	n, err := c.Conn.Read(p[:min(len(p), c.body)])
	c.body, c.received = c.body-n, append(c.received, p[:n]...)
	return n, err
}

func (c *recordConn) Write(p []byte) (int, error) {
	c.sent = append(c.sent, p...)
	return c.Conn.Write(p)
}

// shaken is one end of a connection after the handshake of crypto/tls.
type shaken struct {
	tls  *tls.Conn
	conn *recordConn
	log  *keyLog
}

// handshake has crypto/tls do the handshake on both ends.
func handshake(t testing.TB, serverConfig, clientConfig *tls.Config) (server, client shaken) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	near, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	far, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { near.Close(); far.Close() })
	newEnd := func(c net.Conn, config *tls.Config, end func(net.Conn, *tls.Config) *tls.Conn) shaken {
		if err := c.SetDeadline(time.Now().Add(timeout)); err != nil {
			t.Fatal(err)
		}
		s := shaken{conn: &recordConn{Conn: c}, log: new(keyLog)}
		config = config.Clone()
		config.KeyLogWriter = s.log
		s.tls = end(s.conn, config)
		return s
	}
	server, client = newEnd(far, serverConfig, tls.Server), newEnd(near, clientConfig, tls.Client)
	done := make(chan error, 1)
	go func() { done <- client.tls.Handshake() }()
	if err := errors.Join(server.tls.Handshake(), <-done); err != nil {
		t.Fatal(err)
	}
	return server, client
}

// state returns a State with the secrets of the handshake.
func (s shaken) state(t testing.TB, client bool) *State {
	t.Helper()
	id := s.tls.ConnectionState().CipherSuite
	if s.tls.ConnectionState().Version == tls.VersionTLS13 {
		state, err := New(Secrets{Suite: id, Read: s.log.secret(t, "CLIENT_TRAFFIC_SECRET_0"), Write: s.log.secret(t, "SERVER_TRAFFIC_SECRET_0")})
		if err != nil {
			t.Fatal(err)
		}
		return state
	}
	const random = HeaderLen + messageHeaderLen + 2 // RFC 5246 sections 7.4.1.2 and 7.4.1.3
	secrets := Secrets12{
		Suite: id, Client: client, Master: s.log.secret(t, "CLIENT_RANDOM"),
		ClientRandom: s.conn.received[random:][:randomLen], ServerRandom: s.conn.sent[random:][:randomLen],
	}
	if client {
		secrets.ClientRandom, secrets.ServerRandom = secrets.ServerRandom, secrets.ClientRandom
	}
	state, err := New12(secrets)
	if err != nil {
		t.Fatal(err)
	}
	state.SkipRead(1)
	return state
}

// switched is a connection at one end of which a State has replaced crypto/tls.
type switched struct {
	*State
	t      testing.TB
	conn   net.Conn
	log    *keyLog
	work   Work
	buffer []byte
	peer   *tls.Conn
}

// switchServer has crypto/tls do the handshake on both ends, and replaces it at
// the server, which must have written that many records.
func switchServer(t testing.TB, serverConfig, clientConfig *tls.Config, written int) *switched {
	t.Helper()
	server, client := handshake(t, serverConfig, clientConfig)
	return server.switchRecords(t, false, client, written)
}

func (s shaken) switchRecords(t testing.TB, isClient bool, peer shaken, written int) *switched {
	t.Helper()
	state := s.state(t, isClient)
	if n := state.SkipWritten(s.conn.sent); n != written {
		t.Fatalf("%d records written, want %d", n, written)
	}
	return &switched{State: state, t: t, conn: s.conn.Conn, log: s.log, buffer: make([]byte, 64<<10), peer: peer.tls}
}

// receive returns the next n bytes of payload, and replies on the way.
func (c *switched) receive(n int) (text []byte) {
	c.t.Helper()
	for len(text) < n {
		got, err := c.conn.Read(c.buffer)
		if err != nil {
			c.t.Fatal(err)
		}
		if text, err = c.Open(text, c.buffer[:got], &c.work); err != nil {
			c.t.Fatal(err)
		}
		c.write(c.work.Reply)
		c.work.Reply = c.work.Reply[:0]
	}
	return text
}

// end reads until Open returns an error.
func (c *switched) end() error {
	for {
		n, err := c.conn.Read(c.buffer)
		if err != nil {
			c.t.Fatal(err)
		}
		if _, err := c.Open(nil, c.buffer[:n], &c.work); err != nil {
			return err
		}
	}
}

func (c *switched) write(b []byte) {
	c.t.Helper()
	if _, err := c.conn.Write(b); err != nil {
		c.t.Fatal(err)
	}
}

// exchange has the client send text, and the State send it back.
func (c *switched) exchange(text []byte) {
	c.t.Helper()
	sent := make(chan error, 1)
	go func() { _, err := c.peer.Write(text); sent <- err }()
	received := c.receive(len(text))
	if err := <-sent; err != nil || !bytes.Equal(received, text) {
		c.t.Fatalf("%d bytes arrived of %d, %v", len(received), len(text), err)
	}
	go func() { _, err := c.conn.Write(c.Seal(nil, received)); sent <- err }()
	back := make([]byte, len(text))
	if _, err := io.ReadFull(c.peer, back); err != nil {
		c.t.Fatal(err)
	}
	if err := <-sent; err != nil || !bytes.Equal(back, text) {
		c.t.Fatalf("%d bytes came back differently, %v", len(back), err)
	}
}

func newConfigs(t testing.TB) (server, client *tls.Config) {
	t.Helper()
	root := testcert.NewCA(t)
	roots := testcert.Pool(root)
	certificates := []tls.Certificate{testcert.TLS(t, root, ca.Leaf{DNSNames: []string{"edge"}})}
	server = &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: certificates, ClientCAs: roots, SessionTicketsDisabled: true,
	}
	server.SetSessionTicketKeys([][32]byte{{1}}) // so that a clone takes another's tickets
	device := testcert.TLS(t, root, ca.Leaf{Client: true})
	client = &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{device}, RootCAs: roots, ServerName: "edge"}
	return server, client
}

func TestAStateReplacesCryptoTLS(t *testing.T) {
	plain, client := newConfigs(t)
	tickets := plain.Clone()
	tickets.SessionTicketsDisabled = false
	mutual := tickets.Clone()
	mutual.ClientAuth = tls.RequireAndVerifyClientCert
	client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	for _, test := range []struct {
		name    string
		server  *tls.Config
		written int
		resumed bool
	}{
		{"without tickets", plain, 0, false},
		{"with a ticket", tickets, 1, false},
		{"resumed", tickets, 1, true},
		{"with a client certificate", mutual, 1, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			if !test.resumed {
				client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
			}
			c := switchServer(t, test.server, client, test.written)
			if resumed := c.peer.ConnectionState().DidResume; resumed != test.resumed {
				t.Fatalf("resumed: %t", resumed)
			}
			for _, n := range []int{1, 200, MaxPayload, 300_000} {
				c.exchange(payload(n))
				c.DropKeys()
			}
			for _, request := range []bool{true, false, true} {
				c.write(c.KeyUpdate(nil, request))
				c.exchange(payload(1000))
			}
			if err := c.peer.CloseWrite(); err != nil {
				t.Fatal(err)
			}
			if err := c.end(); err != io.EOF {
				t.Fatalf("error %v, want EOF", err)
			}
			c.write(c.CloseNotify(c.Seal(nil, []byte("bye"))))
			if rest, err := io.ReadAll(c.peer); err != nil || string(rest) != "bye" {
				t.Fatalf("%q and %v", rest, err)
			}
		})
	}
}

func TestCryptoTLSUnderstandsOurAlert(t *testing.T) {
	server, client := newConfigs(t)
	c := switchServer(t, server, client, 0)
	forged := append([]byte{typeApplicationData, 3, 3, 0, 40}, make([]byte, 40)...)
	if _, err := c.peer.NetConn().Write(forged); err != nil {
		t.Fatal(err)
	}
	if alert := alertOf(t, c.end()); alert.Code != alertBadRecordMAC {
		t.Fatalf("error %v", alert)
	}
	c.write(c.work.Reply)
	_, err := c.peer.Read(make([]byte, 1))
	if err == nil || !strings.Contains(err.Error(), "remote error: tls: bad record MAC") {
		t.Errorf("the client is told %v", err)
	}
}

func TestAnAlertOfCryptoTLSIsUnderstood(t *testing.T) {
	server, client := newConfigs(t)
	c := switchServer(t, server, client, 0)
	c.write(forge(c.State, 'x', 99))
	if _, err := c.peer.Read(make([]byte, 1)); err == nil {
		t.Fatal("the client accepts an unknown content type")
	}
	if alert := alertOf(t, c.end()); alert.Code != alertUnexpectedMessage || alert.Sent {
		t.Errorf("error %v", alert)
	}
}

// What a server relies on who takes the secrets from a KeyLogWriter. When a Go
// release changes it, this fails, and the record switch needs another look.
func TestKeyLogWriterGetsTheSecretsAsExpected(t *testing.T) {
	server, client := newConfigs(t)
	server.SessionTicketsDisabled = false
	client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	for _, resumed := range []bool{false, true} {
		c := switchServer(t, server, client, 1)
		if c.peer.ConnectionState().DidResume != resumed {
			t.Fatalf("resumed: %t", !resumed)
		}
		c.write(c.KeyUpdate(nil, true))
		c.exchange([]byte("x"))
		labels := []string{
			"CLIENT_HANDSHAKE_TRAFFIC_SECRET", "SERVER_HANDSHAKE_TRAFFIC_SECRET",
			"CLIENT_TRAFFIC_SECRET_0", "SERVER_TRAFFIC_SECRET_0",
		}
		if len(c.log.writes) != len(labels) {
			t.Fatalf("%d writes, want %d: %q", len(c.log.writes), len(labels), c.log.writes)
		}
		var random string
		for i, line := range c.log.writes {
			label, rest, _ := strings.Cut(line, " ")
			clientRandom, secret, _ := strings.Cut(rest, " ")
			if i == 0 {
				random = clientRandom
			}
			secret, ended := strings.CutSuffix(secret, "\n")
			bin, err := hex.DecodeString(secret)
			if label != labels[i] || clientRandom != random || len(random) != 64 || !ended ||
				err != nil || len(bin) != c.suite.secretLen() {
				t.Errorf("write %d is %q, want %s, the client random and the secret in hex", i, line, labels[i])
			}
		}
	}
}
