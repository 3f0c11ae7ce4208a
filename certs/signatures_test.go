package certs

import (
	"crypto/x509"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

func TestACertificateThatWasChangedAfterItsCASignedItIsFound(t *testing.T) {
	root := testcert.NewCA(t)
	below := subordinate(t, root)
	leaf := pairOf(t, issue(t, below, ca.Leaf{DNSNames: []string{"edge.example"}})).Leaf
	chain := []*x509.Certificate{leaf, below.Cert, root.Cert}
	if i := indexOfDamaged(chain); i >= 0 {
		t.Fatalf("number %d of a good chain", i)
	}
	for i, cert := range chain {
		der := slices.Clone(cert.Raw)
		der[len(der)-1] ^= 1 // the end of the signature
		changed := slices.Clone(chain)
		changed[i] = must.Value(x509.ParseCertificate(der))(t)
		if got := indexOfDamaged(changed); got != i {
			t.Errorf("got number %d, want %d", got, i)
		}
	}
}

func TestACAWithANewKeyAndItsOldNameIsNoDamage(t *testing.T) {
	before, after := testcert.NewCA(t), testcert.NewCA(t)
	below := subordinate(t, before)
	after.Cert.RawSubject, after.Cert.RawIssuer = before.Cert.RawSubject, before.Cert.RawSubject
	if i := indexOfDamaged([]*x509.Certificate{below.Cert, after.Cert}); i >= 0 {
		t.Errorf("number %d", i)
	}
}
