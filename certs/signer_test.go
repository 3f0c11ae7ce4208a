package certs

import (
	"crypto"
	"crypto/rsa"
	"crypto/tls"
	"runtime"
	"strings"
	"testing"
	"weak"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/certs/rsasign"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// `make test-libcrypto` runs these tests with libcrypto, and `make test` without.

func TestServerAndClientKeysUseTheSignerOfTheBuild(t *testing.T) {
	pair := newFolder(t).putPair("edge", issue(t, testcert.NewCA(t), ca.Leaf{DNSNames: []string{"edge.example"}, RSA: true}))
	for side, cert := range map[string]*tls.Certificate{
		"server": onlyCertificate(t, open(t, Options{Certificates: []KeyPair{pair}}, nil)),
		"client": openClient(t, ClientOptions{CertFile: pair.CertFile, KeyFile: pair.KeyFile}).current.Load().cert,
	} {
		_, byGo := cert.PrivateKey.(*rsa.PrivateKey)
		if signer := rsasign.InUse().Signer; byGo != strings.HasPrefix(signer, "Go") {
			t.Errorf("the signer is %s, but the %s has a key of type %T", signer, side, cert.PrivateKey)
		}
	}
}

// libcrypto's copy of a key is freed when the key becomes unreachable.
func TestAReloadReleasesThePreviousKey(t *testing.T) {
	root := testcert.NewCA(t)
	pair := newFolder(t).putPair("edge", issue(t, root, ca.Leaf{DNSNames: []string{"edge.example"}, RSA: true}))
	s := open(t, Options{Certificates: []KeyPair{pair}}, nil)
	previous := weak.Make(onlyCertificate(t, s).PrivateKey.(crypto.Signer).Public().(*rsa.PublicKey)) // part of the private key
	if err := s.reload(); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "the previous key is collected", func() bool {
		runtime.GC()
		return previous.Value() == nil
	})
	connect(t, s.ServerConfig(), client(t, root, KeyPair{})).ok(t)
}

func onlyCertificate(t *testing.T, s *Store) *tls.Certificate {
	t.Helper()
	return must.Value(s.current.Load().config.GetCertificate(&tls.ClientHelloInfo{}))(t)
}
