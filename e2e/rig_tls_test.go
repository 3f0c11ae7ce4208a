package e2e

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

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

const oneCertificate = `
listeners:
  mqtts: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [%s]}}
upstreams:
  emqx: {endpoints: %s}
`

// mutualTLS is a listener that requests client certificates.
const mutualTLS = `
listeners:
  mqtts:
    bind: 127.0.0.1:0
    upstream: emqx
    tls:
      certificates: [%s]
      client_auth: %s
      client_ca_file: %q
      client_crl_file: %q
upstreams:
  emqx: {send_proxy: v2, endpoints: %s}
`

const goRecords = "record_layer: go"

// startWithRSAAndECDSA starts an edge with an RSA and an ECDSA certificate for edge.example.
func startWithRSAAndECDSA(t *testing.T) *edge {
	t.Helper()
	pki := newAuthority(t)
	names := []string{"edge.example"}
	old, new := pki.issue("rsa", ca.Leaf{DNSNames: names, RSA: true}), pki.issue("ecdsa", ca.Leaf{DNSNames: names})
	return start(t, fmt.Sprintf(`
listeners:
  tls: {bind: 127.0.0.1:0, protocol: tcp, upstream: any, tls: {certificates: [%s, %s]}}
upstreams:
  any: {endpoints: %s}
`, old.yaml(), new.yaml(), endpoints(startFake(t, swallow).address())))
}

// startTLSEndpoint shows a certificate with this name, and sends it over the connection.
func startTLSEndpoint(t testing.TB, pki *authority, name string) string {
	t.Helper()
	pair := pki.issue(name, issued(name))
	cert, err := tls.LoadX509KeyPair(pair.cert, pair.key)
	must.Succeed(t, err)
	return startFake(t, func(c net.Conn) {
		c.SetDeadline(time.Now().Add(patience()))
		secure := tls.Server(c, &tls.Config{Certificates: []tls.Certificate{cert}})
		if secure.Handshake() == nil {
			swallow(secure)
		}
	}).address()
}

// shownCertificate returns the certificate that a client gets, without verifying it.
func shownCertificate(t testing.TB, addr string, config *tls.Config) *x509.Certificate {
	t.Helper()
	config.InsecureSkipVerify = true
	conn := dialTLS(t, addr, config)
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0]
}

// rememberingClients returns a client configuration with a session cache for each TLS version.
func rememberingClients(pki *authority, shown ...keyPair) map[uint16]*tls.Config {
	clients := map[uint16]*tls.Config{}
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		config := pki.trusting(shown...)
		config.MaxVersion = version
		config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
		clients[version] = config
	}
	return clients
}

// resumes connects a client, waits for a ticket, and reports whether the session was resumed.
func resumes(t testing.TB, e *edge, listener string, config *tls.Config) bool {
	t.Helper()
	conn := dialTLS(t, e.addr(listener), config)
	defer conn.Close()
	if _, err := introduce(conn, "c", 0); err != nil { // also reads the ticket
		t.Fatal(err)
	}
	return conn.ConnectionState().DidResume
}

// ticketSecret returns a line of a ticket keys file.
func ticketSecret(fill byte) string {
	return base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{fill}, 32)) + "\n"
}

var recordHeader = regexp.MustCompile(`(?m)^<<< .*RecordHeader.*\n +(\w\w) \w\w \w\w (\w\w) (\w\w)`)
