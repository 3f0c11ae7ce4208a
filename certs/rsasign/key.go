package rsasign

import (
	"crypto"
	"crypto/rsa"
	"crypto/sha256"
	"io"
	"log/slog"
)

// minKeyBits is the size of the smallest key that crypto/rsa accepts.
const minKeyBits = 1024

// key is an RSA key that signs with OpenSSL's libcrypto, which is faster than Go. Its methods may be called concurrently.
//
// The rsa.PrivateKey is not embedded, because key would then inherit any signing method that Go adds later, and bypass libcrypto.
type key struct {
	private *rsa.PrivateKey
	sign    signFunc
	library *library
	log     *slog.Logger
}

// Public implements crypto.Signer.
func (k *key) Public() crypto.PublicKey { return k.private.Public() }

// Sign implements crypto.Signer. It falls back to Go if libcrypto fails. For example, some distributions disable SHA-1 in libcrypto.
func (k *key) Sign(rand io.Reader, digest []byte, opts crypto.SignerOpts) ([]byte, error) {
	signature, err := k.sign(digest, opts)
	if err == nil {
		return signature, nil
	}
	k.library.warn(k.log, "libcrypto failed to sign; Go computes the RSA signatures that libcrypto rejects, which is slower", err)
	return k.private.Sign(rand, digest, opts)
}

// Decrypt implements crypto.Decrypter for the RSA key exchange of old devices. It always uses Go, because invalid padding must be hidden
// from the client, in constant time (RFC 5246 section 7.4.7.1). libcrypto before 3.2 reports invalid padding as an error.
func (k *key) Decrypt(rand io.Reader, ciphertext []byte, opts crypto.DecrypterOpts) ([]byte, error) {
	return k.private.Decrypt(rand, ciphertext, opts)
}

// selfTest lets Go verify one signature of the library before any client depends on it.
func (k *key) selfTest() error {
	digest := sha256.Sum256([]byte("mqedge self-test"))
	opts := &rsa.PSSOptions{SaltLength: rsa.PSSSaltLengthEqualsHash, Hash: crypto.SHA256}
	signature, err := k.sign(digest[:], opts)
	if err != nil {
		return err
	}
	return rsa.VerifyPSS(&k.private.PublicKey, opts.Hash, digest[:], signature, opts)
}
