package proxy

import (
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/proxyheader"
	"github.com/mqedge/mqedge/proxy/reason"
)

// tlsInfo is what is known of the client's TLS handshake.
type tlsInfo struct {
	version, cipher uint16
	verified        bool // the client sent a certificate, and it was verified
	serverName      string
	alpn            string
	clientCN        string // the identity in a verified certificate
}

// complete reports whether the handshake has ended without an error.
func (t *tlsInfo) complete() bool { return t.cipher != 0 }

// handshake terminates TLS if the listener has it.
func (c *conn) handshake() error {
	s, stream, p := c.setup.settings, c.setup.stream, c.protocol()
	if s.TLS == nil || c.setup.resumed || p.name == Auto && c.beginsWithoutTLS() {
		return nil
	}
	start := time.Now()
	t := handshakeGate{conn: c, stream: stream, expires: start.Add(s.HandshakeTimeout)}
	stream.SetDeadline(t.expires)
	var full func() error
	if s.FullHandshakes.PerSecond > 0 {
		full = t.pass
	}
	if p.mqtt || p.name == Auto { // the CONNACK, at least, will be written
		stream.DelayTicket()
	}
	c.awaitClient()
	secure, state, err := c.listener.relay.Handshake(stream, s.TLS, full)
	c.clientCame()
	if t.refused != nil {
		return t.refused
	}
	if errors.Is(err, certs.ErrNoAnswer) {
		return &refusal{reason: reason.Challenge, status: 400, err: err}
	}
	took := time.Since(start) - t.waited
	if err != nil {
		c.listener.countHandshake(handshakeFailed, took)
		why := reason.TLSFailed
		switch {
		case dial.IsTimeout(err):
			why = reason.TLSTimeout
		case isGone(err):
			why = reason.ClientGone
		}
		c.setTLS(tlsInfo{version: state.Version, serverName: state.ServerName}) // as far as they are known
		return &refusal{reason: why, status: 400, err: explainHandshake(err), commonName: rejectedName(state, err)}
	}
	result := handshakeFull
	if state.DidResume {
		result = handshakeResumed
	}
	c.listener.countHandshake(result, took)
	if state.NegotiatedProtocol == certs.ChallengeProtocol {
		return &refusal{reason: reason.Challenge, status: 200} // the handshake was the answer
	}
	info := tlsInfo{version: state.Version, cipher: state.CipherSuite, serverName: state.ServerName, alpn: state.NegotiatedProtocol}
	var unidentified error
	if len(state.VerifiedChains) > 0 || s.ClientsVerified && len(state.PeerCertificates) > 0 {
		info.verified = true
		info.clientCN, unidentified = s.Identity.Of(state.PeerCertificates[0])
	}
	c.setTLS(info)
	c.setup.client = secure
	c.setup.peer.UseTLS(proxyheader.TLS{
		ALPN: info.alpn, ServerName: info.serverName, Version: info.versionName(), Cipher: info.cipherName(),
		CommonName: info.clientCN, Verified: info.verified,
	}, unidentified)
	return c.keepChains(state)
}

// rejectedName returns the common name in the certificate of a client whose handshake failed, or "".
func rejectedName(state tls.ConnectionState, err error) string {
	sent := state.PeerCertificates
	if bad, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		sent = bad.UnverifiedCertificates
	}
	if len(sent) == 0 {
		return ""
	}
	return sent[0].Subject.CommonName
}

// explainHandshake adds to an error of crypto/tls what it means, if that is not obvious.
func explainHandshake(err error) error {
	text := err.Error()
	switch {
	case strings.Contains(text, "bad record MAC"):
		return fmt.Errorf("%w (OpenSSL and some other clients cause this error when they do not trust the server's certificate)", err)
	case strings.Contains(text, "unsupported versions"):
		named := strings.NewReplacer("300", "SSL 3.0", "301", "TLS 1.0", "302", "TLS 1.1", "303", "TLS 1.2", "304", "TLS 1.3").Replace(text)
		return fmt.Errorf("%s: see tls.min_version", named)
	}
	return certs.Explain(err)
}
