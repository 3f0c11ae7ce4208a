package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

func sampleClientCertificate(t testing.TB) *x509.Certificate {
	template := x509.Certificate{
		Subject:  pkix.Name{CommonName: "Gerät  7", Organization: []string{"A, B"}},
		DNSNames: []string{"device.example"}, EmailAddresses: []string{"device@example.com"},
	}
	return testcert.Sign(t, testcert.NewCA(t), template, testcert.NewKey(t).Public())
}

func FuzzNames(f *testing.F) {
	f.Add(sampleClientCertificate(f).RawSubject)
	testfuzz.Fuzz(f, func(t *testing.T, der []byte) {
		if text := formatName(der); strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }) {
			t.Errorf("the name %q is not printable ASCII", text)
		}
		canonical := canonicalName(der)
		if again := canonicalName(canonical); !bytes.Equal(again, canonical) {
			t.Errorf("the canonical name %x became %x", canonical, again)
		}
	})
}

// FuzzClientCertificate checks that a resumed session, whose ticket has only a summary of the certificate, names the same client.
func FuzzClientCertificate(f *testing.F) {
	f.Add(sampleClientCertificate(f).Raw)
	testfuzz.Fuzz(f, func(t *testing.T, der []byte) {
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			return
		}
		summary := must.Value(summarize(cert))(t)
		for _, field := range []Identity{CommonName, Serial, Subject, SHA256, SANURI, SANDNS, SANEmail} {
			want, err := field.Of(cert)
			if err != nil {
				continue
			}
			rebuilt := must.Value(fromSummary(summary, cert.RawIssuer, []byte(want)))(t)
			resumed := must.Value(x509.ParseCertificate(rebuilt))(t)
			if got, err := field.Of(resumed); got != want {
				t.Errorf("%s is %q after a resumption, %v; want %q", field, got, err, want)
			}
		}
	})
}

// FuzzTicketEntry gives a listener what another edge or version with the same ticket keys might have put into a ticket.
func FuzzTicketEntry(f *testing.F) {
	authority := testcert.NewCA(f)
	leaf := testcert.Sign(f, authority, x509.Certificate{}, testcert.NewKey(f).Public())
	s := newCompactTickets(new(tls.Config), &authorities{certs: []*x509.Certificate{authority.Cert}}, new(clientCertPolicy), "")
	entry := must.Value(s.encode([]byte{0x13, 1}, [][]*x509.Certificate{{leaf, authority.Cert}}))(f)
	f.Add(entry[len(compactEntryPrefix):])
	testfuzz.Fuzz(f, func(t *testing.T, entry []byte) {
		suite, certs, ok := s.decode(entry, nil, leaf.NotBefore)
		if ok && (!bytes.HasPrefix(entry, suite) || len(certs) == 0) {
			t.Errorf("the session has the suite %x and the certificates %x", suite, certs)
		}
	})
}
