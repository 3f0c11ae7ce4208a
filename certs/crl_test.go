package certs

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

// subordinate is a CA below another.
func subordinate(t testing.TB, of *ca.CA) *ca.CA {
	t.Helper()
	return subordinateNamed(t, of, "subordinate")
}

func subordinateNamed(t testing.TB, of *ca.CA, name string) *ca.CA {
	t.Helper()
	return testcert.SignCA(t, of, x509.Certificate{
		SerialNumber: big.NewInt(4711), Subject: pkix.Name{CommonName: name}, NotBefore: of.Cert.NotBefore, NotAfter: of.Cert.NotAfter,
	})
}

func TestARevokedCertificateIsRefusedWithAnAlert(t *testing.T) {
	authority, second := testcert.NewCA(t), testcert.NewCA(t)
	files := newFolder(t)
	pair := issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}})
	revoked := issue(t, authority, ca.Leaf{CommonName: "lost device", Client: true})
	revokedToo := issue(t, second, ca.Leaf{CommonName: "lost as well", Client: true})
	good := issue(t, authority, ca.Leaf{CommonName: "device", Client: true})
	first, other := crlOf(t, authority, revoked), crlOf(t, second, revokedToo)
	der := func(p []byte) []byte { b, _ := pem.Decode(p); return b.Bytes }

	for form, crl := range map[string][]byte{"PEM": slices.Concat(first, other), "DER": slices.Concat(der(first), der(other))} {
		t.Run(form, func(t *testing.T) {
			store := open(t, Options{
				Certificates:  []KeyPair{pair},
				ClientAuth:    Request,
				ClientCAFile:  files.put("ca.pem", slices.Concat(authority.PEM(), second.PEM())),
				ClientCRLFile: files.put("crl", crl),
			}, nil)
			eachVersion(t, func(t *testing.T, version uint16) {
				for _, device := range []KeyPair{revoked, revokedToo} {
					config := client(t, authority, device)
					config.MaxVersion = version
					c := connect(t, store.ServerConfig(), config)
					if !errors.Is(c.serverErr, ErrRevoked) || !strings.Contains(c.serverErr.Error(), "CN=lost") {
						t.Errorf("server: %v, want %v and who it is", c.serverErr, ErrRevoked)
					}
					if c.clientErr == nil || !strings.Contains(c.clientErr.Error(), "bad certificate") {
						t.Errorf("client: %v, want the alert bad_certificate", c.clientErr)
					}
				}
				config := client(t, authority, good)
				config.MaxVersion = version
				connect(t, store.ServerConfig(), config).ok(t)
				config.Certificates = nil
				connect(t, store.ServerConfig(), config).ok(t)
			})
			if lists := store.Status().CRLs; len(lists) != 2 || lists[0].Entries != 1 || lists[0].Expired {
				t.Errorf("status: %+v", lists)
			}
		})
	}
}

func TestARevokedIntermediateRevokesWhatItIssued(t *testing.T) {
	root := testcert.NewCA(t)
	below := subordinate(t, root)
	files := newFolder(t)
	device := issue(t, below, ca.Leaf{CommonName: "device", Client: true})
	device.CertPEM = append(device.CertPEM, below.PEM()...)
	crl := must.Value(root.CRL(below.Cert.SerialNumber))(t)

	for name, cas := range map[string][]byte{
		"sent by the client":       root.PEM(),
		"itself trusted as a root": slices.Concat(root.PEM(), below.PEM()),
	} {
		t.Run(name, func(t *testing.T) {
			o := Options{
				Certificates:  []KeyPair{issue(t, root, ca.Leaf{DNSNames: []string{"edge.example"}})},
				ClientAuth:    Require,
				ClientCAFile:  files.put("ca.pem", cas),
				ClientCRLFile: files.put("none.crl", crlOf(t, root)),
			}
			connect(t, open(t, o, nil).ServerConfig(), client(t, root, device)).ok(t)
			o.ClientCRLFile = files.put("crl.pem", crl)
			if c := connect(t, open(t, o, nil).ServerConfig(), client(t, root, device)); !errors.Is(c.serverErr, ErrRevoked) {
				t.Errorf("server: %v, want %v", c.serverErr, ErrRevoked)
			}
		})
	}
}

// tenant is a CA whose name and serial numbers are those of every other tenant.
type tenant struct {
	root, issuer *ca.CA
	device       KeyPair
}

