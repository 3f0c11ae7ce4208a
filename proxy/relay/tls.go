package relay

import (
	"cmp"
	"crypto/tls"
	"io"
	"net"

	"github.com/mqedge/mqedge/proxy/relay/record"
)

// TLS is a TLS connection after its handshake. A tls.Conn would hold 4 KiB for as long as the connection lives. To save that memory,
// crypto/tls only performs the handshake, and package record then encrypts and decrypts with the same keys.
//
// Like a [Conn], it is blocking until it is given to [Relay.Add]. Reads and writes must not overlap.
type TLS struct {
	*Conn
	rec   *record.State
	work  record.Work
	plain []byte // received and decrypted, not read yet
	err   error  // the read error or EOF after plain
}

// LimitRecords sets the maximum payload of the records that are sent after [Relay.Handshake], up to [record.MaxPayload]. A client can ask
// for less. 0 means 4000 bytes, which suits most devices.
func (c *Conn) LimitRecords(payload int) { c.maxRecordPayload = uint16(payload) }

// UseStdRecords makes c keep using crypto/tls after the handshake, so that its keys are never extracted. It must be called before
// [Relay.Handshake] or [Relay.ClientHandshake]. Such a connection cannot be detached, for example to hand it to the next process.
func (c *Conn) UseStdRecords() { c.keepStdTLS = true }

// ExpectHandshake announces that [Relay.Handshake] will be called for c. If handshakes have to queue, c can then wait with less memory.
// Call it between [Acceptor.Accept] and [Relay.Go].
func (c *Conn) ExpectHandshake() { c.socket.expectsHandshake = true }

// Handshake performs the server's part of a TLS handshake over c, within the deadline of c. The returned connection replaces c. It is a
// [*TLS] if the relay has event loops and package record supports the cipher suite. Otherwise, and after [Conn.UseStdRecords], it is a
// [*StdTLS]. Either obeys the client's limit on the record size.
//
// After an error, which may be a [*HandshakeError], the state has the server name that the client asked for. If no version was agreed on,
// it has the client's newest version.
//
// If beforeFullHandshake is not nil, it is called once if the handshake resumes no session, before the expensive step: a signature, or
// the decryption of a key. It may wait with [Conn.Park] and set another deadline. Its error ends the handshake.
func (r *Relay) Handshake(c *Conn, config *tls.Config, beforeFullHandshake func() error) (net.Conn, tls.ConnectionState, error) {
	h := &handshakeHooks{conn: c, config: config, beforeFullHandshake: beforeFullHandshake}
	if len(r.loops) > 0 && !c.keepStdTLS {
		h.secrets = new(secrets)
	}
	std := tls.Server(c, r.serverConfig) // Its GetConfigForClient returns config, with the callbacks of h added.
	t := &tlsInterceptor{hooks: h, secrets: h.secrets}
	err := c.runHandshake(std, t)
	state := std.ConnectionState()
	if err != nil {
		state.Version = cmp.Or(state.Version, t.receivedHello.newestVersion())
		state.ServerName = cmp.Or(state.ServerName, ServerName(t.receivedHello))
		return std, state, h.asHandshakeError(err)
	}
	h.hello = nil // A StdTLS references h for as long as it lives, so free the ClientHello.
	limit := t.receivedHello.maxPayload(state.Version, c.maxRecordPayload)
	if h.secrets != nil {
		if rec := h.secrets.newRecordLayer(state, t, asServer); rec != nil {
			rec.LimitPayload(limit)
			return &TLS{Conn: c, rec: rec}, state, nil
		}
	}
	return &StdTLS{Conn: std, limit: limit}, state, nil
}

