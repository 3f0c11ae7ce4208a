package record

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/tls"
	"encoding/binary"
	"hash"

	"golang.org/x/crypto/chacha20poly1305"
)

const (
	maxSecretLen = sha512.Size384
	nonceLen     = 12
)

// suite is a supported cipher suite.
type suite struct {
	tls12     bool
	algorithm uint8
}

// The values of suite.algorithm. [Saved] passes them to other versions, so they must not change.
const (
	aes128   = iota // AES-128-GCM with SHA-256
	aes256          // AES-256-GCM with SHA-384
	chacha20        // ChaCha20-Poly1305 with SHA-256
)

// suite13 returns the suite with that id, if it is one of TLS 1.3.
func suite13(id uint16) (s suite, ok bool) {
	switch id {
	case tls.TLS_AES_128_GCM_SHA256:
		return suite{algorithm: aes128}, true
	case tls.TLS_AES_256_GCM_SHA384:
		return suite{algorithm: aes256}, true
	case tls.TLS_CHACHA20_POLY1305_SHA256:
		return suite{algorithm: chacha20}, true
	}
	return suite{}, false
}

func (s suite) hash() func() hash.Hash {
	if s.algorithm == aes256 {
		return sha512.New384
	}
	return sha256.New
}

func (s suite) secretLen() int {
	if s.algorithm == aes256 {
		return sha512.Size384
	}
	return sha256.Size
}

func (s suite) keyLen() int {
	if s.algorithm != aes128 {
		return 32
	}
	return 16
}

// expand is HKDF-Expand-Label with an empty context (RFC 8446 section 7.1).
func (s suite) expand(secret *[maxSecretLen]byte, label string, n int) []byte {
	info := string([]byte{0, byte(n), byte(len("tls13 ") + len(label))}) + "tls13 " + label + "\x00"
	out, err := hkdf.Expand(s.hash(), secret[:s.secretLen()], info, n)
	if err != nil {
		panic("record: " + err.Error()) // only for lengths and hashes that no suite has
	}
	return out
}

// half has the secret and the sequence number of one direction.
type half struct {
	secret [maxSecretLen]byte // the traffic secret; in TLS 1.2 the key
	iv     [nonceLen]byte     // in TLS 1.2 the salt; DropKeys keeps it, which halves the cost of deriving the cipher again
	limit  uint16             // the maximum payload of a sent record; here it fills an alignment gap
	seq    uint64             // the sequence number of the next record
}

func (h *half) setSecret(s suite, secret []byte) {
	copy(h.secret[:], secret)
	copy(h.iv[:], s.expand(&h.secret, "iv", nonceLen))
	h.seq = 0
}

// update switches to the next secret (section 7.2).
func (h *half) update(s suite) {
	h.setSecret(s, s.expand(&h.secret, "traffic upd", s.secretLen()))
}

// ciphers are derived from the secrets on demand, and freed by [State.DropKeys].
type ciphers struct {
	read, write halfCipher
}

// halfCipher is the AEAD of one direction.
type halfCipher struct {
	aead cipher.AEAD // nil until needed
	// Scratch buffers. As local variables they would escape through aead, and be allocated for each record.
	nonce          [nonceLen]byte
	additionalData [additionalLen]byte // only in TLS 1.2
	suite          suite
}

func (p *halfCipher) open(dst []byte, h *half, record []byte) ([]byte, error) {
	if p.suite.tls12 {
		return p.open12(dst, h, record)
	}
	return p.aead.Open(dst, p.nonceOf(h), record[HeaderLen:], record[:HeaderLen])
}

func (p *halfCipher) nonceOf(h *half) []byte {
	p.nonce = h.iv
	low := p.nonce[nonceLen-8:]
	binary.BigEndian.PutUint64(low, binary.BigEndian.Uint64(low)^h.seq)
	return p.nonce[:]
}

func (p *halfCipher) derive(s suite, h *half) {
	key := h.secret[:s.keyLen()]
	if p.suite = s; !s.tls12 {
		key = s.expand(&h.secret, "key", s.keyLen())
	}
	if s.algorithm == chacha20 {
		var err error
		if p.aead, err = chacha20poly1305.New(key); err != nil {
			panic("record: " + err.Error()) // only for other key lengths
		}
		return
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		panic("record: " + err.Error()) // only for other key lengths
	}
	// Explicit nonces are safe here: they are sequence numbers, which never repeat under a key.
	if p.aead, err = cipher.NewGCM(block); err != nil {
		panic("record: " + err.Error()) // only under fips140=only, which New refuses
	}
}

func (s *State) readCipher() *halfCipher {
	p := &s.ensureCiphers().read
	if p.aead == nil {
		p.derive(s.suite, &s.read)
	}
	return p
}

func (s *State) writeCipher() *halfCipher {
	p := &s.ensureCiphers().write
	if p.aead == nil {
		p.derive(s.suite, &s.write)
	}
	return p
}

func (s *State) ensureCiphers() *ciphers {
	if s.ciphers == nil {
		s.ciphers = new(ciphers)
	}
	return s.ciphers
}

func (s *State) updateReadKey() {
	s.read.update(s.suite)
	s.ensureCiphers().read.aead = nil
}

func (s *State) updateWriteKey() {
	s.write.update(s.suite)
	s.ensureCiphers().write.aead = nil
}
