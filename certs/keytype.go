package certs

import (
	"crypto/tls"
	"crypto/x509"

	"github.com/mqedge/mqedge/internal/tlserror"
)

// keyTypeError is the error of a handshake with a client that cannot use the key of the listener's certificate. It has the text of the
// error that it wraps.
type keyTypeError struct {
	error
	keyType string
}

func (e *keyTypeError) Unwrap() error { return e.error }

// WithKeyType wraps the error of a handshake, so that [Remedy] can name the type of key that the client lacks. chain is the certificate
// chain that was chosen for the client, and version is the handshake's TLS version. Any other error is returned unchanged, also that of a
// client that supports only SHA-1, which crypto/tls reports with the same text.
func WithKeyType(err error, hello *tls.ClientHelloInfo, version uint16, chain [][]byte) error {
	text := tlserror.Of(err)
	mayBeSHA1 := version != tls.VersionTLS13 && needsSHA1(hello)
	lacksKeyType := text.Has(tlserror.MLDSANeedsTLS13) || text.Has(tlserror.NoCommonSignatureSchemes) && !mayBeSHA1
	if !lacksKeyType {
		return err
	}
	leaf, parseErr := x509.ParseCertificate(chain[0])
	if parseErr != nil {
		return err
	}
	return &keyTypeError{err, keyType(leaf.PublicKey)}
}

func (e *keyTypeError) remedy() string {
	return "the client needs another type of certificate than " + e.keyType + ": add one for the same names to tls.certificates; " +
		"most clients support RSA or ECDSA P-256"
}
