package certs

import (
	"crypto/tls"
	"slices"
)

// Keywords that stand for groups of cipher suites.
const (
	DefaultSuites = "default" // The secure suites, which crypto/tls enables by default.
	LegacySuites  = "legacy"  // The suites that only OpenSSL enables by default: CBC with SHA-256, and RSA key exchange.
)

// CipherSuites returns the IDs of the named suites for TLS 1.2 and older. A name is an IANA name or a keyword; others are ignored.
func CipherSuites(names ...string) []uint16 {
	var ids []uint16
	for _, suite := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
		group := DefaultSuites
		if slices.Contains(brokenSuites, suite.ID) {
			group = suite.Name // Only its own name selects it.
		} else if suite.Insecure {
			group = LegacySuites
		}
		if slices.Contains(suite.SupportedVersions, tls.VersionTLS12) && (slices.Contains(names, suite.Name) || slices.Contains(names, group)) {
			ids = append(ids, suite.ID)
		}
	}
	return ids
}

// brokenSuites use RC4 or 3DES. OpenSSL disables them too, so no keyword includes them.
var brokenSuites = []uint16{
	tls.TLS_RSA_WITH_RC4_128_SHA, tls.TLS_ECDHE_ECDSA_WITH_RC4_128_SHA, tls.TLS_ECDHE_RSA_WITH_RC4_128_SHA,
	tls.TLS_RSA_WITH_3DES_EDE_CBC_SHA, tls.TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA,
}

// Curves returns the groups for key exchange with these IANA names. It ignores other names.
func Curves(names ...string) []tls.CurveID {
	known := map[string]tls.CurveID{
		"x25519": tls.X25519, "secp256r1": tls.CurveP256, "secp384r1": tls.CurveP384, "secp521r1": tls.CurveP521,
		"X25519MLKEM768": tls.X25519MLKEM768, "SecP256r1MLKEM768": tls.SecP256r1MLKEM768, "SecP384r1MLKEM1024": tls.SecP384r1MLKEM1024,
	}
	var ids []tls.CurveID
	for _, name := range names {
		if id, ok := known[name]; ok {
			ids = append(ids, id)
		}
	}
	return ids
}
