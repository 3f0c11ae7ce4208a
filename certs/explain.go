package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/mqedge/mqedge/internal/tlserror"
)

// Explain adds advice for the operator to the error of a TLS handshake. It mainly covers known cases in which crypto/tls is stricter than
// OpenSSL. It returns an error unchanged if it has no advice.
func Explain(err error) error {
	if err == nil {
		return nil
	}
	if remedy := Remedy(err); remedy != "" {
		return fmt.Errorf("%w (%s)", err, remedy)
	}
	return err
}

// Remedy returns the advice that [Explain] adds to an error, or "". The advice comes from a small fixed set of texts.
func Remedy(err error) string {
	if listed, ok := errors.AsType[*suiteListError](err); ok {
		return listed.remedy(Remedy(listed.error)) // tls.cipher_suites may change the advice.
	}
	if key, ok := errors.AsType[*keyTypeError](err); ok {
		return key.remedy()
	}
	if remedy := remedyForCertificates(err); remedy != "" {
		return remedy
	}
	if errors.Is(err, errPSSKey) {
		return remedyPSSKey
	}
	text := tlserror.Of(err)
	if offered, noneInCommon := text.OfferedSuites(); noneInCommon {
		return remedyForSuites(offered)
	}
	for _, e := range remedies {
		if text.Has(e.phrase) {
			return e.remedy
		}
	}
	return ""
}

// remedyForCertificates returns a remedy for causes that only the rejected certificates show, and not the text of the error.
func remedyForCertificates(err error) string {
	bad, ok := errors.AsType[*tls.CertificateVerificationError](err)
	if !ok {
		return ""
	}
	for _, cert := range bad.UnverifiedCertificates {
		switch {
		case errors.As(err, &x509.UnknownAuthorityError{}) && checkPSS(cert) != nil:
			return remedyPSSKey
		case errors.As(err, &x509.UnhandledCriticalExtension{}) && len(cert.UnhandledCriticalExtensions) == 1 &&
			cert.UnhandledCriticalExtensions[0].Equal(subjectAltName):
			return remedyHardwareName
		}
	}
	return ""
}

// remedyForSuites returns the advice for a client that has no cipher suite in common with the listener. offered has the client's suite IDs
// in hexadecimal. Go's TLS 1.3 suites are ignored, because they only appear here if the listener has TLS 1.3 turned off.
func remedyForSuites(offered []string) string {
	offersAnyOf := func(suites []*tls.CipherSuite) bool {
		return slices.ContainsFunc(suites, func(s *tls.CipherSuite) bool {
			return s.SupportedVersions[0] != tls.VersionTLS13 && slices.Contains(offered, strconv.FormatUint(uint64(s.ID), 16))
		})
	}
	offersAnyIn := func(ranges [][2]uint64) bool {
		return slices.ContainsFunc(offered, func(hex string) bool {
			id, _ := strconv.ParseUint(hex, 16, 16) // 0 is in no range
			return slices.ContainsFunc(ranges, func(r [2]uint64) bool { return r[0] <= id && id <= r[1] })
		})
	}
	switch {
	case offersAnyOf(tls.CipherSuites()):
		return "the client needs another type of certificate (RSA or ECDSA), supports only SHA-1 signatures, or supports none of Go's elliptic curves: " +
			"tls.legacy adds cipher suites that need neither signatures nor curves, but they require an RSA certificate; " +
			"add an ECDSA certificate only if no device has pinned the RSA one and all trust the new CA"
	case offersAnyOf(tls.InsecureCipherSuites()):
		return "the client offers only outdated cipher suites: enable tls.legacy, or list one of them in tls.cipher_suites; most of them need an RSA certificate"
	case offersAnyIn(pskSuites):
		return "the client uses a pre-shared key (TLS-PSK), which Go does not support: give it a certificate, or " + remedyPassThrough
	case offersAnyIn(ccmSuites):
		return "the client uses AES-CCM, which Go does not support: enable AES-GCM in it, or " + remedyPassThrough
	}
	return "Go supports none of the client's cipher suites (for example, none with DHE key exchange): keep nginx or HAProxy for this client"
}

