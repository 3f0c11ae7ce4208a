package certs

import (
	"crypto/x509"
	"fmt"
	"slices"
)

// CheckClientUsage returns an error with a remedy if the extended key usage of a chain excludes client authentication. Servers apply
// a CA's usage to the certificates below it, so the leaf's issuers are checked too.
func CheckClientUsage(file string, chain []*x509.Certificate) error {
	for i, cert := range chain {
		what := "the certificate"
		if i > 0 {
			if chain[i-1].CheckSignatureFrom(cert) != nil {
				break
			}
			what = fmt.Sprintf("the CA %q", cert.Subject)
		}
		if !allowsClientAuth(cert) {
			return fmt.Errorf("%s in %s lacks the extended key usage clientAuth, so endpoints that verify it will refuse mqedge: "+
				"get a client certificate from a private CA that the endpoints trust, because public CAs no longer issue them", what, file)
		}
	}
	return nil
}

func allowsClientAuth(cert *x509.Certificate) bool {
	unrestricted := len(cert.ExtKeyUsage) == 0 && len(cert.UnknownExtKeyUsage) == 0
	return unrestricted || slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageAny) || slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageClientAuth)
}
