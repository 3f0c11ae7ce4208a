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

// handshake performs the TLS handshake, if the listener has TLS. Afterwards s.stream.conn is the TLS connection. A refusal's HTTP-style
// status is for the access log.
func (s *setup) handshake() error {
	settings, tcp, p := s.settings, s.stream.tcp, s.client.protocol()
	s.handshakeRules = settings.handshakeRules()
	// An HTTP connection that upgrades to MQTT over WebSocket is set up a second time, and has had its handshake.
	if settings.TLS == nil || s.upgradedFromHTTP || p.name == Auto && beginsWithoutTLS(s) {
		return nil
	}
	start := time.Now()
	gate := handshakeGate{setup: s, deadline: start.Add(settings.HandshakeTimeout)}
	tcp.SetDeadline(gate.deadline)
	var beforeFullHandshake func() error
	if settings.FullHandshakes.PerSecond > 0 {
		beforeFullHandshake = gate.wait
	}
	if p.mqtt() || p.name == Auto { // The TLS session ticket can wait for the next write, because at least a CONNACK will follow.
		tcp.DelayTicket()
	}
	tcp.LimitRecords(settings.MaxRecordSize)
	if settings.StdRecords { // crypto/tls encrypts the records, not the relay.
		tcp.UseStdRecords()
	}
	s.stream.slowClientTimer.begin()
	secure, state, err := s.listener.relay.Handshake(tcp, settings.TLS, beforeFullHandshake)
	s.stream.slowClientTimer.end()
	if gate.refused != nil {
		return gate.refused
	}
	if errors.Is(err, certs.ErrNoAnswer) { // An ACME CA asks for an unknown challenge.
		return &refusal{reason: reason.Challenge, status: 400, err: err}
	}
	took := time.Since(start) - gate.waited
	s.keepHandshakeForLog(&state, err)
	if err != nil {
		s.listener.countHandshake(handshakeFailed, took)
		why := reason.TLSFailed
		switch {
		case dial.IsTimeout(err):
			why = reason.TLSTimeout
		case isGone(err):
			why = reason.ClientGone
		}
		// Keep what the failed handshake has revealed, for the logs.
		s.client.setTLS(tlsInfo{version: state.Version, serverName: state.ServerName}, nil, &s.listener.sharedTLS)
		if failed, ok := errors.AsType[*relay.HandshakeError](err); ok && settings.Certificates != nil {
			// Both calls only add advice.
			err = certs.WithKeyType(err, failed.Hello, state.Version, failed.Chain)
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
		return &refusal{reason: reason.Challenge, status: 200} // In ACME's TLS-ALPN-01 challenge, the CA needs only the handshake.
	}
	info := tlsInfo{version: state.Version, cipher: state.CipherSuite, serverName: state.ServerName, alpn: state.NegotiatedProtocol}
	_, info.stdRecords = secure.(*relay.StdTLS)
	var identityErr error
	// ClientsVerified allows for package certs' own verification, which leaves VerifiedChains empty.
	if len(state.VerifiedChains) > 0 || settings.ClientsVerified && len(state.PeerCertificates) > 0 {
		info.verified = true
		info.clientCN, identityErr = settings.Identity.Of(state.PeerCertificates[0])
	}
	var chains *certs.Chains // They are kept to check the certificate against later CRLs and client CAs.
	var chainsErr error
	if store := settings.Certificates; store != nil {
		chains, chainsErr = store.Chains(state)
	}
	s.client.setTLS(info, chains, &s.listener.sharedTLS)
	s.exposeConnState()
	s.stream.conn = secure
	s.peer.UseTLS(proxyheader.TLS{
		ALPN: info.alpn, ServerName: info.serverName, Version: info.versionName(), Cipher: cipherName(info.cipher),
		CommonName: info.clientCN, Verified: info.verified,
	}, identityErr)
	if chainsErr != nil { // Checked last, so that the refusal is logged with the TLS details.
		return &refusal{reason: reason.TLSFailed, status: 400, err: chainsErr}
	}
	return nil
}

func rejectedName(state tls.ConnectionState, err error) string {
	if cert := sentCertificate(&state, err); cert != nil {
		return cert.Subject.CommonName
	}
	return ""
}

// sentCertificate returns the client's certificate, even if the handshake has failed with err, or nil.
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

// handshakeGate applies the rate limit [Settings].FullHandshakes to one handshake.
type handshakeGate struct {
	setup    *setup
	deadline time.Time     // the original deadline of the handshake
	waited   time.Duration // time spent in the rate limit's queue, which extends the deadline
	refused  *refusal      // if set, replaces the error of the handshake
}

// wait blocks until the rate limit allows a full handshake. [relay.Relay.Handshake] calls it if the client resumes no TLS session. After
// an error the socket is closed, because no TLS alert tells a client to try again later.
func (g *handshakeGate) wait() error {
	// A client that will be refused anyway must not count towards the rate. It gets this error without queueing.
	s, began, err := g.setup, time.Now(), errRefusedByQueue
	if !s.refusing {
		s.stream.slowClientTimer.end()
		const mayHalfClose = false // The client still has to send.
		err = s.listener.handshakePacer.wait(s.stream.tcp, s.client.realAddr().Addr(), mayHalfClose)
		s.stream.slowClientTimer.begin()
	}
	g.waited = time.Since(began)
	if err != nil {
		g.refused = queueRefusal(err, reason.HandshakeRate)
		s.stream.tcp.Close()
		return err
	}
	s.stream.tcp.SetDeadline(g.deadline.Add(g.waited))
	return nil
}
