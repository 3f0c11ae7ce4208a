package certs

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

// TLS 1.2 lets the client combine any of these hashes with any curve, and earlier versions always use SHA-1.
func TestHandshakeSignaturesAreValidAndDeterministicWithEveryCurveAndHash(t *testing.T) {
	t.Parallel()
	for _, curve := range []elliptic.Curve{elliptic.P256(), elliptic.P384(), elliptic.P521()} {
		key := must.Value(ecdsa.GenerateKey(curve, rand.Reader))(t)
		signer := handshakeECDSA{key}
		for _, hash := range []crypto.Hash{crypto.SHA1, crypto.SHA256, crypto.SHA384, crypto.SHA512} {
			digest := hash.New().Sum(nil)
			first := must.Value(signer.Sign(rand.Reader, digest, hash))(t)
			second := must.Value(signer.Sign(rand.Reader, digest, hash))(t)
			if !ecdsa.VerifyASN1(signer.Public().(*ecdsa.PublicKey), digest, first) {
				t.Errorf("%s with %v: the signature is invalid", curve.Params().Name, hash)
			}
			if !bytes.Equal(first, second) {
				t.Errorf("%s with %v: two signatures of one digest differ", curve.Params().Name, hash)
			}
		}
	}
}

func TestAnECDSAKeyIsLoadedWithTheSignerForHandshakes(t *testing.T) {
	t.Parallel()
	cert := must.Value(issue(t, testcert.NewCA(t), ca.Leaf{}).loadForHandshakes(quiet))(t)
	if _, ok := cert.PrivateKey.(handshakeECDSA); !ok {
		t.Errorf("the key is a %T, want a handshakeECDSA", cert.PrivateKey)
	}
}
