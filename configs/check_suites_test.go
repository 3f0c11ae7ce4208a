package configs

import (
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

func TestCipherSuitesThatFitNoCertificateAreReported(t *testing.T) {
	dir, issuer := t.TempDir(), testcert.NewCA(t)
	for name, key := range map[string]crypto.Signer{
		"rsa":     must.Value(rsa.GenerateKey(rand.Reader, 2048))(t),
		"ecdsa":   testcert.NewKey(t),
		"ed25519": ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)),
	} {
		cert := testcert.Sign(t, issuer, x509.Certificate{DNSNames: []string{"edge.example.com"}}, key.Public())
		write(t, filepath.Join(dir, name), append(testcert.Encode(cert), testcert.EncodeKey(t, key)...))
	}
	files := func(names ...string) string {
		var pairs []string
		for _, name := range names {
			pairs = append(pairs, fmt.Sprintf("{cert_file: %s, key_file: %[1]s}", name))
		}
		return "certificates: [" + strings.Join(pairs, ", ") + "]"
	}
	const (
		forRSA   = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"
		forECDSA = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"
		acme     = "acme: {names: [edge.example.com], accept_terms: true, key_type: "
	)
	for _, c := range []struct{ keys, suites, wantAdvice string }{
		{files("ecdsa"), forRSA, forECDSA},
		{files("ecdsa"), "TLS_RSA_WITH_AES_128_CBC_SHA", forECDSA},
		{files("ed25519"), forRSA, forECDSA},
		{files("rsa"), forECDSA, forRSA},
		{acme + "ecdsa_p256}", forRSA, forECDSA},
		{acme + "rsa_2048}", forECDSA, forRSA},

		{files("rsa"), forRSA, ""},
		{files("ed25519"), forECDSA, ""},
		{files("ecdsa", "rsa"), forRSA, ""},
		{files("ecdsa"), forRSA + ", " + forECDSA, ""},
		{files("ecdsa"), forRSA + ", default", ""},
		{files("ecdsa"), "", ""},
		{files("ecdsa") + `, min_version: "1.3"`, forRSA, ""},
		{files("ecdsa") + ", " + acme + "rsa_2048}", forRSA, ""},
		{files("ecdsa", "missing"), forRSA, ""},
		{files("ecdsa"), forRSA + ", TLS_ECDHE_ECDSA_MISSPELLED", ""},
	} {
		_, problems := parseText(dir, fmt.Sprintf("upstreams: {emqx: {endpoints: [{address: 10.0.0.1:1883}]}}\n"+
			"listeners: {mqtts: {bind: 0.0.0.0:443, upstream: emqx, tls: {%s, cipher_suites: [%s]}}}", c.keys, c.suites))
		_, warning, warned := strings.Cut(fmt.Sprint(problems), "warning: listeners.mqtts.tls.cipher_suites: has no suite")
		if warned != (c.wantAdvice != "") || !strings.Contains(warning, c.wantAdvice) {
			t.Errorf("%s with [%s]: problems = %v, want the advice %q", c.keys, c.suites, problems, c.wantAdvice)
		}
	}
}
