//go:build linux

package main

import (
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestEachCertificateIsSelfSigned(t *testing.T) {
	certs, err := newCertificates(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for kind, want := range map[keyType]x509.PublicKeyAlgorithm{ecdsaKey: x509.ECDSA, p384Key: x509.ECDSA, rsaKey: x509.RSA} {
		pair, err := tls.LoadX509KeyPair(certs[kind].certFile, certs[kind].keyFile)
		if err != nil {
			t.Fatalf("%s: %v", kind, err)
		}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(certs[kind].pem)
		if _, err := pair.Leaf.Verify(x509.VerifyOptions{DNSName: serverName, Roots: roots}); err != nil || pair.Leaf.PublicKeyAlgorithm != want {
			t.Errorf("%s: %s, %v", kind, pair.Leaf.PublicKeyAlgorithm, err)
		}
		if _, err := tls.LoadX509KeyPair(certs[kind].certFile, certs[kind].certFile); err != nil {
			t.Errorf("%s: no key beside the certificate, as HAProxy requires: %v", kind, err)
		}
	}
	if certs[noKey] != nil {
		t.Error("a certificate for plain TCP")
	}
}

func TestOnlyTheCurveOfTheCADiffersBetweenClientCertificates(t *testing.T) {
	curve := func(c *x509.Certificate) string { return c.PublicKey.(*ecdsa.PublicKey).Params().Name }
	for kind, want := range map[keyType]string{ecdsaKey: "P-256", p384Key: "P-384"} {
		client := must.Value(newClientCertificate(t.TempDir(), kind))(t)
		block, _ := pem.Decode(must.Value(os.ReadFile(client.caFile))(t))
		root := must.Value(x509.ParseCertificate(block.Bytes))(t)
		leaf := must.Value(tls.X509KeyPair(client.pem, client.pem))(t).Leaf
		must.Succeed(t, leaf.CheckSignatureFrom(root))
		if curve(root) != want || curve(leaf) != "P-256" {
			t.Errorf("%s: a %s CA has issued a %s certificate, want %s and P-256", kind, curve(root), curve(leaf), want)
		}
	}
}
