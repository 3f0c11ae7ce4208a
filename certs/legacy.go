package certs

import (
	"crypto/fips140"
	"crypto/tls"
	"errors"
	"slices"
)

// errFIPS is the reason why a store with exceptions does not open.
var errFIPS = errors.New("FIPS mode does not allow legacy algorithms or expired certificates: remove legacy and client_expiry_grace, or remove fips140 from GODEBUG")

const legacyException = "legacy algorithms and certificates"

func checkFIPS(exceptions bool) error {
	if exceptions && fips140.Enabled() {
		return errFIPS
	}
	return nil
}

// unsignedSuites are the legacy suites with RSA key exchange, in which the server signs nothing.
func unsignedSuites() []uint16 {
	return []uint16{
		tls.TLS_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_RSA_WITH_AES_256_GCM_SHA384,
		tls.TLS_RSA_WITH_AES_128_CBC_SHA256, tls.TLS_RSA_WITH_AES_128_CBC_SHA, tls.TLS_RSA_WITH_AES_256_CBC_SHA,
	}
}

// needsSHA1 reports whether the server could only sign with SHA-1 for the client, which crypto/tls refuses. Before TLS 1.2 the algorithm
// was fixed, and is accepted.
func needsSHA1(hello *tls.ClientHelloInfo) bool {
	signsWithout := func(s tls.SignatureScheme) bool {
		switch s {
		case tls.PKCS1WithSHA256, tls.PKCS1WithSHA384, tls.PKCS1WithSHA512, tls.PSSWithSHA256, tls.PSSWithSHA384, tls.PSSWithSHA512,
			tls.ECDSAWithP256AndSHA256, tls.ECDSAWithP384AndSHA384, tls.ECDSAWithP521AndSHA512, tls.Ed25519:
			return true
		}
		return false
	}
	return slices.Contains(hello.SupportedVersions, tls.VersionTLS12) && !slices.ContainsFunc(hello.SignatureSchemes, signsWithout)
}
