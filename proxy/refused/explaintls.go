package refused

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/internal/tlserror"
)

func explainTLS(err error, f Facts) Explanation {
	if errors.Is(err, certs.ErrRevoked) {
		return clientCertRevoked
	}
	if bad, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return explainClientCertificate(bad, time.Now())
	}
	text := tlserror.Of(err)
	const unknownVersion = 0
	if newestOffered := f.TLSVersion; newestOffered != unknownVersion && text.Has(tlserror.UnsupportedVersions) {
		remedy := "set tls.min_version"
		if newestOffered == tls.VersionTLS13 { // No minimum can exclude the newest version.
			remedy = "raise tls.max_version"
		}
		return Explanation{tls.VersionName(newestOffered) + " is not accepted", remedy}
	}
	if failedBecauseOfCurve(text, f) {
		return explainCurve(f.Curve)
	}
	for _, e := range handshakeErrors {
		if !text.Has(e.phrase) {
			continue
		}
		rejectsCertificate := e.Explanation == serverCertUntrusted || e.Explanation == serverCertExpired
		serverChainIsNotValidNow, clientMayLackCurve := f.Invalid != nil, f.Curve != nil
		// Say "rejected" instead of "does not trust" if the dates or an elliptic curve in the server's chain may be the cause.
		switch {
		case rejectsCertificate && serverChainIsNotValidNow:
			return explainInvalidChain("the client rejected the server's certificate", f.Invalid)
		case e.Explanation == serverCertUntrusted && clientMayLackCurve:
			return explainRejection(Explanation{"the client rejected the server's certificate", remedyUntrusted}, f)
		case e.Explanation == serverCertUntrusted:
			return explainRejection(serverCertUntrusted, f)
		}
		return e.Explanation
	}
	if alert, sent := text.PeerAlert(); sent {
		return withPossibleCurve(Explanation{"the client ended the TLS handshake: " + alert, "see the client's log"}, f.Curve)
	}
	remedy := certs.Remedy(err)
	cause := strings.TrimSuffix(string(text), " ("+remedy+")") // certs.Explain may have appended the remedy already.
	return Explanation{"the TLS handshake failed: " + strings.TrimPrefix(cause, "tls: "), remedy}
}

// explainRejection adds to x what is known to be wrong with the server's certificate, which the client may have rejected. If the
// certificate lacks the requested name, the remedy stays the same, because many devices do not check the name.
func explainRejection(x Explanation, f Facts) Explanation {
	switch {
	case f.Invalid != nil:
		return explainInvalidChain(x.What, f.Invalid)
	case f.LacksName:
		x.What += ", and no certificate has the server name that it asked for"
	}
	return withPossibleCurve(x, f.Curve)
}

// explainInvalidChain blames an event, such as a rejection by the client, on a certificate in the server's chain that has expired or is
// not valid yet.
func explainInvalidChain(event string, invalid *certs.Expiry) Explanation {
	_, message, remedy := invalid.Check(time.Now())
	return Explanation{event + ": " + message, remedy}
}

const remedyUnknownCA = "add that CA, or give the client another certificate. If the CA is already listed, the certificate may encode the CA's name " +
	"with another ASN.1 string type, which tls.legacy accepts"

var clientCertRevoked = Explanation{"the client's certificate is revoked by tls.client_crl_file", "give the client a new certificate"}

const (
	remedyUntrusted = "give the client the CA, put the whole chain into cert_file, check that the certificate has the name it connects to, and check the client's clock"
	remedyMayReject = "unless this is a health check or a scan, the client has probably rejected the server's certificate: " + remedyUntrusted
)

var serverCertUntrusted = Explanation{"the client does not trust the server's certificate", remedyUntrusted}

var serverCertExpired = Explanation{
	"the client says that the server's certificate has expired",
	"correct the client's clock, or check the dates of the CA certificates in cert_file and in the client",
}

// handshakeErrors explains errors of crypto/tls, and alerts that clients send. The first match wins.
var handshakeErrors = []struct {
	phrase tlserror.Phrase
	Explanation
}{
	{tlserror.PeerUnknownCertificate, serverCertUntrusted},
	{tlserror.PeerBadCertificate, serverCertUntrusted},
	{tlserror.BadRecordMAC, serverCertUntrusted}, // This is how OpenSSL's rejection looks in TLS 1.3.
	{tlserror.PeerExpiredCertificate, serverCertExpired},
	{tlserror.NotTLS, Explanation{"the client does not use TLS, which this listener requires", "turn on TLS in the client, or let it connect to a port without TLS"}},
	{tlserror.NoClientCertificate, Explanation{"the client has no certificate, which tls.client_auth requires", certs.RemedyNoCertificate}},
	{tlserror.ClientProtocolsUnknown, Explanation{"the client offers only application protocols (ALPN) that the listener does not have", "add one of the client's protocols to tls.alpn"}},
}

func explainClientCertificate(bad *tls.CertificateVerificationError, now time.Time) Explanation {
	for i, cert := range bad.UnverifiedCertificates {
		whose := "the client's certificate"
		if i > 0 {
			whose = fmt.Sprintf("the CA certificate %q that the client sent", cert.Subject.CommonName)
		}
		switch {
		case now.After(cert.NotAfter):
			return Explanation{whose + " expired on " + cert.NotAfter.UTC().Format(time.DateOnly), "renew it, or set tls.client_expiry_grace"}
		case now.Before(cert.NotBefore):
			return Explanation{whose + " is not valid before " + cert.NotBefore.UTC().Format(time.DateOnly), "correct the clock of this host, or wait"}
		}
	}
	// Blame an unknown CA only if certs.Remedy knows no more specific cause.
	if unknown, ok := errors.AsType[x509.UnknownAuthorityError](bad.Err); ok && certs.Remedy(bad) == "" {
		issuer := ""
		if unknown.Cert != nil {
			issuer = fmt.Sprintf(" by %q", unknown.Cert.Issuer.CommonName)
		}
		return Explanation{"the client's certificate was issued" + issuer + ", which is not in tls.client_ca_file", remedyUnknownCA}
	}
	invalid, ok := errors.AsType[x509.CertificateInvalidError](bad.Err)
	// The loop above has ruled out the certificates that the client sent.
	if ok && invalid.Reason == x509.Expired && now.After(invalid.Cert.NotAfter) {
		return Explanation{
			fmt.Sprintf("the CA %q in tls.client_ca_file has expired", invalid.Cert.Subject.CommonName),
			"add the CA's renewed certificate to the file, or set tls.client_expiry_grace",
		}
	}
	if ok && invalid.Reason == x509.IncompatibleUsage {
		return Explanation{"the client's certificate is not for TLS clients", "issue it again with the extended key usage clientAuth"}
	}
	return Explanation{"the client's certificate cannot be verified: " + bad.Err.Error(), certs.Remedy(bad)}
}
