// Package tlserror recognises errors of crypto/tls and crypto/x509 by their text, because those packages have no exported types for most
// errors. No other package depends on those texts, so only this package needs checking after an update of Go.
package tlserror

import (
	"crypto/x509"
	"strings"
)

// Phrase is the part of an error's text that shows its cause.
type Phrase string

// Alerts that the peer has sent.
const (
	PeerUnknownCertificate     Phrase = peerAlert + "unknown certificate" // It also matches "unknown certificate authority".
	PeerBadCertificate         Phrase = peerAlert + "bad certificate"
	PeerExpiredCertificate     Phrase = peerAlert + "expired certificate"
	PeerUnsupportedCertificate Phrase = peerAlert + "unsupported certificate"
	PeerIllegalParameter       Phrase = peerAlert + "illegal parameter"

	peerAlert = "remote error: tls: "
)

// Failures of a handshake.
const (
	// BadRecordMAC is what a server sees if OpenSSL rejects its certificate in TLS 1.3.
	BadRecordMAC Phrase = "bad record MAC"

	NotTLS                   Phrase = "first record does not look like a TLS handshake"
	UndecodableMessage       Phrase = "tls: error decoding message"
	MissingExtension         Phrase = "local error: tls: missing extension"
	UnsupportedVersions      Phrase = "unsupported versions"
	ClientProtocolsUnknown   Phrase = "unsupported application protocols"
	NoApplicationProtocol    Phrase = "tls: no application protocol"
	NoClientCertificate      Phrase = "client didn't provide a certificate"
	MLDSANeedsTLS13          Phrase = "ML-DSA certificates require TLS 1.3"
	NoSignatureAlgorithms    Phrase = "missing signature_algorithms from TLS 1.2 peer"
	NoCommonSignatureSchemes Phrase = "peer doesn't support any of the certificate's signature algorithms"
)

// Certificates and keys that Go does not accept.
const (
	InvalidPrintableString Phrase = "invalid PrintableString"
	ExplicitCurve          Phrase = "invalid ECDSA parameters"
	CompressedPoint        Phrase = "invalid uncompressed public key"
	UnsupportedCurve       Phrase = "unsupported elliptic curve"
	UnsupportedKey         Phrase = "unsupported public key of type <nil>"
	UnsupportedSignature   Phrase = "algorithm unimplemented"
	ShortRSAKey            Phrase = "-bit keys are insecure"
	SignedWithSHA1         Phrase = "insecure algorithm SHA1"
	SignedWithECDSASHA1    Phrase = "insecure algorithm ECDSA-SHA1"
	SignedWithMD5          Phrase = "insecure algorithm MD5"
	MappedIPv4Address      Phrase = "IPv4-mapped IPv6 address" // In an alternative name, or in a CA's name constraints.
	NegativeSerial         Phrase = "negative serial number"
	OnlyCommonName         Phrase = "relies on legacy Common Name"
	UnparsableKey          Phrase = "failed to parse private key"
	KeyMismatch            Phrase = "does not match" // The private key does not belong to the certificate.
)

// Text is the message of an error that comes from crypto/tls or crypto/x509, or that wraps such an error.
type Text string

// Of returns the text of an error. It is empty for nil.
func Of(err error) Text {
	if err == nil {
		return ""
	}
	return Text(err.Error())
}

// Has reports whether the error has the cause that the phrase stands for.
func (t Text) Has(p Phrase) bool { return strings.Contains(string(t), string(p)) }

// PeerAlert returns the name of the alert with which the peer has ended the handshake, if it has sent one.
func (t Text) PeerAlert() (name string, sent bool) {
	_, name, sent = strings.Cut(string(t), peerAlert)
	return name, sent
}

// IsCertificateAlert reports whether the peer has sent one of the alerts that concern a certificate.
func (t Text) IsCertificateAlert() bool { return t.Has(peerAlert) && t.Has("certificate") }

// OfferedSuites returns the client's cipher suites in hexadecimal, if the handshake has failed because the server has none of them.
func (t Text) OfferedSuites() (suites []string, noneInCommon bool) {
	_, list, found := strings.Cut(string(t), "no cipher suite supported by both client and server; client offered: [")
	if !found {
		return nil, false
	}
	list, _, _ = strings.Cut(list, "]")
	return strings.Fields(list), true
}

// WithVersionNames returns a text that has [UnsupportedVersions], with the names of the versions instead of their hexadecimal numbers.
func (t Text) WithVersionNames() string {
	return strings.NewReplacer("300", "SSL 3.0", "301", "TLS 1.0", "302", "TLS 1.1", "303", "TLS 1.2", "304", "TLS 1.3").Replace(string(t))
}

// IsNotYetValid reports whether an error with the reason [x509.Expired] is about a certificate that is not valid yet. crypto/x509 uses that
// reason for both cases.
func IsNotYetValid(err x509.CertificateInvalidError) bool {
	return strings.Contains(err.Detail, "before")
}
