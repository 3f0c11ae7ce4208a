package record

import (
	"bytes"
	"crypto/tls"
	"errors"
	"slices"
	"testing"
)

var (
	suites    = []uint16{tls.TLS_AES_128_GCM_SHA256, tls.TLS_AES_256_GCM_SHA384, tls.TLS_CHACHA20_POLY1305_SHA256}
	suites12  = []uint16{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256}
	allSuites = slices.Concat(suites, suites12)
)

// newPeers returns both ends of a connection.
func newPeers(t testing.TB, id uint16) (server, client *State) {
	t.Helper()
	if _, ok := suite12(id); ok {
		return newPeers12(t, id)
	}
	suite, _ := suite13(id)
	n := suite.secretLen()
	up, down := bytes.Repeat([]byte{0x5a}, n), bytes.Repeat([]byte{0xa5}, n)
	server, err := New(Secrets{Suite: id, Read: up, Write: down})
	if err != nil {
		t.Fatal(err)
	}
	client, err = New(Secrets{Suite: id, Read: down, Write: up})
	if err != nil {
		t.Fatal(err)
	}
	return server, client
}

// newPeers12 is newPeers for TLS 1.2.
func newPeers12(t testing.TB, id uint16) (server, client *State) {
	t.Helper()
	secrets := Secrets12{
		Suite: id, Master: bytes.Repeat([]byte{0x5a}, 48),
		ClientRandom: bytes.Repeat([]byte{1}, 32), ServerRandom: bytes.Repeat([]byte{2}, 32),
	}
	server, err := New12(secrets)
	if err != nil {
		t.Fatal(err)
	}
	secrets.Client = true
	client, err = New12(secrets)
	if err != nil {
		t.Fatal(err)
	}
	return server, client
}

// forge seals a TLSInnerPlaintext as it is: content, type and padding. In TLS 1.2 there is no padding.
func forge(s *State, inner ...byte) []byte {
	if s.suite.tls12 {
		if len(inner) == 0 {
			inner = []byte{0}
		}
		last := len(inner) - 1
		return s.seal12(nil, inner[last], inner[:last])
	}
	n := len(inner) + tagLen
	header := []byte{typeApplicationData, 3, 3, byte(n >> 8), byte(n)}
	p := s.writeCipher()
	record := p.aead.Seal(header, p.nonceOf(&s.write), inner, header)
	s.write.seq++
	return record
}

// repeated makes what f does n times.
func repeated(n int, f func(*State) []byte) func(*State) []byte {
	return func(client *State) (records []byte) {
		for range n {
			records = append(records, f(client)...)
		}
		return records
	}
}

// payload is n bytes that tell where they are from.
func payload(n int) []byte {
	p := make([]byte, n)
	for i := range p {
		p[i] = byte(i) ^ byte(i>>8)*31
	}
	return p
}

// mustOpen opens what must be payload and nothing to reply to.
func mustOpen(t testing.TB, s *State, b []byte) []byte {
	t.Helper()
	var work Work
	plain, err := s.Open(nil, b, &work)
	if err != nil {
		t.Fatal(err)
	}
	if len(work.Reply) > 0 {
		t.Fatalf("reply of %d bytes, want none", len(work.Reply))
	}
	return plain
}

// answer opens b and returns the reply.
func answer(t testing.TB, s *State, b []byte) []byte {
	t.Helper()
	var work Work
	if _, err := s.Open(nil, b, &work); err != nil {
		t.Fatal(err)
	}
	return work.Reply
}

// openPieces opens b in pieces of the given sizes, the last one as often as it takes.
func openPieces(s *State, b []byte, work *Work, sizes ...int) (plain []byte, err error) {
	for i := 0; len(b) > 0; i++ {
		n := min(max(sizes[min(i, len(sizes)-1)], 1), len(b))
		plain, err = s.Open(plain, b[:n:n], work)
		b = b[n:]
	}
	return plain, err
}

func alertOf(t testing.TB, err error) *Alert {
	t.Helper()
	var alert *Alert
	if !errors.As(err, &alert) {
		t.Fatalf("error %v, want an alert", err)
	}
	return alert
}
