package testcert

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestAChainIsTrustedOnlyWithItsOwnRoot(t *testing.T) {
	root := SignCA(t, nil, x509.Certificate{Subject: pkix.Name{CommonName: "root"}})
	intermediate := SignCA(t, root, x509.Certificate{Subject: pkix.Name{CommonName: "intermediate"}})
	leaf := TLS(t, intermediate, Loopback()).Leaf
	options := x509.VerifyOptions{DNSName: "127.0.0.1", Roots: Pool(root), Intermediates: Pool(intermediate)}
	must.Value(leaf.Verify(options))(t)
	options.Roots = Pool(NewCA(t))
	if _, err := leaf.Verify(options); err == nil {
		t.Error("the chain is trusted with another root")
	}
}
