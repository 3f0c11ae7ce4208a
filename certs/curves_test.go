package certs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

func TestACurveIsUnlistedOnlyIfP256WouldServeTheClient(t *testing.T) {
	root := testcert.NewCA(t)
	on := func(curve elliptic.Curve) []byte {
		key := must.Value(ecdsa.GenerateKey(curve, rand.Reader))(t)
		return testcert.Sign(t, root, x509.Certificate{}, key.Public()).Raw
	}
	p256, p384, p521 := on(elliptic.P256()), on(elliptic.P384()), on(elliptic.P521())
	var (
		onlyP256, bothGroups = []tls.CurveID{tls.CurveP256}, []tls.CurveID{tls.CurveP256, tls.CurveP384}
		onlyX25519           = []tls.CurveID{tls.X25519}

		onlySHA256 = []tls.SignatureScheme{tls.ECDSAWithP256AndSHA256}
		bothHashes = []tls.SignatureScheme{tls.ECDSAWithP256AndSHA256, tls.ECDSAWithP384AndSHA384}
		onlyRSA    = []tls.SignatureScheme{tls.PSSWithSHA256}
		onlySHA1   = []tls.SignatureScheme{tls.ECDSAWithSHA1}
	)
	for name, c := range map[string]struct {
		version uint16
		groups  []tls.CurveID
		schemes []tls.SignatureScheme
		chain   [][]byte
		want    UnlistedCurve
	}{
		"TLS 1.1 without the group":       {tls.VersionTLS11, onlyP256, nil, [][]byte{p384}, UnlistedCurve{Name: "P-384"}},
		"TLS 1.2 without the group":       {tls.VersionTLS12, onlyP256, bothHashes, [][]byte{p384}, UnlistedCurve{Name: "P-384"}},
		"TLS 1.2 without SHA-384":         {tls.VersionTLS12, bothGroups, onlySHA256, [][]byte{p384}, UnlistedCurve{}},
		"TLS 1.2 with only SHA-1":         {tls.VersionTLS12, onlyP256, onlySHA1, [][]byte{p384}, UnlistedCurve{}},
		"TLS 1.3 without the algorithm":   {tls.VersionTLS13, bothGroups, onlySHA256, [][]byte{p384}, UnlistedCurve{Name: "P-384"}},
		"TLS 1.3 without the group":       {tls.VersionTLS13, onlyP256, bothHashes, [][]byte{p384}, UnlistedCurve{Name: "P-384"}},
		"TLS 1.3 with only X25519":        {tls.VersionTLS13, onlyX25519, bothHashes, [][]byte{p384}, UnlistedCurve{}},
		"TLS 1.3 with only RSA":           {tls.VersionTLS13, onlyP256, onlyRSA, [][]byte{p384}, UnlistedCurve{}},
		"a client with the curve":         {tls.VersionTLS13, bothGroups, bothHashes, [][]byte{p384}, UnlistedCurve{}},
		"a P-521 certificate":             {tls.VersionTLS13, bothGroups, bothHashes, [][]byte{p521}, UnlistedCurve{Name: "P-521"}},
		"a P-256 certificate":             {tls.VersionTLS13, onlyP256, onlySHA256, [][]byte{p256}, UnlistedCurve{}},
		"a P-256 certificate, a P-384 CA": {tls.VersionTLS12, onlyP256, onlySHA256, [][]byte{p256, p384}, UnlistedCurve{"P-384", true}},
	} {
		var got UnlistedCurve
		hello := &tls.ClientHelloInfo{SupportedCurves: c.groups, SignatureSchemes: c.schemes}
		if found := FindUnlistedCurve(hello, c.version, c.chain); found != nil {
			got = *found
		}
		if got != c.want {
			t.Errorf("%s: unlisted curve = %+v, want %+v", name, got, c.want)
		}
	}
}
