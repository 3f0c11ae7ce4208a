package configs

import (
	"crypto/x509"
	"errors"
	"time"

	"github.com/mqedge/mqedge/certs"
)

// The values of isForEndpoints, which says whether a file is for connections from clients or for connections to servers.
const (
	forClients   = false
	forEndpoints = true
)

// checkKeyPair checks a certificate and its key, which are cert_file and key_file below path. Empty names are ignored.
func (c *checker) checkKeyPair(certFile, keyFile, path string, isForEndpoints bool) {
	certPath, keyPath := path+".cert_file", path+".key_file"
	chain := c.loadCertificates(certFile, certPath)
	if chain != nil {
		c.checkExpiries(certPath, certs.ChainExpiries(certFile, chain, isForEndpoints))
	}
	if isForEndpoints {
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

// checkIssuer warns if a server's certificate seems to lack its intermediate CA. clientCAFile may have a private root CA, or be empty.
func (c *checker) checkIssuer(certFile, clientCAFile, path string) {
	chain, _ := certs.ReadCertificates(certFile) // The errors of both files are reported at their keys.
	var known []*x509.Certificate
	if clientCAFile != "" {
		known, _ = certs.LoadCAs(c.files, clientCAFile)
	}
	if err := certs.CheckIssuer(certFile, chain, known); err != nil {
		c.warnf(path, "%v", err)
	}
}

// loadCertificates returns the certificates of a PEM file, or nil after reporting an error.
func (c *checker) loadCertificates(file, path string) []*x509.Certificate {
	if file == "" {
		return nil
	}
	chain, err := certs.ReadCertificates(file)
	if err != nil {
		c.errorf(path, "%v", err)
	}
	return chain
}

// loadCAs returns the certificates of a file of CAs.
func (c *checker) loadCAs(file, path string) []*x509.Certificate {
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

// checkServerCAs checks a file of CAs by which mqedge verifies the servers that it connects to.
func (c *checker) checkServerCAs(file, path string) {
	const noGrace = 0
	c.checkExpiries(path, certs.CAExpiries(file, c.loadCAs(file, path), noGrace, forEndpoints))
}

// checkCRLs checks a file of CRLs. If cas is nil, signatures are not checked.
func (c *checker) checkCRLs(file, caFile, path string, cas []*x509.Certificate, grace time.Duration) {
	lists, err := certs.LoadCRLs(c.files, file, caFile)
	if err != nil {
		c.errorf(path, "%v", err)
		return
	}
	if ca := certs.UncoveredNamesake(lists, cas); ca != nil {
		c.warnf(path, "several CAs are named %s, and the one with the serial number %x has signed no CRL, so none of its certificates is revoked: "+
			"add a CRL that is signed with its key and lists its revoked certificates, if any", ca.Subject, ca.SerialNumber)
	}
	c.checkExpiries(path, certs.CRLExpiries(file, lists, cas, grace))
}

// checkExpiries warns of what has expired in a file, or will do so soon.
func (c *checker) checkExpiries(path string, all certs.Expiries) {
	for _, e := range all.Relevant(c.now) {
		if urgency, message, remedy := e.Check(c.now); urgency != certs.Fine {
			c.warnf(path, "%s: %s", message, remedy)
		}
	}
}
