package certs

import (
	"crypto/fips140"
	"crypto/x509"
	"slices"
)

// Limits in bytes for the names of the client CAs, which crypto/tls sends to every client.
const (
	maxCANamesSize      = 16000 // Fits into one TLS record. Small TLS libraries fail with more.
	maxCANamesSizeInTLS = 65000 // Fits into the extensions of a CertificateRequest (RFC 8446, section 4.3.2).
)

// authorities are the CAs of one file.
type authorities struct {
	file  string
	pool  *x509.CertPool
	certs []*x509.Certificate
}

func (f file) authorities() (*authorities, error) {
	certs, err := f.certificates()
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	for _, cert := range certs {
		pool.AddCert(cert)
	}
	return &authorities{file: f.name, pool: pool, certs: certs}, nil
}

// namesSize returns the bytes that the names of the CAs take in a handshake.
func (a *authorities) namesSize() int {
	size := 0
	for _, ca := range a.certs {
		size += 2 + len(ca.RawSubject)
	}
	return size
}

// needVerifier reports whether these client CAs need mqedge's own [verifier] instead of crypto/tls. They do in two cases:
//   - The CAs' names are too long for small clients. If crypto/tls verifies, it always sends them all.
//   - A CA has an RSA-PSS key. crypto/tls would misreport it as an unknown CA.
//
// In FIPS mode the result is false, because only crypto/tls enforces the FIPS restrictions on chains.
func (a *authorities) needVerifier() bool {
	hasPSSKey := func(ca *x509.Certificate) bool { return checkPSS(ca) != nil }
	return !fips140.Enabled() && (a.namesSize() > maxCANamesSize || slices.ContainsFunc(a.certs, hasPSSKey))
}
