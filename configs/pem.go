package configs

import (
	"crypto/x509"
	"errors"
	"time"

	"github.com/mqedge/mqedge/certs"
)

// keyPair checks a certificate and its key, which are cert_file and key_file below path. Empty names are ignored.
func (c *checker) keyPair(certFile, keyFile, path string, upstream bool) {
	certPath, keyPath := path+".cert_file", path+".key_file"
	chain := c.certificates(certFile, certPath)
	if chain != nil {
		c.expiries(certPath, certs.ChainExpiries(certFile, chain, upstream))
	}
	if upstream {
		if err := certs.CheckClientUsage(certFile, chain); err != nil {
			c.warnf(certPath, "%v", err)
		}
	}
	if keyFile == "" {
		return
	}
	if err := certs.ReadKey(keyFile); err != nil {
		c.errorf(keyPath, "%v", err)
		return
	}
	if chain == nil {
		return
	}
	_, err := certs.KeyPair{CertFile: certFile, KeyFile: keyFile}.Load()
	switch {
	case errors.Is(err, certs.ErrOrder):
		c.errorf(certPath, "%v", err)
	case err != nil:
		c.errorf(keyPath, "%v", err)
	}
}

// issuer warns if a server's certificate seems to lack its intermediate CA. clientCAFile may have the root of a private CA, or be empty.
func (c *checker) issuer(certFile, clientCAFile, path string) {
	chain, _ := certs.ReadCertificates(certFile) // The errors of both files are reported at their keys.
	var known []*x509.Certificate
	if clientCAFile != "" {
		known, _ = certs.LoadCAs(c.files, clientCAFile)
	}
	if err := certs.CheckIssuer(certFile, chain, known); err != nil {
		c.warnf(path, "%v", err)
	}
}

// certificates returns the certificates of a PEM file, or nil after reporting an error.
func (c *checker) certificates(file, path string) []*x509.Certificate {
	if file == "" {
		return nil
	}
	chain, err := certs.ReadCertificates(file)
	if err != nil {
		c.errorf(path, "%v", err)
	}
	return chain
}

// authorities returns the certificates of a file of CAs.
func (c *checker) authorities(file, path string) []*x509.Certificate {
	if file == "" {
		return nil
	}
	cas, err := certs.LoadCAs(c.files, file)
	if err != nil {
		c.errorf(path, "%v", err)
	}
	for _, ca := range cas {
		if err := certs.CheckPublicKey(ca); err != nil {
			c.warnf(path, "%s has a CA whose certificates will be refused: %v", file, err)
		}
	}
	return cas
}

// serverCAs checks a file of CAs by which mqedge verifies the servers that it connects to.
func (c *checker) serverCAs(file, path string) {
	c.expiries(path, certs.CAExpiries(file, c.authorities(file, path), 0, true))
}

// revocationList checks a file of CRLs. If cas is nil, signatures are not checked.
func (c *checker) revocationList(file, caFile, path string, cas []*x509.Certificate, grace time.Duration) {
	lists, err := certs.LoadCRLs(c.files, file, caFile)
	if err != nil {
		c.errorf(path, "%v", err)
		return
	}
	if ca := certs.UncoveredNamesake(lists, cas); ca != nil {
		c.warnf(path, "several CAs are named %s, and the one with the serial number %x has signed no CRL, so none of its certificates is revoked: "+
			"add a CRL that is signed with its key and lists its revoked certificates, if any", ca.Subject, ca.SerialNumber)
	}
	c.expiries(path, certs.CRLExpiries(file, lists, cas, grace))
}

// expiries warns of what has expired in a file, or will do so soon.
func (c *checker) expiries(path string, all certs.Expiries) {
	for _, e := range all.Relevant(c.now) {
		if urgency, message, remedy := e.Check(c.now); urgency != certs.Fine {
			c.warnf(path, "%s: %s", message, remedy)
		}
	}
}
