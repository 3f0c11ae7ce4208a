package certs

import (
	"bytes"
	"cmp"
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/mqedge/mqedge/certs/rsasign"
	"github.com/mqedge/mqedge/internal/shellword"
	"github.com/mqedge/mqedge/internal/tlserror"
)

// ReadCertificates returns the certificates of a PEM file, at least one. Other blocks are allowed, but a damaged block is an error that
// names its line.
func ReadCertificates(name string) ([]*x509.Certificate, error) {
	f, err := readFile(name)
	if err != nil {
		return nil, err
	}
	return f.certificates()
}

func (f file) certificates() ([]*x509.Certificate, error) {
	if err := f.checkBinaryFormat(certificate); err != nil {
		return nil, err
	}
	blocks, err := f.blocks()
	if err != nil {
		return nil, err
	}
	var certs []*x509.Certificate
	var places []place
	for _, b := range blocks {
		switch b.Type {
		case "CERTIFICATE":
			cert, err := x509.ParseCertificate(b.Bytes)
			if err != nil {
				remedy := cmp.Or(Remedy(err), "copy it again, or remove it")
				return nil, fmt.Errorf("%s %v cannot be parsed (%s): %s", f.name, b.at, strings.TrimPrefix(err.Error(), "x509: "), remedy)
			}
			certs, places = append(certs, cert), append(places, b.at)
		case "TRUSTED CERTIFICATE":
			return nil, fmt.Errorf("%s %v is in a format that only OpenSSL reads: convert it to a CERTIFICATE block with openssl x509 -in %s",
				f.name, b.at, shellword.Path(f.name))
		}
	}
	if len(certs) == 0 {
		return nil, f.missingKindError(certificate, blocks)
	}
	if i := indexOfDamaged(certs); i >= 0 {
		return nil, fmt.Errorf("%s %v has an invalid signature, so it or its CA's certificate is damaged: copy both again", f.name, places[i])
	}
	return certs, nil
}

// ReadKey checks that a PEM file contains a private key that is not encrypted.
func ReadKey(name string) error {
	f, err := readFile(name)
	if err != nil {
		return err
	}
	_, err = f.privateKey()
	return err
}

// HasKey reports whether a file can be read and has a PEM block with a private key, even one that is encrypted or damaged.
func HasKey(name string) bool {
	f, err := readFile(name)
	return err == nil && bytes.Contains(f.data, []byte("PRIVATE KEY"))
}

// privateKey returns the first key of the file.
func (f file) privateKey() (*pem.Block, error) {
	if err := f.checkBinaryFormat(privateKey); err != nil {
		return nil, err
	}
	blocks, err := f.blocks()
	if err != nil {
		return nil, err
	}
	for _, b := range blocks {
		switch {
		case b.Type == "ENCRYPTED PRIVATE KEY" || b.Headers["DEK-Info"] != "":
			return nil, fmt.Errorf("%s is encrypted, and mqedge cannot ask for a passphrase: decrypt it with openssl pkey %s", f.name, inAndOut(f.name, ".new"))
		case strings.HasSuffix(b.Type, "PRIVATE KEY"):
			return b.Block, f.checkKeyForm(b.Bytes)
		}
	}
	return nil, f.missingKindError(privateKey, blocks)
}

// Load reads the chain and its key, and checks that they match. The result has its Leaf set.
func (p KeyPair) Load() (*tls.Certificate, error) {
	pair, err := p.loadOnce()
	if errors.Is(err, errKeyMismatch) { // Kubernetes replaces both files in one step, which may have come between the two reads.
		return p.loadOnce()
	}
	return pair, err
}

func (p KeyPair) loadOnce() (*tls.Certificate, error) {
	cert, key := file{"the certificate in memory", p.CertPEM}, file{"the key in memory", p.KeyPEM}
	if p.CertFile != "" || p.KeyFile != "" {
		if p.CertFile == "" {
			return nil, fmt.Errorf("key %s has no certificate file: add one", p.KeyFile)
		}
		if p.KeyFile == "" {
			return nil, fmt.Errorf("certificate %s has no key file: add one", p.CertFile)
		}
		var err error
		if cert, err = readFile(p.CertFile); err != nil {
			return nil, err
		}
		if p.KeyFile == p.CertFile { // A second read could find the key of a renewed certificate.
			key = cert
		} else if key, err = readFile(p.KeyFile); err != nil {
			return nil, err
		}
	}
	chain, err := cert.certificates()
	if err != nil {
		return nil, err
	}
	private, err := key.privateKey()
	if err != nil {
		return nil, err
	}
	pair, err := joinPair(chain, private)
	if err == nil {
		return pair, nil
	}
	for i := range chain[1:] { // Is the chain in the wrong order?
		if _, err := joinPair(chain[i+1:], private); err == nil {
			return nil, fmt.Errorf("%s begins with the certificate of %q, but %s is the key of certificate number %d in that file: %w",
				cert.name, chain[0].Subject, key.name, i+2, ErrOrder)
		}
	}
	if tlserror.Of(err).Has(tlserror.KeyMismatch) {
		return nil, fmt.Errorf("%s is not the key of %s: %w", key.name, cert.name, errKeyMismatch)
	}
	if tlserror.Of(err).Has(tlserror.UnparsableKey) { // Go 1.27 appends the state of its ASN.1 parser, which does not help an operator.
		return nil, fmt.Errorf("%s cannot be used with %s: failed to parse private key", key.name, cert.name)
	}
	return nil, fmt.Errorf("%s cannot be used with %s: %s", key.name, cert.name, strings.TrimPrefix(err.Error(), "tls: "))
}

// loadForHandshakes is Load with the fastest signer for the key.
func (p KeyPair) loadForHandshakes(log *slog.Logger) (*tls.Certificate, error) {
	cert, err := p.Load()
	if err != nil {
		return nil, err
	}
	if key, isECDSA := cert.PrivateKey.(*ecdsa.PrivateKey); isECDSA {
		cert.PrivateKey = handshakeECDSA{key}
		return cert, nil
	}
	cert.PrivateKey = rsasign.Wrap(cert.PrivateKey, log)
	return cert, nil
}

// joinPair builds a tls.Certificate. It encodes the parsed blocks again, so that crypto/tls cannot read the files differently.
func joinPair(chain []*x509.Certificate, key *pem.Block) (*tls.Certificate, error) {
	var text bytes.Buffer
	for _, cert := range chain {
		text.Write(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw}))
	}
	pair, err := tls.X509KeyPair(text.Bytes(), pem.EncodeToMemory(&pem.Block{Type: key.Type, Bytes: key.Bytes}))
	return &pair, err
}