func newTenant(t *testing.T) tenant {
	t.Helper()
	template := func(serial int64, name string) x509.Certificate {
		return x509.Certificate{
			SerialNumber: big.NewInt(serial), Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		}
	}
	root, key := testcert.SignCA(t, nil, template(1, "Root")), testcert.NewKey(t)
	issuer := testcert.SignCA(t, root, template(2, "Devices"))
	leaf := testcert.Sign(t, issuer, template(3, "device"), key.Public())
	return tenant{root, issuer, KeyPair{CertPEM: slices.Concat(testcert.Encode(leaf), issuer.PEM()), KeyPEM: testcert.EncodeKey(t, key)}}
}

func TestACRLAppliesOnlyBelowTheKeyThatSignedIt(t *testing.T) {
	a, b, server, files := newTenant(t), newTenant(t), testcert.NewCA(t), newFolder(t)
	crls := map[string][]byte{"the device": must.Value(a.issuer.CRL(big.NewInt(3)))(t), "its CA": must.Value(a.root.CRL(big.NewInt(2)))(t)}
	for revoked, crl := range crls {
		for name, ofB := range map[string][]byte{"root": b.root.PEM(), "issuer": b.issuer.PEM(), "both": slices.Concat(b.root.PEM(), b.issuer.PEM())} {
			t.Run(revoked+"/"+name, func(t *testing.T) {
				o := Options{
					Certificates: []KeyPair{issue(t, server, ca.Leaf{DNSNames: []string{"edge.example"}})}, ClientAuth: Require,
					ClientCAFile: files.put("cas.pem", slices.Concat(ofB, a.root.PEM(), a.issuer.PEM())), ClientCRLFile: files.put("crl.pem", crl),
				}
				store, config := open(t, o, nil), resuming(t, server, b.device, tls.VersionTLS13)
				if c := connect(t, store.ServerConfig(), client(t, server, a.device)); !errors.Is(c.serverErr, ErrRevoked) {
					t.Errorf("the revoked device: %v", c.serverErr)
				}
				for range 2 { // The second handshake offers a ticket.
					state := connect(t, store.ServerConfig(), config).ok(t).server.ConnectionState()
					if store.Revoked(must.Value(store.Chains(state))(t).Save().Restore()) {
						t.Errorf("the other tenant's open connection is revoked; resumed: %t", state.DidResume)
					}
				}
			})
		}
	}
}

func TestTheCRLOfANamesakeDoesNotStandInForAMissingOne(t *testing.T) {
	a, b, files := newTenant(t), newTenant(t), newFolder(t)
	ofA, ofB := must.Value(a.root.CRL(big.NewInt(2)))(t), must.Value(b.root.CRL())(t)
	o := Options{ClientAuth: Require, ClientCAFile: files.put("cas.pem", slices.Concat(a.root.PEM(), b.root.PEM())), ClientCRLFile: files.put("crl.pem", slices.Concat(ofA, ofB))}
	o.Certificates = []KeyPair{a.device}
	store, cas := open(t, o, nil), []*x509.Certificate{a.root.Cert, b.root.Cert}
	if ca := UncoveredNamesake(store.Status().CRLs, cas); ca != nil {
		t.Error("a CA with an empty list counts as uncovered")
	}
	files.put("crl.pem", ofB)
	if err := store.reload(); err == nil {
		t.Error("a file without the list that revokes something is accepted")
	}
	if ca := UncoveredNamesake(must.Value(ReadCRLs(files.put("crl.pem", ofA), cas))(t), cas); ca != b.root.Cert {
		t.Error("the CA without a list is not found")
	}
}

func TestASecondChainWithoutARevokedCAIsEnough(t *testing.T) {
	leaf := &x509.Certificate{RawIssuer: []byte("below"), SerialNumber: big.NewInt(1)}
	revoked := &x509.Certificate{RawIssuer: []byte("old root"), SerialNumber: big.NewInt(2)}
	fine := &x509.Certificate{RawIssuer: []byte("new root"), SerialNumber: big.NewInt(2)}
	root := &x509.Certificate{RawIssuer: []byte("any root"), SerialNumber: big.NewInt(3)}
	list := &serials{byLength: map[int][]byte{}}
	list.add([]byte{2})
	list.compact()
	r := &revocations{byIssuer: map[string]map[keyID]*serials{"old root": {keyIDOf(root): list}}}

	if r.verify(nil) == nil {
		t.Error("a certificate that was not verified passes")
	}
	if err := r.verify([][]*x509.Certificate{{leaf, revoked, root}}); !errors.Is(err, ErrRevoked) {
		t.Errorf("one chain with a revoked CA: %v", err)
	}
	if err := r.verify([][]*x509.Certificate{{leaf, revoked, root}, {leaf, fine, root}}); err != nil {
		t.Errorf("a second chain without one: %v", err)
	}
}

