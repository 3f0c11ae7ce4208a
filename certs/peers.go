package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"time"
)

// errNegativeSerial has the text with which crypto/x509 rejects a negative serial number. The Legacy option accepts such numbers, and needs
// GODEBUG=x509negativeserial=1. GODEBUG turns Go's check off for the whole process, so checkSerials repeats it where Legacy is off.
var errNegativeSerial = errors.New("x509: negative serial number")

// clientCertPolicy verifies client certificates beyond what crypto/tls does.
type clientCertPolicy struct {
	legacy     bool           // The Legacy option is set.
	verifier   *verifier      // nil: crypto/tls verifies
	revoked    *revocations   // nil without a CRL file
	keys       map[keyID]bool // The keys of the client CAs.
	chainCache decodedIssuers // For checking open connections against the CRLs.
}

// trusts reports whether a client CA has that key. p may be nil.
func (p *clientCertPolicy) trusts(key keyID) bool { return p != nil && p.keys[key] }

// verify implements tls.Config.VerifyConnection, which every handshake calls, including those that resume a session.
func (p *clientCertPolicy) verify(cs tls.ConnectionState) error {
	if len(cs.PeerCertificates) == 0 {
		return nil
	}
	if err := checkSerials(cs.PeerCertificates, p.legacy); err != nil {
		return err
	}
	chains := cs.VerifiedChains
	chainsFromTicket := cs.DidResume && len(chains) > 0 // They were verified when the ticket was issued.
	if p.verifier != nil && !chainsFromTicket {
		var err error
		if chains, err = p.verifier.verify(cs.PeerCertificates, anyHostName, time.Now()); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: cs.PeerCertificates, Err: err}
		}
	}
	if p.revoked == nil {
		return nil
	}
	return p.revoked.verify(chains)
}

// grace returns how long certificates are accepted after their expiry.
func (p *clientCertPolicy) grace() time.Duration {
	if p.verifier == nil {
		return 0
	}
	return p.verifier.grace
}

func checkSerials(certs []*x509.Certificate, legacy bool) error {
	for _, cert := range certs {
		if !legacy && cert.SerialNumber.Sign() < 0 {
			return &tls.CertificateVerificationError{UnverifiedCertificates: certs, Err: errNegativeSerial}
		}
	}
	return nil
}

// endpointCertPolicy verifies the certificate of an endpoint.
type endpointCertPolicy struct {
	legacy     bool
	verifier   *verifier // nil: crypto/tls verifies
	commonName bool      // accept the common name in place of a subject alternative name
}

// applyTo installs the policy in the configuration of one connection.
func (p *endpointCertPolicy) applyTo(config *tls.Config) {
	name := config.ServerName
	verifier := p.verifier
	if name == "" { // Leave InsecureSkipVerify off, so that crypto/tls refuses the missing name.
		verifier = nil
	}
	config.InsecureSkipVerify = verifier != nil // because VerifyConnection verifies
	config.VerifyConnection = func(cs tls.ConnectionState) error {
		if cs.DidResume { // The certificate was verified in the full handshake, and crypto/tls has checked its expiry.
			return nil
		}
		if err := checkSerials(cs.PeerCertificates, p.legacy); err != nil || verifier == nil {
			return err
		}
		presented := cs.PeerCertificates
		if p.commonName {
			presented = append([]*x509.Certificate{withCommonName(presented[0])}, presented[1:]...)
		}
		if _, err := verifier.verify(presented, name, time.Now()); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: cs.PeerCertificates, Err: err}
		}
		return nil
	}
}
