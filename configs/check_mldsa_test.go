package configs

import (
	"crypto"
	"crypto/mldsa"
	"crypto/x509"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

func TestListenerWithOnlyMLDSACertificatesGetsAWarning(t *testing.T) {
	dir, issuer := t.TempDir(), testcert.NewCA(t)
	for name, key := range map[string]crypto.Signer{"mldsa": must.Value(mldsa.GenerateKey(mldsa.MLDSA44()))(t), "ecdsa": testcert.NewKey(t)} {
		cert := testcert.Sign(t, issuer, x509.Certificate{DNSNames: []string{"edge.example.com"}}, key.Public())
		write(t, filepath.Join(dir, name), append(testcert.Encode(cert), testcert.EncodeKey(t, key)...))
	}
	const first = "certificates: [{cert_file: mldsa, key_file: mldsa}"
	for keys, want := range map[string]bool{
		first + "]": true,
		first + ", {cert_file: ecdsa, key_file: ecdsa}]":                   false,
		first + ", {cert_file: missing, key_file: missing}]":               false,
		first + "], acme: {names: [edge.example.com], accept_terms: true}": false,
	} {
		_, problems := parseText(dir, "upstreams: {emqx: {endpoints: [{address: 10.0.0.1:1883}]}}\n"+
			"listeners: {mqtts: {bind: 0.0.0.0:443, upstream: emqx, tls: {"+keys+"}}}")
		if warned := strings.Contains(fmt.Sprint(problems), "warning: listeners.mqtts.tls.certificates: has only ML-DSA keys"); warned != want {
			t.Errorf("%s: problems = %v, want a warning = %t", keys, problems, want)
		}
	}
}
