// Package testcert makes certificates for tests. It builds on package ca, and ends the test if anything fails.
package testcert

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"net"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
)

// NewCA returns a root CA with a unique name.
func NewCA(t testing.TB) *ca.CA {
	t.Helper()
	return must.Value(ca.New())(t)
}

// PEM returns a new certificate and its key.
func PEM(t testing.TB, issuer *ca.CA, leaf ca.Leaf) (cert, key []byte) {
	t.Helper()
	cert, key, err := issuer.Issue(leaf)
	must.Succeed(t, err)
	return cert, key
}

// TLS returns a new certificate for a [tls.Config].
func TLS(t testing.TB, issuer *ca.CA, leaf ca.Leaf) tls.Certificate {
	t.Helper()
	return must.Value(tls.X509KeyPair(PEM(t, issuer, leaf)))(t)
}

// Loopback describes a server certificate for 127.0.0.1.
func Loopback() ca.Leaf { return ca.Leaf{IPs: []net.IP{net.IPv4(127, 0, 0, 1)}} }

// Untrusted returns a certificate for a server whose clients do not verify it.
func Untrusted(t testing.TB) tls.Certificate {
	t.Helper()
	return TLS(t, NewCA(t), Loopback())
}

// Pool returns a pool that trusts a CA.
func Pool(root *ca.CA) *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(root.Cert)
	return pool
}

// NewKey returns an ECDSA key.
func NewKey(t testing.TB) crypto.Signer {
	t.Helper()
	return must.Value(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))(t)
}

// Sign makes a certificate that [ca.Leaf] cannot describe. A template without a serial number gets a random one, and a template without
// an expiry is valid from an hour ago for a day.
func Sign(t testing.TB, issuer *ca.CA, template x509.Certificate, public crypto.PublicKey) *x509.Certificate {
	t.Helper()
	if template.NotAfter.IsZero() {
		template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(24*time.Hour)
	}
	der := must.Value(x509.CreateCertificate(rand.Reader, &template, issuer.Cert, public, issuer.Key))(t)
	return must.Value(x509.ParseCertificate(der))(t)
}

// SignCA makes a CA with a new key from a template, as [Sign] does. If parent is nil, the CA is a root.
func SignCA(t testing.TB, parent *ca.CA, template x509.Certificate) *ca.CA {
	t.Helper()
	key := NewKey(t)
	template.IsCA, template.BasicConstraintsValid = true, true
	template.KeyUsage |= x509.KeyUsageCertSign | x509.KeyUsageCRLSign
	parent = cmp.Or(parent, &ca.CA{Cert: &template, Key: key})
	return &ca.CA{Cert: Sign(t, parent, template, key.Public()), Key: key}
}

// SignCRL returns a revocation list in DER. A template without dates is valid from now for a day.
func SignCRL(t testing.TB, issuer *ca.CA, template x509.RevocationList) []byte {
	t.Helper()
	template.Number = cmp.Or(template.Number, big.NewInt(1))
	if template.ThisUpdate.IsZero() {
		template.ThisUpdate, template.NextUpdate = time.Now(), time.Now().Add(24*time.Hour)
	}
	return must.Value(x509.CreateRevocationList(rand.Reader, &template, issuer.Cert, issuer.Key))(t)
}

// Encode returns a certificate in PEM.
func Encode(cert *x509.Certificate) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw})
}

// EncodeKey returns a private key in PEM.
func EncodeKey(t testing.TB, key crypto.Signer) []byte {
	t.Helper()
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must.Value(x509.MarshalPKCS8PrivateKey(key))(t)})
}
