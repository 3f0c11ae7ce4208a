package relay

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/tls"
	"io"
	"slices"
)

// hooks extend a handshake of crypto/tls: they make it wait for its turn, end it if the client has left, collect its keys, and call a
// function before a full handshake.
type hooks struct {
	conn    *Conn
	config  *tls.Config  // The caller's configuration, or what its GetConfigForClient has chosen. It is never changed.
	secrets *secrets     // nil = not wanted
	full    func() error // see [Relay.Handshake]; nil = none

	called bool  // full was called
	result error // what it returned

	// The arguments and the result of GetCertificate, once it has chosen a certificate.
	hello *tls.ClientHelloInfo
	chain [][]byte
}

// HandshakeError is the error of a [Relay.Handshake] that failed after GetCertificate had chosen a certificate. It has the text of Err.
type HandshakeError struct {
	Err   error
	Hello *tls.ClientHelloInfo // What the client has offered.
	Chain [][]byte             // The chosen certificates, in DER. They must not be changed.
}

func (e *HandshakeError) Error() string { return e.Err.Error() }
func (e *HandshakeError) Unwrap() error { return e.Err }

// withChoice returns the error of a handshake as a [*HandshakeError] if a certificate was chosen.
func (h *hooks) withChoice(err error) error {
	if h.hello == nil {
		return err
	}
	return &HandshakeError{Err: err, Hello: h.hello, Chain: h.chain}
}

// newServerConfig returns the configuration with which every handshake of a server begins. It only finds the hooks of the connection, which
// then make the configuration in force. So a handshake needs one copy of a tls.Config instead of two.
func newServerConfig() *tls.Config {
	return &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		return hello.Conn.(*Conn).handshake.hooks.configFor(hello)
	}}
}

// configFor waits for the turn of the handshake, and returns the configuration for it.
func (h *hooks) configFor(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	if err := h.awaitTurn(hello); err != nil {
		return nil, err
	}
	if choose := h.config.GetConfigForClient; choose != nil {
		chosen, err := choose(hello)
		if err != nil {
			return nil, err
		}
		h.config = cmp.Or(chosen, h.config)
	}
	if !mayResume(hello, h.config) {
		if err := h.callFull(); err != nil {
			return nil, err
		}
	}
	return h.hookedConfig(), nil
}

// awaitTurn returns nil when the cryptography for hello may begin, and io.EOF if the client has left. Only loops have a queue for that.
func (h *hooks) awaitTurn(hello *tls.ClientHelloInfo) error {
	if inLoop := h.conn.tcp == nil; inLoop {
		offersHTTP2 := slices.Contains(hello.SupportedProtos, "h2")
		if err := h.conn.socket.awaitTurn(offersHTTP2); err != nil {
			return err
		}
	}
	// An overloaded edge finds the hellos of clients that have given up. Answering those would make the next ones too late as well.
	if h.conn.PeerClosed() {
		return io.EOF
	}
	return nil
}

// hookedConfig returns a copy of h.config that calls the hooks.
func (h *hooks) hookedConfig() *tls.Config {
	own := h.config.Clone()
	own.WrapSession, own.UnwrapSession = h.wrapSession, h.unwrapSession
	if h.secrets != nil {
		own.KeyLogWriter = h.secrets
	}
	if own.GetCertificate != nil {
		own.GetCertificate = h.getCertificate
	}
	own.Certificates = slices.Clone(own.Certificates)
	for i, c := range own.Certificates {
		own.Certificates[i] = h.guard(c)
	}
	return own
}

// getCertificate implements tls.Config.GetCertificate. It notes the choice, and guards the key.
func (h *hooks) getCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	c, err := h.config.GetCertificate(hello)
	if err != nil || c == nil {
		return c, err
	}
	h.hello, h.chain = hello, c.Certificate
	return new(h.guard(*c)), nil
}

