package haproxy

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/big"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

func TestAMissingCRLIsNotLooserIfHAProxyIgnoresIt(t *testing.T) {
	listed, other := testcert.NewCA(t), testcert.NewCA(t)
	cas, crl := fileWith(t, string(listed.PEM())+string(other.PEM())), fileWith(t, string(must.Value(listed.CRL())(t)))
	const text = "listen mqtts\n bind :8883 ssl crt a.pem verify required ca-file %s crl-file %s %s\n server a 10.0.0.1:1883\n"
	for options, want := range map[string]string{
		"ca-ignore-err 3 crt-ignore-err 10,3":                           "!has no CRL",
		"ca-ignore-err all crt-ignore-err X509_V_ERR_UNABLE_TO_GET_CRL": "!has no CRL",
		"ca-ignore-err 3 crt-ignore-err 23":                             "has no CRL",
		"crt-ignore-err 3":                                              "has no CRL",
	} {
		wantImport(t, fmt.Sprintf(text, cas, crl, options), want)
	}
}

func TestTheCRLOfACADoesNotCoverAnotherKeyWithItsName(t *testing.T) {
	listed := testcert.NewCA(t)
	key := must.Value(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))(t)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(0xAB), Subject: listed.Cert.Subject, NotAfter: listed.Cert.NotAfter, IsCA: true, BasicConstraintsValid: true,
	}
	der := must.Value(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))(t)
	namesake := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	cas, crl := fileWith(t, string(listed.PEM())+string(namesake)), fileWith(t, string(must.Value(listed.CRL())(t)))
	const text = "listen mqtts\n bind :8883 ssl crt a.pem verify required ca-file %s crl-file %s\n server a 10.0.0.1:1883\n"
	wantImport(t, fmt.Sprintf(text, cas, crl), "with the serial number AB has no CRL")
}
