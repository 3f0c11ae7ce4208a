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

// handshakeHooks are the callbacks that [Relay.Handshake] adds to a tls.Config. They have nothing to do with EMQX's hooks. They:
//   - make the handshake wait in its [handshakeQueue], and end it if the client has left;
//   - collect the secrets, with which package record takes over the encryption after the handshake;
//   - call beforeFullHandshake, with which the caller can delay or refuse a handshake that resumes no session.
type handshakeHooks struct {
	conn                *Conn
	config              *tls.Config  // The caller's configuration, or what its GetConfigForClient has chosen. It is never changed.
	secrets             *secrets     // nil if crypto/tls keeps doing the encryption
	beforeFullHandshake func() error // called once if no session is resumed; may be nil

	beforeFullCalled bool
	beforeFullErr    error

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

// asHandshakeError returns the error of a handshake as a [*HandshakeError] if a certificate was chosen.
func (h *handshakeHooks) asHandshakeError(err error) error {
	if h.hello == nil {
		return err
	}
	return &HandshakeError{Err: err, Hello: h.hello, Chain: h.chain}
}

// newServerConfig returns the configuration with which every handshake of a server begins. All connections share it, which saves each a
// copy of a tls.Config. It only finds the connection's hooks, which then supply the real configuration.
func newServerConfig() *tls.Config {
	return &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		return hello.Conn.(*Conn).interceptor.hooks.configFor(hello)
	}}
}

// configFor waits for the turn of the handshake, and returns the configuration for it.
func (h *handshakeHooks) configFor(hello *tls.ClientHelloInfo) (*tls.Config, error) {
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
		if err := h.callBeforeFullHandshake(); err != nil {
			return nil, err
		}
	}
	return h.hookedConfig(), nil
}

// awaitTurn returns nil when the cryptography for hello may begin, and io.EOF if the client has left. It waits only in an event loop.
func (h *handshakeHooks) awaitTurn(hello *tls.ClientHelloInfo) error {
	if h.conn.inLoop() {
		offersHTTP2 := slices.Contains(hello.SupportedProtos, "h2") // h2 suggests gRPC, which gets its own queue so devices cannot starve it.
		if err := h.conn.socket.awaitHandshakeTurn(offersHTTP2); err != nil {
			return err
		}
	}
	// Under overload, many clients have given up by now. Responding to them would delay the next clients until they give up too.
	if h.conn.PeerClosed() {
		return io.EOF
	}
	return nil
}

// hookedConfig returns a copy of h.config that calls the hooks.
func (h *handshakeHooks) hookedConfig() *tls.Config {
	hooked := h.config.Clone()
	hooked.WrapSession, hooked.UnwrapSession = h.wrapSession, h.unwrapSession
	if h.secrets != nil {
		hooked.KeyLogWriter = h.secrets
	}
	if hooked.GetCertificate != nil {
		hooked.GetCertificate = h.getCertificate
	}
	hooked.Certificates = slices.Clone(hooked.Certificates)
	for i, c := range hooked.Certificates {
		hooked.Certificates[i] = h.withHookedKey(c)
	}
	return hooked
}

// getCertificate implements tls.Config.GetCertificate. It notes the choice, and wraps the key.
func (h *handshakeHooks) getCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	c, err := h.config.GetCertificate(hello)
	if err != nil || c == nil {
		return c, err
	}
	h.hello, h.chain = hello, c.Certificate
	return new(h.withHookedKey(*c)), nil
}

// wrapSession implements tls.Config.WrapSession. In TLS 1.2, it stores the master secret in the ticket, for unwrapSession.
func (h *handshakeHooks) wrapSession(state tls.ConnectionState, session *tls.SessionState) ([]byte, error) {
	h.conn.ticket.expect(state.Version) // lets [Conn.DelayTicket] hold the ticket back
	if h.secrets != nil && state.Version == tls.VersionTLS12 {
		h.secrets.addMasterTo(session)
	}
	if wrap := h.config.WrapSession; wrap != nil {
		return wrap(state, session)
	}
	return h.config.EncryptTicket(state, session)
}

// unwrapSession implements tls.Config.UnwrapSession. It gets the master secret of TLS 1.2 from the ticket.
func (h *handshakeHooks) unwrapSession(ticket []byte, state tls.ConnectionState) (*tls.SessionState, error) {
	unwrap := h.config.UnwrapSession
	if unwrap == nil {
		unwrap = h.config.DecryptTicket
	}
	session, err := unwrap(ticket, state)
	if session != nil && h.secrets != nil && state.Version == tls.VersionTLS12 {
		h.secrets.readMasterFrom(session)
		h.secrets.decodeMasterIfMissing()
	}
	return session, err
}

// callBeforeFullHandshake calls beforeFullHandshake at most once, and always returns the result of that call.
func (h *handshakeHooks) callBeforeFullHandshake() error {
	if h.beforeFullHandshake != nil && !h.beforeFullCalled {
		h.beforeFullCalled, h.beforeFullErr = true, h.beforeFullHandshake()
	}
	return h.beforeFullErr
}

// mayResume reports whether the client could resume a session, according to its ClientHello. The ticket may still be unknown or forged,
// so a [hookedKey] also calls beforeFullHandshake when the private key is used.
func mayResume(hello *tls.ClientHelloInfo, config *tls.Config) bool {
	const sessionTicket, preSharedKey = 35, 41 // RFC 5077 and 8446; a sessionTicket extension may be empty
	if slices.Contains(hello.Extensions, preSharedKey) {
		return true
	}
	is13 := slices.Contains(hello.SupportedVersions, tls.VersionTLS13) && (config.MaxVersion == 0 || config.MaxVersion >= tls.VersionTLS13)
	return !is13 && slices.Contains(hello.Extensions, sessionTicket)
}

// withHookedKey returns c with a [hookedKey]. Only full handshakes use the key.
func (h *handshakeHooks) withHookedKey(c tls.Certificate) tls.Certificate {
	signer, ok := c.PrivateKey.(crypto.Signer)
	if !ok {
		return c
	}
	key := hookedKey{signer, h}
	c.PrivateKey = key
	if decrypter, ok := signer.(crypto.Decrypter); ok { // crypto/tls expects this of RSA keys only
		c.PrivateKey = hookedRSAKey{key, decrypter}
	}
	return c
}

// hookedKey calls prepare before the key signs.
type hookedKey struct {
	crypto.Signer
	hooks *handshakeHooks
}

// prepare calls beforeFullHandshake. If the key is slow, it also lets another thread take over the polling for all event loops.
func (k hookedKey) prepare() error {
	if err := k.hooks.callBeforeFullHandshake(); err != nil {
		return err
	}
	if isSlow(k.Public()) {
		k.hooks.conn.socket.beginLongWork()
	}
	return nil
}

func (k hookedKey) Sign(rand io.Reader, digest []byte, opts crypto.SignerOpts) ([]byte, error) {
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

// hookedRSAKey also supports the RSA key exchange, which exists before TLS 1.3.
type hookedRSAKey struct {
	hookedKey
	decrypter crypto.Decrypter
}

func (k hookedRSAKey) Decrypt(rand io.Reader, msg []byte, opts crypto.DecrypterOpts) ([]byte, error) {
	if err := k.prepare(); err != nil {
		return nil, err
	}
	return k.decrypter.Decrypt(rand, msg, opts)
}
