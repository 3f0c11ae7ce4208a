package configs

import (
	"crypto/x509"
	"errors"
	"time"

	"github.com/mqedge/mqedge/certs"
)

// keyPair checks a certificate and its key, which are cert_file and key_file below path. Empty names are ignored.
func (c *checker) keyPair(certFile, keyFile, path string) {
	certPath, keyPath := path+".cert_file", path+".key_file"
	chain := c.certificates(certFile, certPath)
	if chain != nil {
		leaf := chain[0]
		switch {
		case c.now.After(leaf.NotAfter):
			c.warnf(certPath, "%s expired on %s, so clients will refuse it: renew the certificate", certFile, date(leaf.NotAfter))
		case c.now.Before(leaf.NotBefore):
			c.warnf(certPath, "%s is not valid before %s: clients will refuse it until then", certFile, date(leaf.NotBefore))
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
	cas := c.certificates(file, path)
	var last time.Time
	for _, ca := range cas {
		if err := certs.CheckPublicKey(ca); err != nil {
			c.warnf(path, "%s has a CA whose certificates will be refused: %v", file, err)
		}
		if ca.NotAfter.After(last) {
			last = ca.NotAfter
		}
	}
	if cas != nil && c.now.After(last) {
		c.warnf(path, "every CA in %s has expired, the last on %s: the certificates that they signed will be refused", file, date(last))
	}
	return cas
}

// revocationList checks a file of CRLs. If cas is nil, signatures are not checked.
func (c *checker) revocationList(file, path string, cas []*x509.Certificate) {
	lists, err := certs.ReadCRLs(file, cas)
	if err != nil {
		c.errorf(path, "%v", err)
		return
	}
	for _, list := range lists {
		if !list.NextUpdate.IsZero() && c.now.After(list.NextUpdate) {
			c.warnf(path, "%s contains a revocation list that was due for an update on %s: fetch a new one from the CA",
				file, date(list.NextUpdate))
		}
	}
}

func date(t time.Time) string { return t.UTC().Format(time.DateOnly) }
