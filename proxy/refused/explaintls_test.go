package refused

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/proxy/reason"
)

func TestAFailedHandshakeHasOneRemedyThatNamesTheCause(t *testing.T) {
	const noSuite = "tls: no cipher suite supported by both client and server; client offered: "
	for text, cause := range map[string]string{
		noSuite + "[c0ae ff]": "AES-CCM",
		noSuite + "[c0a8 ff]": "TLS-PSK",
		"tls: failed to parse client certificate: x509: invalid ECDSA parameters":         "explicit curve parameters",
		"tls: failed to parse client certificate: ecdsa: invalid uncompressed public key": "compressed points",
		"tls: client didn't provide a certificate":                                        "RSA-PSS",
	} {
		x := Explain(reason.TLSFailed, certs.Explain(errors.New(text)), Facts{})
		if !strings.Contains(x.Remedy, cause) || strings.Contains(x.What, cause) {
			t.Errorf("%s: got %q with the remedy %q, want %q only in the remedy", text, x.What, x.Remedy, cause)
		}
	}
}

func TestAClientThatRejectsAnExpiredChainIsToldApartFromOtherFailures(t *testing.T) {
	f := Facts{Progress: InHandshake, Invalid: &certs.Expiry{What: certs.Intermediate, File: "chain.pem", NotAfter: time.Now().Add(-time.Hour)}}
	for _, test := range []struct {
		why, text string
		named     bool
	}{
		{reason.TLSFailed, "remote error: tls: expired certificate", true},
		{reason.TLSFailed, "remote error: tls: bad certificate", true},
		{reason.TLSFailed, "local error: tls: bad record MAC", true},
		{reason.ClientGone, "EOF", true},
		{reason.TLSFailed, "tls: first record does not look like a TLS handshake", false},
	} {
		if x := Explain(test.why, errors.New(test.text), f); strings.Contains(x.What, "chain.pem expired on") != test.named {
			t.Errorf("%s: %s", test.text, x)
		}
	}
}

func TestAnExpiredClientCAIsNamed(t *testing.T) {
	root := testcert.SignCA(t, nil, x509.Certificate{Subject: pkix.Name{CommonName: "fleet"}, NotAfter: time.Now().Add(-time.Hour)})
	device := testcert.Sign(t, root, x509.Certificate{}, testcert.NewKey(t).Public())
	_, err := device.Verify(x509.VerifyOptions{Roots: testcert.Pool(root)})
	x := Explain(reason.TLSFailed, &tls.CertificateVerificationError{UnverifiedCertificates: []*x509.Certificate{device}, Err: err}, Facts{})
	if want := `the CA "fleet" in tls.client_ca_file has expired`; x.What != want {
		t.Errorf("got %q, want %q", x.What, want)
	}
}

func TestEveryWayToRejectTheCertificateNamesTheClockAndAMissingName(t *testing.T) {
	for way, c := range map[string]struct {
		why, text string
		progress  Progress
	}{
		"an alert":                     {reason.TLSFailed, "remote error: tls: bad certificate", InHandshake},
		"a close during the handshake": {reason.ClientGone, "EOF", InHandshake},
		"a close after the handshake":  {reason.ClientGone, "EOF", AfterHandshake},
	} {
		for _, lacksName := range []bool{false, true} {
			x := Explain(c.why, errors.New(c.text), Facts{Progress: c.progress, LacksName: lacksName})
			if !strings.Contains(x.Remedy, "clock") || strings.Contains(x.What, "no certificate has the server name") != lacksName {
				t.Errorf("%s, name is lacking: %t: %s", way, lacksName, x)
			}
		}
	}
}
