package device

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"slices"
)

// The key schedule and the protection of records (RFC 8446 sections 7.1 and 5.2).

const (
	recordHeader = 5

	typeChangeCipherSpec = 20
	typeHandshake        = 22
	typeApplicationData  = 23
)

func mac(key, data []byte) []byte {
	h := hmac.New(sha256.New, key)
	h.Write(data)
	return h.Sum(nil)
}

// extract is HKDF-Extract. A nil secret stands for zeros.
func extract(salt, secret []byte) []byte {
	if secret == nil {
		secret = make([]byte, sha256.Size)
	}
	return mac(salt, secret)
}

// expand is HKDF-Expand-Label for at most one block.
func expand(secret []byte, label string, context []byte, size byte) []byte {
	info := append([]byte{0, size, byte(len("tls13 ") + len(label))}, "tls13 "+label...)
	info = append(append(info, byte(len(context))), context...)
	return mac(secret, append(info, 1))[:size]
}

// derive is Derive-Secret without messages.
func derive(secret []byte, label string) []byte {
	empty := sha256.Sum256(nil)
	return expand(secret, label, empty[:], sha256.Size)
}

func verifyData(secret, transcript []byte) []byte {
	return mac(expand(secret, "finished", nil, sha256.Size), transcript)
}

// direction protects the records of one side.
type direction struct {
	secret   []byte
	aead     cipher.AEAD
	iv       [12]byte
	sequence uint64
}

func newDirection(stage []byte, label string, transcript []byte) *direction {
	d := &direction{secret: expand(stage, label, transcript, sha256.Size)}
	block, _ := aes.NewCipher(expand(d.secret, "key", nil, 16)) // Only another size of key could fail.
	d.aead, _ = cipher.NewGCM(block)
	copy(d.iv[:], expand(d.secret, "iv", nil, 12))
	return d
}

func (d *direction) nextNonce() []byte {
	nonce := d.iv
	binary.BigEndian.PutUint64(nonce[4:], binary.BigEndian.Uint64(nonce[4:])^d.sequence)
	d.sequence++
	return nonce[:]
}

// seal appends a record to out.
func (d *direction) seal(out []byte, kind byte, payload []byte) []byte {
	header := append([]byte{typeApplicationData, 3, 3}, numbers(uint16(len(payload)+1+d.aead.Overhead()))...)
	return d.aead.Seal(append(out, header...), d.nextNonce(), append(slices.Clip(payload), kind), header)
}
