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

// legacySuites returns the cipher suites that OpenSSL supports by default and crypto/tls does not: those with CBC and SHA-256, and those
// with RSA key exchange. The others are included, and preferred by crypto/tls.
func legacySuites() []uint16 {
	var ids []uint16
	for _, suite := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
		if slices.Contains(suite.SupportedVersions, tls.VersionTLS12) && !slices.Contains(brokenSuites, suite.ID) {
			ids = append(ids, suite.ID)
		}
	}
	return ids
}

// brokenSuites use RC4 and 3DES, which OpenSSL leaves out, too.
var brokenSuites = []uint16{
	tls.TLS_RSA_WITH_RC4_128_SHA, tls.TLS_ECDHE_ECDSA_WITH_RC4_128_SHA, tls.TLS_ECDHE_RSA_WITH_RC4_128_SHA,
	tls.TLS_RSA_WITH_3DES_EDE_CBC_SHA, tls.TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA,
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
