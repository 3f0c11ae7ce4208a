package certs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/tls"
	"crypto/x509"
	"slices"
)

// UnlistedCurve is an elliptic curve that the server's certificate chain uses, and that a client has not listed in its ClientHello. That
// does not prove that the client lacks the curve: GnuTLS and wolfSSL accept a P-384 certificate even if they are told to list only P-256.
type UnlistedCurve struct {
	Name string // For example, "P-384".
	InCA bool   // The key belongs to a CA in the chain, and not to the server's own certificate.
}

// FindUnlistedCurve helps to explain a failed handshake. It returns the first curve in the server's chain that the client has not listed,
// or nil. It returns nil if the client could not use P-256 either, because the curve is then not the cause. version is the TLS version.
func FindUnlistedCurve(hello *tls.ClientHelloInfo, version uint16, chain [][]byte) *UnlistedCurve {
	// Before TLS 1.2, a client lists no signature algorithms.
	verifiesP256 := len(hello.SignatureSchemes) == 0 || slices.Contains(hello.SignatureSchemes, tls.ECDSAWithP256AndSHA256)
	if !verifiesP256 {
		return nil
	}
	for i, der := range chain {
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			return nil
		}
		if key, ok := cert.PublicKey.(*ecdsa.PublicKey); ok && omitsCurve(hello, version, key.Curve) {
			return &UnlistedCurve{Name: key.Params().Name, InCA: i > 0}
		}
	}
	return nil
}

// omitsCurve reports whether a client with P-256 has not listed the given larger curve.
//
// Up to TLS 1.2, the supported groups say which curves a certificate may have (RFC 8422 section 5.1). In TLS 1.3, the signature algorithms
// say so (RFC 8446 section 4.2.3), but the groups are checked too. A library without P-384 may list ECDSAWithP384AndSHA384, because in
// TLS 1.2 that number only means "ECDSA with SHA-384".
func omitsCurve(hello *tls.ClientHelloInfo, version uint16, curve elliptic.Curve) bool {
	var group tls.CurveID
	var scheme tls.SignatureScheme
	switch curve {
	case elliptic.P384():
		group, scheme = tls.CurveP384, tls.ECDSAWithP384AndSHA384
	case elliptic.P521():
		group, scheme = tls.CurveP521, tls.ECDSAWithP521AndSHA512
	default:
		return false
	}
	if version == tls.VersionTLS13 && !slices.Contains(hello.SignatureSchemes, scheme) {
		return true
	}
	return slices.Contains(hello.SupportedCurves, tls.CurveP256) && !slices.Contains(hello.SupportedCurves, group)
}
