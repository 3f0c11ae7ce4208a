package configs

import (
	"crypto/x509"
	"fmt"
	"strings"

	"github.com/mqedge/mqedge/certs"
)

// checkHiddenACMENames warns of each file that clients get instead of the automatic certificate. Operators who add tls.acme usually stop
// renewing such a file. It is no error, because the file is needed until the CA has issued the certificate.
func (c *checker) checkHiddenACMENames(t *TLS, path string) {
	for i, file := range t.Certificates {
		chain, err := certs.ReadCertificates(file.CertFile)
		if err != nil {
			continue // checkKeyPair has reported it.
		}
		name, clients := t.ACME.hiddenBy(chain[0], i == 0)
		if name == "" {
			continue
		}
		c.warnf(fmt.Sprintf("%s.certificates[%d].cert_file", path, i),
			"%s get this file instead of the certificate of tls.acme for %s, even after the file has expired: keep renewing it, or remove it "+
				"once `mqedge status` shows that the new certificate is issued, if all devices accept its CA, key type and names", clients, name)
	}
}

// hiddenBy returns the first name for which a file's certificate takes precedence, and describes the clients that get it. The name is empty
// if there is none. isDefault is true for a listener's first file.
func (a *ACME) hiddenBy(leaf *x509.Certificate, isDefault bool) (name, clients string) {
	// If both certificates have the name, clients that support ECDSA get the one with an ECDSA key.
	onlyACMEHasECDSA := strings.HasPrefix(a.KeyType, "ecdsa") && leaf.PublicKeyAlgorithm != x509.ECDSA
	for _, name := range a.Names {
		switch exactly, byWildcard := certs.Covers(leaf, name); {
		case exactly && onlyACMEHasECDSA:
			return name, "clients that do not support ECDSA"
		case exactly:
			return name, "clients"
		case byWildcard && isDefault:
			return name, "clients that send no server name (SNI)"
		}
	}
	return "", ""
}
