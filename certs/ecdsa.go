package certs

import (
	"crypto"
	"crypto/ecdsa"
	"io"
)

// handshakeECDSA is an ECDSA key that signs TLS handshakes with the deterministic nonces of RFC 6979, as crypto/ecdsa implements them.
//
// By default, crypto/ecdsa mixes random bytes into the nonce, with SHA-512. Its deterministic signatures use the handshake's hash
// function, which for P-256 is SHA-256. Most processors have instructions for SHA-256, and a handshake then costs 2 to 3 % less CPU time.
//
// The random bytes protect a key that signs the same message twice, if an attacker can disturb one of the two computations. That does not
// happen in TLS: every signed message includes at least 24 random bytes that this side has chosen for the handshake. Do not use this type
// for anything else.
type handshakeECDSA struct{ key *ecdsa.PrivateKey }

// Public implements crypto.Signer.
func (k handshakeECDSA) Public() crypto.PublicKey { return k.key.Public() }

// Sign implements crypto.Signer.
func (k handshakeECDSA) Sign(_ io.Reader, digest []byte, opts crypto.SignerOpts) ([]byte, error) {
	return k.key.Sign(nil, digest, opts) // A nil source of randomness selects RFC 6979.
}
