package certs

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"

	"github.com/mqedge/mqedge/internal/shellword"
)

// OpenSSL accepts some keys and signatures that Go does not. This file recognises them, so that the error can name the cause and a remedy.

// Object identifiers in DER.
const (
	oidPrimeField = "\x06\x07\x2a\x86\x48\xce\x3d\x01\x01"         // 1.2.840.10045.1.1, which explicit curve parameters contain
	oidRSAPSS     = "\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x0a" // 1.2.840.113549.1.1.10
)

// errPSSKey is wrapped by the errors for certificates and keys that are restricted to RSA-PSS.
var errPSSKey = errors.New("an RSA-PSS key")

const remedyLibreSSL = "or, with the LibreSSL of macOS, create a new key and certificate with -pkeyopt ec_param_enc:named_curve"

// ecConversionCommand returns a command that converts an EC key for Go. LibreSSL cannot find the curve's name; see remedyLibreSSL.
func ecConversionCommand(name string) string {
	return fmt.Sprintf("openssl ec -in %s -param_enc named_curve -conv_form uncompressed -out %s", shellword.Path(name), shellword.Path(name+".new"))
}

// checkKeyForm returns an error with a remedy for the kinds of private key that OpenSSL reads and crypto/tls merely fails to parse.
func (f file) checkKeyForm(der []byte) error {
	switch {
	case isPrivateKey(der):
		return nil
	case bytes.Contains(der, []byte(oidPrimeField)):
		return fmt.Errorf("%s has explicit curve parameters, which Go does not support: convert it with %s, %s", f.name, ecConversionCommand(f.name), remedyLibreSSL)
	case bytes.Contains(der, []byte(oidRSAPSS)):
		return fmt.Errorf("%s is %w: %s", f.name, errPSSKey, remedyPSSKey)
	}
	return nil
}

// CheckPublicKey returns an error with a remedy if crypto/x509 has parsed the certificate but cannot use its key.
func CheckPublicKey(cert *x509.Certificate) error {
	return Explain(checkPSS(cert))
}

// checkPSS returns an error if the certificate has an RSA-PSS key.
func checkPSS(cert *x509.Certificate) error {
	if cert.PublicKey == nil && bytes.Contains(cert.RawSubjectPublicKeyInfo, []byte(oidRSAPSS)) {
		return fmt.Errorf("the certificate of %s has %w", cert.Subject, errPSSKey)
	}
	return nil
}

// checkIssuerKeys returns an error if a presented certificate names one of the CAs as its issuer and that CA has an RSA-PSS key.
// crypto/x509 skips such a CA and reports an unknown authority.
func checkIssuerKeys(presented, cas []*x509.Certificate) error {
	for _, ca := range cas {
		issued := func(cert *x509.Certificate) bool {
			return bytes.Equal(canonicalName(cert.RawIssuer), canonicalName(ca.RawSubject))
		}
		if err := checkPSS(ca); err != nil && slices.ContainsFunc(presented, issued) {
			return err
		}
	}
	return nil
}

// hasUnsupportedSignature reports whether crypto/x509 cannot check the signature of the certificate with any key.
func hasUnsupportedSignature(cert *x509.Certificate) bool {
	return cert.SignatureAlgorithm == x509.UnknownSignatureAlgorithm || cert.SignatureAlgorithm == x509.MD5WithRSA
}
