package record

import (
	"crypto/fips140"
	"crypto/hmac"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"math"
)

// This file has the parts of the record layer in which TLS 1.2 differs from TLS 1.3. Section numbers refer to RFC 5246 by default.

const (
	masterSecretLen = 48 // section 8.1
	randomLen       = 32 // section 7.4.1.2

	// The nonce of AES-GCM has two parts (RFC 5288 section 3). The salt is derived with the keys. The explicit part is sent in each record,
	// and seal12 uses the sequence number for it.
	saltLen     = 4
	explicitLen = 8 // ChaCha20-Poly1305 has no explicit part, and its nonce is as in TLS 1.3 (RFC 7905 section 2)

	additionalLen = 8 + HeaderLen // section 6.2.3.3: sequence number, type, version, length of the payload
)

// Secrets12 are the result of a TLS 1.2 handshake.
type Secrets12 struct {
	Suite                      uint16 // id of the cipher suite
	Master                     []byte // the master secret
	ClientRandom, ServerRandom []byte
	Client                     bool // this is the client's end
}

// New12 returns the State of a TLS 1.2 connection that has neither received nor sent a record under its keys. The last
// records of the handshake already use these keys, so call [State.SkipWritten] and [State.SkipRead].
func New12(secrets Secrets12) (*State, error) {
	suite, ok := suite12(secrets.Suite)
	if !ok {
		return nil, errNotSupported(secrets.Suite)
	}
	if fips140.Enforced() {
		return nil, errFIPS
	}
	if len(secrets.Master) != masterSecretLen || len(secrets.ClientRandom) != randomLen || len(secrets.ServerRandom) != randomLen {
		return nil, fmt.Errorf("record: master secret of %d bytes and randoms of %d and %d, want 48, 32 and 32",
			len(secrets.Master), len(secrets.ClientRandom), len(secrets.ServerRandom))
	}
	s := &State{suite: suite, write: half{limit: MaxPayload}}
	client, server := &s.read, &s.write
	if secrets.Client {
		client, server = server, client
	}
	n, ivLen := suite.keyLen(), saltLen
	if suite.algorithm == chacha20 {
		ivLen = nonceLen
	}
	block := make([]byte, 2*n+2*ivLen)
	prf(suite.hash(), block, secrets.Master, "key expansion", secrets.ServerRandom, secrets.ClientRandom)
	copy(client.secret[:], block[:n]) // section 6.3
	copy(server.secret[:], block[n:2*n])
	copy(client.iv[:], block[2*n:2*n+ivLen])
	copy(server.iv[:], block[2*n+ivLen:])
	return s, nil
}

// suite12 returns the suite with that id, if it is one of TLS 1.2 with AES-GCM or ChaCha20-Poly1305.
func suite12(id uint16) (s suite, ok bool) {
	switch id {
	case tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_RSA_WITH_AES_128_GCM_SHA256:
		return suite{tls12: true, algorithm: aes128}, true
	case tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384, tls.TLS_RSA_WITH_AES_256_GCM_SHA384:
		return suite{tls12: true, algorithm: aes256}, true
	case tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256:
		return suite{tls12: true, algorithm: chacha20}, true
	}
	return suite{}, false
}

// prf is the pseudorandom function of section 5. It writes the result to out.
func prf(hash func() hash.Hash, out, secret []byte, label string, seeds ...[]byte) {
	seed := []byte(label)
	for _, s := range seeds {
		seed = append(seed, s...)
	}
	mac := hmac.New(hash, secret)
	sum := func(parts ...[]byte) []byte {
		mac.Reset()
		for _, p := range parts {
			mac.Write(p)
		}
		return mac.Sum(nil)
	}
	for a := sum(seed); len(out) > 0; a = sum(a) {
		out = out[copy(out, sum(a, seed)):]
	}
}

// SkipRead sets the read sequence number to n, the number of records that crypto/tls has received since the peer's change_cipher_spec.
func (s *State) SkipRead(n int) {
	s.read.seq = uint64(n)
}

func (p *halfCipher) open12(dst []byte, h *half, record []byte) ([]byte, error) {
	if p.suite.algorithm == chacha20 {
		sealed := record[HeaderLen:]
		return p.aead.Open(dst, p.nonceOf(h), sealed, p.additional(h.seq, record, max(len(sealed)-tagLen, 0)))
	}
	if len(record) < HeaderLen+explicitLen+tagLen {
		return nil, errShort
	}
	explicit, sealed := record[HeaderLen:HeaderLen+explicitLen], record[HeaderLen+explicitLen:]
	copy(p.nonce[:], h.iv[:saltLen])
	copy(p.nonce[saltLen:], explicit)
	return p.aead.Open(dst, p.nonce[:], sealed, p.additional(h.seq, record, len(sealed)-tagLen))
}

// additional returns the AEAD's additional data for a record with n bytes of payload.
func (p *halfCipher) additional(seq uint64, header []byte, n int) []byte {
	binary.BigEndian.PutUint64(p.additionalData[:], seq)
	copy(p.additionalData[8:], header[:3])
	binary.BigEndian.PutUint16(p.additionalData[11:], uint16(n))
	return p.additionalData[:]
}

var errShort = errors.New("record: too short for a nonce and a tag")

// seal12 appends one record. Sequence numbers must not wrap (section 6.1), and TLS 1.2 cannot update its keys. So at the last
// sequence number, seal12 sends a fatal alert instead.
func (s *State) seal12(dst []byte, typ byte, content []byte) []byte {
	if s.write.seq == math.MaxUint64 {
		s.writeClosed = true
		typ, content = typeAlert, []byte{levelFatal, alertInternalError}
	}
	n := len(content) + tagLen
	if s.suite.algorithm != chacha20 {
		n += explicitLen
	}
	start := len(dst)
	const versionMajor, versionMinor = 3, 3
	dst = append(dst, typ, versionMajor, versionMinor, byte(n>>8), byte(n))
	p := s.writeCipher()
	if s.suite.algorithm == chacha20 {
		p.nonceOf(&s.write) // sets p.nonce
	} else {
		dst = binary.BigEndian.AppendUint64(dst, s.write.seq)
		copy(p.nonce[:], s.write.iv[:saltLen])
		copy(p.nonce[saltLen:], dst[start+HeaderLen:])
	}
	dst = p.aead.Seal(dst, p.nonce[:], content, p.additional(s.write.seq, dst[start:], len(content)))
	s.write.seq++
	return dst
}

// refuseRenegotiation appends a warning, after which the peer may continue without a new handshake (section 7.2.2).
func (s *State) refuseRenegotiation(dst []byte) []byte {
	if s.writeClosed {
		return dst
	}
	return s.seal(dst, typeAlert, []byte{levelWarning, alertNoRenegotiation})
}