// wrapSession implements tls.Config.WrapSession. It tells the connection that a ticket follows, and stores the master secret of TLS 1.2 in
// the ticket.
func (h *hooks) wrapSession(state tls.ConnectionState, session *tls.SessionState) ([]byte, error) {
	h.conn.ticket.expect(state.Version)
	if h.secrets != nil && state.Version == tls.VersionTLS12 {
		h.secrets.addTo(session)
	}
	if wrap := h.config.WrapSession; wrap != nil {
		return wrap(state, session)
	}
	return h.config.EncryptTicket(state, session)
}

// unwrapSession implements tls.Config.UnwrapSession. It gets the master secret of TLS 1.2 from the ticket.
func (h *hooks) unwrapSession(ticket []byte, state tls.ConnectionState) (*tls.SessionState, error) {
	unwrap := h.config.UnwrapSession
	if unwrap == nil {
		unwrap = h.config.DecryptTicket
	}
	session, err := unwrap(ticket, state)
	if session != nil && h.secrets != nil && state.Version == tls.VersionTLS12 {
		h.secrets.takeFrom(session)
		h.secrets.recoverMaster()
	}
	return session, err
}

// callFull calls full once, if there is one.
func (h *hooks) callFull() error {
	if h.full != nil && !h.called {
		h.called, h.result = true, h.full()
	}
	return h.result
}

// mayResume reports whether the client could resume a session, according to its ClientHello. If it cannot, full is
// called before anything is computed. Otherwise its ticket may still be unknown or forged, so full is called when a
// key is used.
func mayResume(hello *tls.ClientHelloInfo, config *tls.Config) bool {
	const sessionTicket, preSharedKey = 35, 41 // RFC 5077 and 8446; the first may be empty
	if slices.Contains(hello.Extensions, preSharedKey) {
		return true
	}
	is13 := slices.Contains(hello.SupportedVersions, tls.VersionTLS13) && (config.MaxVersion == 0 || config.MaxVersion >= tls.VersionTLS13)
	return !is13 && slices.Contains(hello.Extensions, sessionTicket)
}

// guard returns c with a [guardedKey]. Only full handshakes use the key.
func (h *hooks) guard(c tls.Certificate) tls.Certificate {
	signer, ok := c.PrivateKey.(crypto.Signer)
	if !ok {
		return c
	}
	key := guardedKey{signer, h}
	c.PrivateKey = key
	if decrypter, ok := signer.(crypto.Decrypter); ok { // crypto/tls expects this of RSA keys only
		c.PrivateKey = guardedRSA{key, decrypter}
	}
	return c
}

// guardedKey calls prepare before the key signs.
type guardedKey struct {
	crypto.Signer
	hooks *hooks
}

// prepare is called before each use of the key.
func (k guardedKey) prepare() error {
	if err := k.hooks.callFull(); err != nil {
		return err
	}
	if isSlow(k.Public()) {
		k.hooks.conn.socket.beginLongWork()
	}
	return nil
}

func (k guardedKey) Sign(rand io.Reader, digest []byte, opts crypto.SignerOpts) ([]byte, error) {
	if err := k.prepare(); err != nil {
		return nil, err
	}
	return k.Signer.Sign(rand, digest, opts)
}

// isSlow reports whether a signature with a key takes longer than the rest of a handshake.
func isSlow(key crypto.PublicKey) bool {
	switch key := key.(type) {
	case *rsa.PublicKey:
		return true
	case *ecdsa.PublicKey:
		return key.Params().BitSize > 256
	}
	return false
}

// guardedRSA also supports the RSA key exchange, which exists before TLS 1.3.
type guardedRSA struct {
	guardedKey
	decrypter crypto.Decrypter
}

func (k guardedRSA) Decrypt(rand io.Reader, msg []byte, opts crypto.DecrypterOpts) ([]byte, error) {
	if err := k.prepare(); err != nil {
		return nil, err
	}
	return k.decrypter.Decrypt(rand, msg, opts)
}
