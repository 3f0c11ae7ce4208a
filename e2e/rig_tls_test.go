package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

// authority is a CA with a folder for its certificates.
type authority struct {
	t   testing.TB
	ca  *ca.CA
	dir string
}

func newAuthority(t testing.TB) *authority {
	t.Helper()
	root := testcert.NewCA(t)
	a := &authority{t: t, ca: root, dir: t.TempDir()}
	mustWrite(t, a.file(), root.PEM())
	return a
}

// file returns the path of the CA certificate.
func (a *authority) file() string { return filepath.Join(a.dir, "ca.pem") }

// keyPair has the paths of a certificate and its key.
type keyPair struct{ cert, key string }

// yaml formats the pair as an item of tls.certificates.
func (p keyPair) yaml() string { return fmt.Sprintf("{cert_file: %q, key_file: %q}", p.cert, p.key) }

// leaf returns the certificate that the file has now.
func (p keyPair) leaf(t testing.TB) *x509.Certificate {
	t.Helper()
	text, err := os.ReadFile(p.cert)
	must.Succeed(t, err)
	block, _ := pem.Decode(text)
	leaf, err := x509.ParseCertificate(block.Bytes)
	must.Succeed(t, err)
	return leaf
}

// issue writes a certificate to files with this name. Server certificates are also valid for loopback addresses.
func (a *authority) issue(name string, leaf ca.Leaf) keyPair {
	a.t.Helper()
	pair := keyPair{filepath.Join(a.dir, name+".pem"), filepath.Join(a.dir, name+"-key.pem")}
	a.reissue(pair, leaf)
	return pair
}

// reissue replaces the files of a pair.
func (a *authority) reissue(pair keyPair, leaf ca.Leaf) {
	a.t.Helper()
	if !leaf.Client {
		leaf.IPs = append(leaf.IPs, net.IPv4(127, 0, 0, 1), net.IPv6loopback)
	}
	cert, key := testcert.PEM(a.t, a.ca, leaf)
	mustWrite(a.t, pair.cert, cert)
	must.Succeed(a.t, os.WriteFile(pair.key, key, 0o600))
}

// server issues a certificate for edge.example, the server name of trusting.
func (a *authority) server() keyPair {
	a.t.Helper()
	return a.issue("server", issued("edge.example"))
}

// crl writes a list of revoked certificates.
func (a *authority) crl(file string, serials ...*big.Int) {
	a.t.Helper()
	list, err := a.ca.CRL(serials...)
	must.Succeed(a.t, err)
	mustWrite(a.t, file, list)
}

// trusting returns a client configuration for edge.example that trusts the CA. The client always sends the given certificate, even if
// the server names other CAs.
func (a *authority) trusting(shown ...keyPair) *tls.Config {
	a.t.Helper()
	roots := x509.NewCertPool()
	roots.AddCert(a.ca.Cert)
	c := &tls.Config{RootCAs: roots, ServerName: "edge.example"}
	for _, pair := range shown {
		cert, err := tls.LoadX509KeyPair(pair.cert, pair.key)
		must.Succeed(a.t, err)
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &cert, nil }
	}
	return c
}

// issued describes a certificate for a server with this name.
func issued(name string) ca.Leaf { return ca.Leaf{CommonName: name, DNSNames: []string{name}} }