// Ranges of cipher suites in IANA's registry.
var (
	ccmSuites = [][2]uint64{{0x1304, 0x1305}, {0xc09c, 0xc0a3}, {0xc0ac, 0xc0af}}
	pskSuites = [][2]uint64{
		{0x2c, 0x2e}, {0x8a, 0x95}, {0xa8, 0xb9}, {0xc033, 0xc03b}, {0xc064, 0xc071}, {0xc08e, 0xc09b}, {0xc0a4, 0xc0ab},
		{0xccab, 0xccae}, {0xd001, 0xd005},
	}
)

// RemedyNoCertificate lists why a client that has a certificate may not send it.
const RemedyNoCertificate = "install a certificate in the client. If it has one, its TLS library did not send it because Go does not support that type: " +
	"issue it again for an RSA key (not RSA-PSS or DSA) or a key on P-256, P-384 or P-521 (with a named curve and uncompressed points), and do not sign it with MD5"

const (
	remedyPassThrough = "pass its TLS through to EMQX on a listener with protocol: tcp and without tls"
	remedyPSSKey      = "Go does not support RSA-PSS keys: create an ordinary key with openssl genrsa -out new-key.pem 2048, " +
		"and issue the certificate again for it"
	remedyHardwareName = "the critical subject alternative name has only a hardware name or another uncommon kind of name: tls.legacy accepts it"
	remedySHA1         = "tls.legacy accepts SHA-1 if the CA is in the configured file"
	remedySignature    = "the client may only support SHA-1: tls.legacy serves such clients with RSA key exchange, which needs an RSA certificate"
	remedyKeyType      = "the client needs another type of certificate (RSA, or ECDSA on another curve), or " + remedySignature
)

// remedies maps phrases in the errors of crypto/tls and crypto/x509 to advice. The first match wins.
var remedies = []struct {
	phrase tlserror.Phrase
	remedy string
}{
	{tlserror.UndecodableMessage,
		"Go cannot parse the client's handshake message. Usually the server name (SNI) is empty or ends with a dot, which Go does not support: configure the name in the client without the dot"},
	{tlserror.InvalidPrintableString, "Go does not support a PrintableString with characters such as _ or @: issue the certificate again with UTF8String"},
	{tlserror.ExplicitCurve,
		"Go does not support explicit curve parameters: convert the key with " + ecConversionCommand("KEY") + ", and issue the certificate again for KEY.new, " +
			remedyLibreSSL},
	{tlserror.CompressedPoint,
		"Go does not support compressed points: convert the key with " + ecConversionCommand("KEY") + ", and issue the certificate again for KEY.new"},
	{tlserror.UnsupportedKey, "Go supports RSA, ECDSA and Ed25519 keys, but not RSA-PSS or Ed448: issue the certificate again for a supported key"},
	{tlserror.UnsupportedSignature, "Go does not support the signature algorithm. For RSA-PSS, sign again with -sigopt rsa_pss_saltlen:-1, or without PSS"},
	{tlserror.MissingExtension, "the client may use only a pre-shared key (TLS-PSK), which Go does not support: give it a certificate, or " + remedyPassThrough},
	{tlserror.UnsupportedCurve, "Go supports P-256, P-384 and P-521: issue the certificate again with one of them"},
	{tlserror.ShortRSAKey, "Go supports only RSA keys of at least 1024 bits: issue the certificate again with a longer key"},
	{tlserror.SignedWithSHA1, remedySHA1},
	{tlserror.SignedWithECDSASHA1, remedySHA1},
	{tlserror.SignedWithMD5, "Go does not support MD5: issue the certificate again"},
	{tlserror.MappedIPv4Address,
		"Go rejects a certificate that has an address such as ::ffff:10.0.0.7: issue the certificate again with the plain IPv4 address, or without it"},
	{tlserror.NegativeSerial, "tls.legacy accepts it"},
	{tlserror.OnlyCommonName, "set tls.server_name to the certificate's common name to accept it"},
	{tlserror.NoSignatureAlgorithms, remedySignature},
	{tlserror.NoCommonSignatureSchemes, remedyKeyType},
	{tlserror.NoClientCertificate, RemedyNoCertificate},
}
