package certs

import "errors"

// ErrRevoked is wrapped by the handshake error of a client with a revoked certificate. The client gets the alert bad_certificate, the only
// one that crypto/tls can send here.
var ErrRevoked = errors.New("client certificate revoked")

// ErrNoCertificate is the handshake error of a store for which ACME has issued no certificate yet. The client gets internal_error.
var ErrNoCertificate = errors.New("there is no certificate yet")

// ErrNoAnswer means that an ACME CA's handshake asks for a challenge that this edge (mqedge instance) does not know.
var ErrNoAnswer = errors.New("a CA is validating a challenge that this edge does not know: another edge may have ordered the certificate without sharing the challenge")

// ErrOrder means that a chain is sorted wrongly: the key belongs to a certificate other than the first. [KeyPair.Load] wraps it.
var ErrOrder = errors.New("put the server's or client's own certificate first, followed by the CA certificates")

// errKeyMismatch means that the key belongs to none of the certificates of a chain.
var errKeyMismatch = errors.New("configure a certificate and a key that belong together")
