package certs

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"slices"
)

// CheckIssuer detects a missing intermediate CA. It returns an error if the leaf names a URL for its issuer, and the chain lacks that
// issuer. Such a chain works in browsers, which download the issuer, but fails on devices. CheckIssuer never fetches the URL.
//
// Servers need not send a root, so there is no error if the issuer is one of the roots in known. Any other root looks like a missing
// intermediate CA, so the error's text mentions that case. Only the leaf is checked, because the chain's last CA usually names the URL of a
// root.
func CheckIssuer(file string, chain, known []*x509.Certificate) error {
	if len(chain) == 0 || len(chain[0].IssuingCertificateURL) == 0 {
		return nil
	}
	leaf := chain[0]
	isIssuer := func(ca *x509.Certificate) bool { return namesAsIssuer(leaf, ca) }
	isIssuingRoot := func(ca *x509.Certificate) bool { return isIssuer(ca) && namesAsIssuer(ca, ca) }
	if slices.ContainsFunc(chain, isIssuer) || slices.ContainsFunc(known, isIssuingRoot) {
		return nil
	}
	return fmt.Errorf("%s lacks the certificate of its issuer %q, so clients reject it unless they have that CA themselves: "+
		"use the file with the full chain, or append the issuer from %q in PEM format; if the issuer is a root that your devices trust, ignore this warning",
		file, leaf.Issuer, leaf.IssuingCertificateURL[0])
}

// namesAsIssuer reports whether the issuer of cert equals the subject of ca.
func namesAsIssuer(cert, ca *x509.Certificate) bool {
	return bytes.Equal(canonicalName(cert.RawIssuer), canonicalName(ca.RawSubject))
}