func TestAnExpiredCRLStaysInUseAndIsReported(t *testing.T) {
	authority := testcert.NewCA(t)
	files := newFolder(t)
	device := issue(t, authority, ca.Leaf{CommonName: "device", Client: true})
	crl := testcert.SignCRL(t, authority, x509.RevocationList{
		ThisUpdate:                time.Now().Add(-2 * time.Hour),
		NextUpdate:                time.Now().Add(-time.Hour),
		RevokedCertificateEntries: []x509.RevocationListEntry{{SerialNumber: pairOf(t, device).Leaf.SerialNumber, RevocationTime: time.Now()}},
	})
	store := open(t, Options{
		Certificates:  []KeyPair{issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}})},
		ClientAuth:    Require,
		ClientCAFile:  files.put("ca.pem", authority.PEM()),
		ClientCRLFile: files.put("crl.der", crl),
	}, nil)

	if c := connect(t, store.ServerConfig(), client(t, authority, device)); !errors.Is(c.serverErr, ErrRevoked) {
		t.Errorf("server: %v, want %v", c.serverErr, ErrRevoked)
	}
	if lists := store.Status().CRLs; !lists[0].Expired {
		t.Errorf("status: %+v", lists)
	}
	expectConcerns(t, store.Status().Expiries, time.Now(), "soon: the CRL of CN="+authority.Cert.Subject.CommonName+" in "+files.file("crl.der")+" expired on")
}

func TestACRLThatCannotBeTrustedOrUnderstoodIsRefused(t *testing.T) {
	authority, namesake := testcert.NewCA(t), testcert.NewCA(t)
	namesake.Cert.Subject, namesake.Cert.RawSubject = authority.Cert.Subject, authority.Cert.RawSubject
	noSign := testcert.NewCA(t)
	noSign.Cert.KeyUsage = x509.KeyUsageCertSign
	mayNot := *noSign.Cert
	noSign.Cert.KeyUsage |= x509.KeyUsageCRLSign
	critical := func(id ...int) []pkix.Extension {
		return []pkix.Extension{{Id: id, Critical: true, Value: []byte{0x30, 0}}}
	}
	entry := x509.RevocationListEntry{SerialNumber: big.NewInt(1), RevocationTime: time.Now(), ExtraExtensions: critical(2, 5, 29, 29)}

	for _, test := range []struct {
		what, want string
		crl        []byte
	}{
		{"signed by another key", "signature", testcert.SignCRL(t, namesake, x509.RevocationList{})},
		{"by a CA that may not", "keyUsage", testcert.SignCRL(t, noSign, x509.RevocationList{})},
		{"a delta", "delta", testcert.SignCRL(t, authority, x509.RevocationList{ExtraExtensions: critical(2, 5, 29, 27)})},
		{"unknown", "1.2.3.4", testcert.SignCRL(t, authority, x509.RevocationList{ExtraExtensions: critical(1, 2, 3, 4)})},
		{"indirect", "indirect", testcert.SignCRL(t, authority, x509.RevocationList{RevokedCertificateEntries: []x509.RevocationListEntry{entry}})},
		{"partitioned, which is fine", "", testcert.SignCRL(t, authority, x509.RevocationList{ExtraExtensions: critical(2, 5, 29, 28)})},
		{"cut off", "malformed", testcert.SignCRL(t, authority, x509.RevocationList{})[:100]},
		{"nothing", "crl is empty", nil},
	} {
		_, err := file{"crl", test.crl}.revocations([]*x509.Certificate{authority.Cert, &mayNot})
		if test.want == "" && err != nil || test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)) {
			t.Errorf("%s: %v, want %q", test.what, err, test.want)
		}
	}
}

func TestSerialNumbersOfAnyLengthAreFoundAndTakeOnlyTheirBytes(t *testing.T) {
	const n = 20_000
	set := &serials{byLength: map[int][]byte{}}
	odd := func(i int64) []byte { return new(big.Int).Exp(big.NewInt(2*i+1), big.NewInt(7), nil).Bytes() } // 1 to 14 bytes
	size := 0
	for i := range int64(n) {
		set.add(odd(n - 1 - i))
		size += len(odd(i))
	}
	set.add(nil) // the number zero
	set.compact()
	for i := range int64(n) {
		if !set.has(odd(i)) {
			t.Fatalf("number %d is lost", i)
		}
		if even := new(big.Int).Add(new(big.Int).SetBytes(odd(i)), big.NewInt(1)); set.has(even.Bytes()) {
			t.Fatalf("%s was never added", even)
		}
	}
	if !set.has(big.NewInt(0).Bytes()) {
		t.Error("zero is lost")
	}
	held := 0
	for _, numbers := range set.byLength {
		held += cap(numbers)
	}
	if held > size {
		t.Errorf("%d bytes held for %d of numbers", held, size)
	}
}

