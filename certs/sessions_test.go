package certs

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"math/big"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

// largeChain is a device's certificate below two CAs, all with RSA-4096.
type largeChain struct {
	root, below *ca.CA
	device      KeyPair
}

// largeKey is used for all certificates of all tests, because generating it takes a second.
var largeKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 4096) })

func newLargeChain(t testing.TB) largeChain {
	t.Helper()
	key := must.Value(largeKey())(t)
	sign := func(serial int64, name string, by *x509.Certificate, isCA bool) *x509.Certificate {
		template := &x509.Certificate{
			SerialNumber: big.NewInt(serial),
			Subject:      pkix.Name{Country: []string{"DE"}, Organization: []string{"Example Devices GmbH"}, CommonName: name},
			NotBefore:    time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
			BasicConstraintsValid: isCA, IsCA: isCA,
		}
		if isCA {
			template.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign
		} else {
			template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
		}
		if by == nil {
			by = template
		}
		return testcert.Sign(t, &ca.CA{Cert: by, Key: key}, *template, key.Public())
	}
	root := sign(1, "Root CA", nil, true)
	below := sign(2, "Issuing CA", root, true)
	leaf := sign(3, "device-7", below, false)
	c := largeChain{root: &ca.CA{Cert: root, Key: key}, below: &ca.CA{Cert: below, Key: key}}
	c.device.CertPEM = slices.Concat(testcert.Encode(leaf), c.below.PEM())
	c.device.KeyPEM = testcert.EncodeKey(t, key)
	return c
}

// ticketOf returns the ticket that a client has.
func ticketOf(t testing.TB, config *tls.Config) []byte {
	t.Helper()
	state, ok := config.ClientSessionCache.Get("edge.example")
	if !ok {
		t.Fatal("the client has no ticket")
	}
	ticket, _, err := state.ResumptionState()
	if err != nil {
		t.Fatal(err)
	}
	return ticket
}

// withWholeTickets returns the configuration of a store that puts whole certificates into tickets, as crypto/tls does.
func withWholeTickets(s *Store) *tls.Config {
	config := s.current.Load().config.Clone()
	config.WrapSession, config.UnwrapSession = nil, nil
	return config
}

func TestATicketIsSmallAndTheDeviceKeepsItsIdentity(t *testing.T) {
	large, server, files := newLargeChain(t), testcert.NewCA(t), newFolder(t)
	base := Options{
		Certificates:  []KeyPair{issue(t, server, ca.Leaf{DNSNames: []string{"edge.example"}})},
		ClientAuth:    Require,
		ClientCAFile:  files.put("ca.pem", large.root.PEM()),
		ClientCRLFile: files.put("crl.pem", crlOf(t, large.root)),
	}
	request, legacy, grace := base, base, base
	request.ClientAuth, legacy.Legacy, grace.ExpiryGrace = Request, true, time.Hour
	for name, o := range map[string]Options{"require": base, "request": request, "legacy": legacy, "grace": grace} {
		t.Run(name, func(t *testing.T) {
			eachVersion(t, func(t *testing.T, version uint16) {
				tickets := NewTickets(0)
				store := open(t, o, tickets)
				config := resuming(t, server, large.device, version)
				check := func(what string, on *tls.Config, resumed bool) {
					t.Helper()
					c := connect(t, on, config).ok(t)
					certs := c.server.ConnectionState().PeerCertificates
					if c.resumed() != resumed || len(certs) == 0 || certs[0].Subject.CommonName != "device-7" {
						t.Errorf("%s: resumed: %v, %d certificates", what, c.resumed(), len(certs))
					}
				}
				check("first", store.ServerConfig(), false)
				for range 3 {
					if n := len(ticketOf(t, config)); n > 450 { // so that even TLS 1.3 can send it to a client that asks for records of 512 bytes
						t.Errorf("the ticket has %d bytes", n)
					}
					check("again, on another edge", open(t, o, tickets).ServerConfig(), true)
				}
				check("without compact tickets", withWholeTickets(store), false)
				if n := len(ticketOf(t, config)); n < 2000 {
					t.Errorf("the whole ticket has only %d bytes", n)
				}
				check("with the whole ticket", store.ServerConfig(), true)
				check("and then with a small one", store.ServerConfig(), true)

				revoking := o
				revoking.ClientCRLFile = files.put("revoking.pem", must.Value(large.root.CRL(large.below.Cert.SerialNumber))(t))
				if c := connect(t, open(t, revoking, tickets).ServerConfig(), config); !errors.Is(c.serverErr, ErrRevoked) {
					t.Errorf("a session below a revoked CA: %v", c.serverErr)
				}
			})
		})
	}
}

func TestASessionEndsWithTheFirstCertificateOfItsChain(t *testing.T) {
	large := newLargeChain(t)
	config := &tls.Config{ClientCAs: x509.NewCertPool()}
	cas := &authorities{certs: []*x509.Certificate{large.root.Cert}}
	leaf := pairOf(t, large.device).Leaf
	for _, grace := range []time.Duration{0, 24 * time.Hour} {
		policy := &clientCertPolicy{verifier: &verifier{grace: grace}}
		s := newCompactTickets(config, cas, policy, "")
		entry := must.Value(s.encode([]byte{0x13, 1}, [][]*x509.Certificate{{leaf, large.below.Cert, large.root.Cert}}))(t)
		for after, want := range map[time.Duration]bool{-time.Minute: true, grace - time.Minute: true, grace + time.Minute: false} {
			if _, _, ok := s.decode(entry[len(compactEntryPrefix):], nil, leaf.NotAfter.Add(after)); ok != want {
				t.Errorf("grace %v, %v after the expiry: valid: %v", grace, after, ok)
			}
		}
		policy.legacy = true
		legacy := must.Value(s.encode([]byte{0x13, 1}, [][]*x509.Certificate{{leaf, large.below.Cert, large.root.Cert}}))(t)
		policy.legacy = false
		if _, _, ok := s.decode(legacy[len(compactEntryPrefix):], nil, leaf.NotBefore); ok {
			t.Error("a session with exceptions is valid where there are none")
		}
		for n := range len(entry) - len(compactEntryPrefix) {
			s.decode(entry[len(compactEntryPrefix):][:n], nil, leaf.NotBefore) // must not panic
		}
	}
}