// ClientHandshake performs the client's part of a TLS handshake over c, like [Relay.Handshake]. With TLS 1.3 it returns a *tls.Conn,
// because only crypto/tls can store the session tickets that follow the handshake. [Relay.Add] and [Group] switch to package record once
// payload has arrived. After [Conn.UseStdRecords], there is no switch.
func (r *Relay) ClientHandshake(c *Conn, config *tls.Config) (net.Conn, error) {
	if len(r.loops) == 0 {
		std := tls.Client(c, config)
		return std, std.Handshake()
	}
	if c.keepStdTLS {
		std := tls.Client(c, config)
		return std, c.runHandshake(std, new(tlsInterceptor))
	}
	s := &secrets{isClient: true}
	config = config.Clone()
	config.KeyLogWriter = s
	if config.ClientSessionCache != nil {
		config.ClientSessionCache = sessionCache{config.ClientSessionCache, s}
	}
	std := tls.Client(c, config)
	t := &tlsInterceptor{secrets: s}
	if err := c.runHandshake(std, t); err != nil {
		return std, err
	}
	state := std.ConnectionState()
	if state.Version == tls.VersionTLS13 {
		c.interceptor = s.deferSwitch(state, t)
		return std, nil
	}
	s.decodeMasterIfMissing() // The key log omits it for a resumed session, but the cached session has it.
	if rec := s.newRecordLayer(state, t, asClient); rec != nil {
		return &TLS{Conn: c, rec: rec}, nil
	}
	return std, nil
}

// runHandshake performs the handshake of std, which wraps c, and lets t see the bytes in both directions.
func (c *Conn) runHandshake(std *tls.Conn, t *tlsInterceptor) error {
	c.interceptor = t
	err := std.Handshake()
	c.interceptor = nil
	return err
}

func (t *TLS) Read(p []byte) (int, error) {
	for len(t.plain) == 0 {
		if t.err != nil {
			return 0, t.err
		}
		if err := t.receive(); err != nil {
			return 0, err
		}
	}
	n := copy(p, t.plain)
	t.plain = t.plain[n:]
	return n, nil
}

// Unread makes b the next payload to be read, even before that of an earlier Unread. The connection owns the slice.
func (t *TLS) Unread(b []byte) { t.plain = append(b, t.plain...) }

// receive waits for bytes and decrypts the records that they complete. It returns only timeouts, after which reading may go on.
// Other errors are final, and are stored in t.err.
func (t *TLS) receive() error {
	b := t.Conn.unread
	t.Conn.unread = nil
	if len(b) == 0 {
		var err error
		b, err = t.Conn.readChunk()
		switch {
		case isTimeout(err):
			return err
		case err == io.EOF && t.rec.Partial():
			t.err = io.ErrUnexpectedEOF
			return nil
		case err != nil:
			t.err = err
			return nil
		}
	}
	t.plain, t.err = t.rec.Open(t.plain[:0], b, &t.work)
	if len(t.work.Reply) > 0 {
		t.Conn.Write(t.work.Reply)
		t.work.Reply = nil
	}
	return nil
}

func (t *TLS) Write(p []byte) (int, error) {
	if _, err := t.Conn.Write(t.rec.Seal(nil, p)); err != nil {
		return 0, err
	}
	return len(p), nil
}

// CloseWrite sends close_notify (RFC 8446 section 6.1).
func (t *TLS) CloseWrite() error {
	_, err := t.Conn.Write(t.rec.CloseNotify(nil))
	return err
}

// StdTLS is a TLS connection whose records crypto/tls handles. No record that it sends has more payload than the limit.
type StdTLS struct {
	*tls.Conn
	limit  int
	unread []byte // payload
}

// Unread is [TLS.Unread].
func (t *StdTLS) Unread(b []byte) { t.unread = append(b, t.unread...) }

func (t *StdTLS) Read(p []byte) (int, error) {
	if len(t.unread) == 0 {
		return t.Conn.Read(p)
	}
	n := copy(p, t.unread)
	t.unread = t.unread[n:]
	return n, nil
}

func (t *StdTLS) Write(p []byte) (n int, err error) {
	for {
		m, err := t.Conn.Write(p[:min(len(p), t.limit)])
		n += m
		if p = p[m:]; err != nil || len(p) == 0 {
			return n, err
		}
	}
}
