package proxy

import (
	"crypto/tls"
	"net/netip"
	"strings"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/relay"
)

// This file collects optional values for the access log while a connection is being set up. They cost memory, so a group of values is kept
// only if the log's format prints it.

// editDetails returns a private copy of the client's details for the caller to fill in, or nil if the access log does not need this group.
func (s *setup) editDetails(group accesslog.Need) *accesslog.Details {
	if !s.listener.accessLog.Load().Needs(group) {
		return nil
	}
	x, d := s.client.editExtra(), new(accesslog.Details)
	if x.details != nil { // Other goroutines may be reading the old details.
		*d = *x.details
	}
	x.details = d
	return d
}

func (s *setup) keepLocalAddr() {
	if s.upgradedFromHTTP { // The address was kept when the connection was set up for HTTP.
		return
	}
	if d := s.editDetails(accesslog.NeedLocal); d != nil {
		d.Local = s.stream.tcp.Local()
	}
}

func (s *setup) keepDestination(destination netip.AddrPort) {
	if d := s.editDetails(accesslog.NeedProxyHeader); d != nil {
		d.Destination = destination
	}
}

func (s *setup) keepHandshakeForLog(state *tls.ConnectionState, err error) {
	d := s.editDetails(accesslog.NeedHandshake | accesslog.NeedCertificate)
	if d == nil {
		return
	}
	d.Resumed, d.Curve = state.DidResume, curveName(state.CurveID)
	cert := sentCertificate(state, err)
	if cert == nil {
		return
	}
	if err != nil {
		d.Rejected = err.Error()
	}
	if s.listener.accessLog.Load().Needs(accesslog.NeedCertificate) {
		c := certs.Describe(cert)
		d.Subject, d.Issuer, d.Serial, d.Fingerprint = c.Subject, c.Issuer, c.Serial, c.Fingerprint
		d.NotBefore, d.NotAfter = cert.NotBefore, cert.NotAfter
	}
}

func (s *setup) keepHelloForLog(hello []byte) {
	d := s.editDetails(accesslog.NeedClientHello)
	if d == nil {
		return
	}
	// Truncate the strings, because the connection keeps them, and a client can make each of them 64 KiB long.
	const maxText = 255
	bounded := func(text string) string { return strings.Clone(text[:min(len(text), maxText)]) }
	version, alpn := relay.Offers(hello)
	d.HelloServerName, d.HelloALPN = bounded(relay.ServerName(hello)), bounded(strings.Join(alpn, ","))
	if version != 0 {
		d.HelloVersion = (&tlsInfo{version: version}).versionName()
	}
}

// keepUpstreamTimes must be called as soon as s.login.Run has returned.
func (s *setup) keepUpstreamTimes(r *reach.Response) {
	if d := s.editDetails(accesslog.NeedUpstreamTimes); d != nil {
		started := s.login.Started()
		d.UpstreamAfter = max(started.Sub(s.conn.acceptedAt()), 1) // From the accept to the login; 0 would mean unknown.
		if len(r.Bytes) > 0 {
			d.FirstByteTime = max(time.Since(started), 1)
		}
	}
}

// curveName returns the name of a key exchange group as OpenSSL writes it, or "" for 0.
func curveName(id tls.CurveID) string {
	switch id {
	case 0:
		return ""
	case tls.CurveP256:
		return "prime256v1"
	case tls.CurveP384:
		return "secp384r1"
	case tls.CurveP521:
		return "secp521r1"
	}
	return id.String()
}