func FuzzACRLIsReadAsCryptoX509ReadsIt(f *testing.F) {
	authority := testcert.NewCA(f)
	entries := []x509.RevocationListEntry{
		{SerialNumber: big.NewInt(0), RevocationTime: time.Unix(1e9, 0)},
		{SerialNumber: big.NewInt(255), RevocationTime: time.Unix(1e9, 0), ReasonCode: 1},
		{SerialNumber: new(big.Int).Lsh(big.NewInt(3), 150), RevocationTime: time.Unix(3e9, 0)},
	}
	one := testcert.SignCRL(f, authority, x509.RevocationList{RevokedCertificateEntries: entries})
	f.Add(one)
	f.Add(append(one, testcert.SignCRL(f, authority, x509.RevocationList{})...))
	f.Add(pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: one}))
	testfuzz.Fuzz(f, func(t *testing.T, data []byte) {
		file{"crl", data}.revocations([]*x509.Certificate{authority.Cert})

		want, wantErr := x509.ParseRevocationList(data)
		got, _, err := parseCRL(data)
		if wantErr == nil && err != nil {
			t.Fatalf("crypto/x509 reads what is refused here: %v", err)
		}
		if wantErr != nil || err != nil {
			return
		}
		if !bytes.Equal(got.RawTBSRevocationList, want.RawTBSRevocationList) || !bytes.Equal(got.Signature, want.Signature) {
			t.Fatal("the signature is over something else")
		}
		if !got.NextUpdate.Equal(want.NextUpdate) || len(got.Extensions) != len(want.Extensions) {
			t.Fatal("fields got lost with the entries")
		}
		var read, all [][]byte
		n, err := got.forEachSerial(func(serial []byte) { read = append(read, bytes.Clone(serial)) })
		if err != nil {
			if errors.Is(err, errMalformed) {
				t.Fatal("crypto/x509 reads entries that are refused here")
			}
			return // a critical extension
		}
		for _, entry := range want.RevokedCertificateEntries {
			if entry.SerialNumber.Sign() >= 0 {
				all = append(all, entry.SerialNumber.Bytes())
			}
		}
		if n != len(want.RevokedCertificateEntries) || !slices.EqualFunc(read, all, bytes.Equal) {
			t.Fatalf("read %x of %d, want %x", read, n, all)
		}
	})
}

func BenchmarkLoadingAMillionRevocations(b *testing.B) {
	const n = 1_000_000
	authority := testcert.NewCA(b)
	// x509.CreateRevocationList would take minutes: entries are put into an empty list, which is then signed anew.
	list, _, err := parseCRL(testcert.SignCRL(b, authority, x509.RevocationList{}))
	if err != nil {
		b.Fatal(err)
	}
	type entry struct {
		Serial *big.Int
		Date   time.Time
	}
	var entries []byte
	serial := make([]byte, 16)
	for range n {
		rand.Read(serial)
		entries = append(entries, must.Value(asn1.Marshal(entry{new(big.Int).SetBytes(serial), time.Unix(1e9, 0)}))(b)...)
	}
	tbs, _, _ := readElement(list.RawTBSRevocationList)
	var head, tail []byte
	for rest := tbs.body; len(rest) > 0; {
		var field element
		field, rest, _ = readElement(rest)
		if field.tag == 0xa0 {
			tail = field.full
		} else {
			head = append(head, field.full...)
		}
	}
	sequenceOf := func(parts ...[]byte) []byte { return must.Value(sequence(slices.Concat(parts...)))(b) }
	signed := sequenceOf(head, sequenceOf(entries), tail)
	digest := sha256.Sum256(signed)
	signature := must.Value(authority.Key.Sign(rand.Reader, digest[:], crypto.SHA256))(b)
	_, afterVersion, _ := readElement(tbs.body)
	algorithm, _, _ := readElement(afterVersion)
	bits := must.Value(asn1.Marshal(asn1.BitString{Bytes: signature, BitLength: 8 * len(signature)}))(b)
	der := sequenceOf(signed, algorithm.full, bits)

	b.ReportAllocs()
	for b.Loop() {
		r, err := file{"crl", der}.revocations([]*x509.Certificate{authority.Cert})
		if err != nil {
			b.Fatal(err)
		}
		held := 0
		for _, numbers := range r.byIssuer[string(canonicalName(authority.Cert.RawSubject))][keyIDOf(authority.Cert)].byLength {
			held += cap(numbers)
		}
		b.ReportMetric(float64(held)/n, "held-B/entry")
	}
}
