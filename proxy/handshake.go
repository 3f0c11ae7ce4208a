package proxy

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/internal/tlserror"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/proxyheader"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// handshake terminates TLS if the listener has it.
func (s *setup) handshake() error {
	settings, stream, p := s.settings, s.stream.tcp, s.client.protocol()
	if settings.TLS == nil || s.resumed || p.name == Auto && beginsWithoutTLS(s) {
		return nil
	}
	start := time.Now()
	t := handshakeGate{setup: s, expires: start.Add(settings.HandshakeTimeout)}
	stream.SetDeadline(t.expires)
	var full func() error
	if settings.FullHandshakes.PerSecond > 0 {
		full = t.pass
	}
	if p.mqtt() || p.name == Auto { // the CONNACK, at least, will be written
		stream.DelayTicket()
	}
	stream.LimitRecords(settings.MaxRecordSize)
	if settings.StdRecords {
		stream.UseStdRecords()
	}
	s.stream.awaited.begin()
	secure, state, err := s.listener.relay.Handshake(stream, settings.TLS, full)
	s.stream.awaited.end()
	if t.refused != nil {
		return t.refused
	}
	if errors.Is(err, certs.ErrNoAnswer) {
		return &refusal{reason: reason.Challenge, status: 400, err: err}
	}
	took := time.Since(start) - t.waited
	s.keepHandshake(&state, err)
	if err != nil {
		s.listener.countHandshake(handshakeFailed, took)
		why := reason.TLSFailed
		switch {
		case dial.IsTimeout(err):
			why = reason.TLSTimeout
		case isGone(err):
			why = reason.ClientGone
		}
		s.client.setTLS(tlsInfo{version: state.Version, serverName: state.ServerName}, nil, &s.listener.tlsExtras) // as far as they are known
		if failed, ok := errors.AsType[*relay.HandshakeError](err); ok && settings.Certificates != nil {
			err = settings.Certificates.WithSuiteList(err, failed.Hello, state.Version)
		}
		return &refusal{reason: why, status: 400, err: explainHandshake(err), commonName: rejectedName(state, err)}
	}
	result := handshakeFull
	if state.DidResume {
		result = handshakeResumed
	}
	s.listener.countHandshake(result, took)
	if state.NegotiatedProtocol == certs.ChallengeProtocol {
		return &refusal{reason: reason.Challenge, status: 200} // the handshake was the answer
	}
	info := tlsInfo{version: state.Version, cipher: state.CipherSuite, serverName: state.ServerName, alpn: state.NegotiatedProtocol}
	_, info.stdRecords = secure.(*relay.StdTLS)
	var unidentified error
	if len(state.VerifiedChains) > 0 || settings.ClientsVerified && len(state.PeerCertificates) > 0 {
		info.verified = true
		info.clientCN, unidentified = settings.Identity.Of(state.PeerCertificates[0])
	}
	var chains *certs.Chains // What later CRLs and client CAs need to know of the certificate.
	if store := settings.Certificates; store != nil {
		chains, err = store.Chains(state)
	}
	s.client.setTLS(info, chains, &s.listener.tlsExtras)
	s.publish()
	s.stream.conn = secure
	s.peer.UseTLS(proxyheader.TLS{
		ALPN: info.alpn, ServerName: info.serverName, Version: info.versionName(), Cipher: cipherName(info.cipher),
		CommonName: info.clientCN, Verified: info.verified,
	}, unidentified)
	if err != nil {
		return &refusal{reason: reason.TLSFailed, status: 400, err: err}
	}
	return nil
}

// rejectedName returns the common name in the certificate of a client whose handshake failed, or "".
func rejectedName(state tls.ConnectionState, err error) string {
	if cert := sentCertificate(&state, err); cert != nil {
		return cert.Subject.CommonName
	}
	return ""
}

// sentCertificate returns the client's certificate in a handshake that has ended with err, or nil.
func sentCertificate(state *tls.ConnectionState, err error) *x509.Certificate {
	sent := state.PeerCertificates
	if bad, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		sent = bad.UnverifiedCertificates
	}
	if len(sent) == 0 {
		return nil
	}
	return sent[0]
}

// explainHandshake adds to an error of crypto/tls what it means, if that is not obvious.
func explainHandshake(err error) error {
	if record, ok := errors.AsType[tls.RecordHeaderError](err); ok && proxyheader.Resembles(record.RecordHeader[:]) {
		return proxyheader.ErrUnexpected
	}
	text := tlserror.Of(err)
	switch {
	case text.Has(tlserror.BadRecordMAC):
		return fmt.Errorf("%w (OpenSSL and some other clients cause this error when they do not trust the server's certificate)", err)
	case text.Has(tlserror.UnsupportedVersions):
		return fmt.Errorf("%s: see tls.min_version", text.WithVersionNames())
	}
	return certs.Explain(err)
}

// handshakeGate makes a full handshake wait for its turn.
type handshakeGate struct {
	setup   *setup
	expires time.Time     // deadline of the handshake, without waited
	waited  time.Duration // time spent waiting, which extends the deadline
	refused *refusal      // if set, replaces the error of the handshake
}

// pass is called by [relay.Relay.Handshake] before a full handshake. On error it has closed the stream, because no
// TLS alert tells a client to try again later.
func (t *handshakeGate) pass() error {
	s, began, err := t.setup, time.Now(), errTooMany
	if !s.refusing { // it would take the turn of a client that can be served
		s.stream.awaited.end()
		err = s.listener.handshakePacer.pass(s.stream.tcp, s.client.from().Addr(), false)
		s.stream.awaited.begin()
	}
	t.waited = time.Since(began)
	if err != nil {
		t.refused = notPassed(err, reason.HandshakeRate)
		s.stream.tcp.Close()
		return err
	}
	s.stream.tcp.SetDeadline(t.expires.Add(t.waited))
	return nil
}
