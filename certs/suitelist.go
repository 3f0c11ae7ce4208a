package certs

import (
	"crypto/fips140"
	"crypto/rsa"
	"crypto/tls"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/internal/tlserror"
)

// suiteListError is the error of a handshake on a listener that has tls.cipher_suites. It has the text of the error that it wraps.
type suiteListError struct {
	error
	missing *tls.CipherSuite // The client could connect if the list had this suite. It is nil if no suite would be enough.
}

func (e *suiteListError) Unwrap() error { return e.error }

// WithSuiteList wraps the error of a handshake, so that [Remedy] can say which suite to add to tls.cipher_suites. version is the
// handshake's TLS version. The error is returned unchanged if the store has no such list, or if the list cannot be the cause.
func (s *Store) WithSuiteList(err error, hello *tls.ClientHelloInfo, version uint16) error {
	if len(s.options.CipherSuites) == 0 || version == tls.VersionTLS13 {
		return err
	}
	text := tlserror.Of(err)
	if _, noneInCommon := text.OfferedSuites(); noneInCommon {
		return &suiteListError{err, s.missingSuite(hello, version)}
	}
	if text.Has(tlserror.NoSignatureAlgorithms) || text.Has(tlserror.NoCommonSignatureSchemes) {
		return &suiteListError{error: err}
	}
	return err
}

// remedy returns the remedy for the error. usual is the remedy on a listener without the list.
func (e *suiteListError) remedy(usual string) string {
	switch {
	case e.missing != nil && e.missing.Insecure:
		return "the listener allows none of the cipher suites that this client can use: update the client, or add the insecure suite " +
			e.missing.Name + " to tls.cipher_suites"
	case e.missing != nil:
		return "the listener allows none of the cipher suites that this client can use: add " + e.missing.Name + " to tls.cipher_suites"
	case strings.Contains(usual, "tls.legacy"):
		return usual + ". This listener has tls.cipher_suites, which must list a suite of the client; " +
			"tls.legacy adds suites only if you remove that list"
	}
	return usual
}

// missingSuite returns a suite that the client has offered and that would let it connect, or nil. It prefers secure suites.
func (s *Store) missingSuite(hello *tls.ClientHelloInfo, version uint16) *tls.CipherSuite {
	chooser := s.current.Load().chooser
	if chooser == nil {
		return nil
	}
	groups := chooser.candidates(hello.ServerName)
	candidates := slices.Concat(groups[:]...)
	for _, suite := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
		isMissing := slices.Contains(hello.CipherSuites, suite.ID) && !slices.Contains(s.options.CipherSuites, suite.ID)
		isAvailable := slices.Contains(suite.SupportedVersions, version) && (!fips140.Enabled() || isApprovedByFIPS(suite))
		works := func(cert *tls.Certificate) bool { return s.couldUseSuite(hello, suite, cert) }
		if isMissing && isAvailable && slices.ContainsFunc(candidates, works) {
			return suite
		}
	}
	return nil
}

// isApprovedByFIPS reports whether crypto/tls is certain to allow a suite in FIPS mode.
func isApprovedByFIPS(suite *tls.CipherSuite) bool {
	return strings.HasPrefix(suite.Name, "TLS_ECDHE_") && strings.Contains(suite.Name, "_GCM_")
}

// couldUseSuite reports whether the certificate's key, and the client's curves and signature algorithms, allow a handshake with a suite.
func (s *Store) couldUseSuite(hello *tls.ClientHelloInfo, suite *tls.CipherSuite, cert *tls.Certificate) bool {
	if strings.HasPrefix(suite.Name, "TLS_RSA_") { // RSA key exchange needs neither a curve nor a signature.
		_, isRSA := cert.Leaf.PublicKey.(*rsa.PublicKey)
		return isRSA
	}
	if needsSHA1(hello) || !s.sharesCurve(hello) {
		return false
	}
	// SupportsCertificate checks a ClientHelloInfo made here against the default suites, so use a default suite for the same key type.
	standIn := tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256
	if strings.HasPrefix(suite.Name, "TLS_ECDHE_ECDSA_") {
		standIn = tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
	}
	trial := tls.ClientHelloInfo{
		CipherSuites: []uint16{standIn}, SupportedVersions: []uint16{tls.VersionTLS12},
		SupportedCurves: hello.SupportedCurves, SupportedPoints: hello.SupportedPoints, SignatureSchemes: hello.SignatureSchemes,
	}
	return trial.SupportsCertificate(cert) == nil
}

// sharesCurve reports whether tls.curves allows one of the client's curves. Only TLS 1.3 has the post-quantum groups.
func (s *Store) sharesCurve(hello *tls.ClientHelloInfo) bool {
	return slices.ContainsFunc([]tls.CurveID{tls.X25519, tls.CurveP256, tls.CurveP384, tls.CurveP521}, func(curve tls.CurveID) bool {
		isAllowed := len(s.options.Curves) == 0 || slices.Contains(s.options.Curves, curve)
		return isAllowed && slices.Contains(hello.SupportedCurves, curve)
	})
}
