package certs

import (
	"crypto/fips140"
	"crypto/tls"
	"errors"
	"slices"
)

// errFIPS means that a [Store] or [ClientStore] cannot be opened, because FIPS mode forbids [Options].Legacy and [Options].ExpiryGrace.
var errFIPS = errors.New("FIPS mode does not allow legacy algorithms or expired certificates: remove legacy and client_expiry_grace, or remove fips140 from GODEBUG")

// legacyException describes [Options].Legacy in [Status].Exceptions.
const legacyException = "legacy algorithms and certificates"

func checkFIPS(hasInsecureOptions bool) error {
	if hasInsecureOptions && fips140.Enabled() {
		return errFIPS
	}
	return nil
}

// rsaKeyExchangeSuites returns the cipher suites for a client that [needsSHA1]. With RSA key exchange, the server need not sign anything.
func rsaKeyExchangeSuites() []uint16 {
	return []uint16{
		tls.TLS_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_RSA_WITH_AES_256_GCM_SHA384,
		tls.TLS_RSA_WITH_AES_128_CBC_SHA256, tls.TLS_RSA_WITH_AES_128_CBC_SHA, tls.TLS_RSA_WITH_AES_256_CBC_SHA,
	}
}

// needsSHA1 reports whether a TLS 1.2 client accepts no signature that crypto/tls can make, typically only SHA-1. It is false for older
// clients: before TLS 1.2 the algorithm is not negotiated, and crypto/tls signs for them.
func needsSHA1(hello *tls.ClientHelloInfo) bool {
	avoidsSHA1 := func(s tls.SignatureScheme) bool {
		switch s {
		case tls.PKCS1WithSHA256, tls.PKCS1WithSHA384, tls.PKCS1WithSHA512, tls.PSSWithSHA256, tls.PSSWithSHA384, tls.PSSWithSHA512,
			tls.ECDSAWithP256AndSHA256, tls.ECDSAWithP384AndSHA384, tls.ECDSAWithP521AndSHA512, tls.Ed25519:
			return true
		}
		return false
	}
	return slices.Contains(hello.SupportedVersions, tls.VersionTLS12) && !slices.ContainsFunc(hello.SignatureSchemes, avoidsSHA1)
}
