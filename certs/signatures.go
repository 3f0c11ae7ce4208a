package certs

import (
	"bytes"
	"crypto/x509"
	"errors"
)

// indexOfDamaged returns the index of a certificate that was changed after its CA signed it, or -1. It can only check certificates whose
// CA is in the list.
func indexOfDamaged(certs []*x509.Certificate) int {
	for i, cert := range certs {
		hasCA, verified := false, false
		for _, ca := range certs {
			if claimsIssuer(cert, ca) {
				hasCA = true
				verified = verified || !hasWrongSignature(cert, ca)
			}
		}
		if hasCA && !verified {
			return i
		}
	}
	return -1
}

// claimsIssuer reports whether cert names ca as its issuer, by name and key identifier. Both are needed, because a CA keeps its
// name when it gets a new key. Without a key identifier, only a self-signed certificate matches, with itself as ca.
func claimsIssuer(cert, ca *x509.Certificate) bool {
	if !bytes.Equal(cert.RawIssuer, ca.RawSubject) {
		return false
	}
	if len(cert.AuthorityKeyId) == 0 {
		return cert == ca
	}
	return bytes.Equal(cert.AuthorityKeyId, ca.SubjectKeyId)
}

// hasWrongSignature reports whether ca has not signed cert. It is false for algorithms that crypto/x509 does not verify, such as MD5.
func hasWrongSignature(cert, ca *x509.Certificate) bool {
	err := ca.CheckSignature(cert.SignatureAlgorithm, cert.RawTBSCertificate, cert.Signature)
	_, insecure := errors.AsType[x509.InsecureAlgorithmError](err)
	return err != nil && !insecure && !errors.Is(err, x509.ErrUnsupportedAlgorithm)
}
