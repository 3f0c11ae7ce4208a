package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"time"
)

// errNegativeSerial is that of crypto/x509, which reports it only if GODEBUG does not contain x509negativeserial=1. The setting is for the
// whole process, so stores without legacy check it themselves.
var errNegativeSerial = errors.New("x509: negative serial number")

// clientRule verifies client certificates beyond what crypto/tls does.
type clientRule struct {
	legacy   bool
	verifier *verifier      // nil: crypto/tls verifies
	revoked  *revocations   // nil: none
	keys     map[keyID]bool // The keys of the client CAs.
	issuers  decodedIssuers // Those of open connections, for revoked.
}

// trusts reports whether a client CA has that key. r may be nil.
func (r *clientRule) trusts(key keyID) bool { return r != nil && r.keys[key] }

// verify implements tls.Config.VerifyConnection, which every handshake calls, including those that resume a session.
func (r *clientRule) verify(cs tls.ConnectionState) error {
	if len(cs.PeerCertificates) == 0 {
		return nil
	}
	if err := checkSerials(cs.PeerCertificates, r.legacy); err != nil {
		return err
	}
	chains := cs.VerifiedChains
	if r.verifier != nil && (!cs.DidResume || len(chains) == 0) { // otherwise they are from a ticket of sessions
		var err error
		if chains, err = r.verifier.verify(cs.PeerCertificates, "", time.Now()); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: cs.PeerCertificates, Err: err}
		}
	}
	if r.revoked == nil {
		return nil
	}
	return r.revoked.verify(chains)
}

// grace is for how long certificates are accepted after their expiry.
func (r *clientRule) grace() time.Duration {
	if r.verifier == nil {
		return 0
	}
	return r.verifier.grace
}

func checkSerials(certs []*x509.Certificate, legacy bool) error {
	for _, cert := range certs {
		if !legacy && cert.SerialNumber.Sign() < 0 {
			return &tls.CertificateVerificationError{UnverifiedCertificates: certs, Err: errNegativeSerial}
		}
	}
	return nil
}

// endpointRule verifies the certificate of an endpoint.
type endpointRule struct {
	legacy     bool
	verifier   *verifier // nil: crypto/tls verifies
	commonName bool      // accept it in place of a subject alternative name
}

// applyTo makes the rule that of a configuration for one connection.
func (r *endpointRule) applyTo(config *tls.Config) {
	name := config.ServerName
	verifier := r.verifier
	if name == "" { // crypto/tls refuses that
		verifier = nil
	}
	config.InsecureSkipVerify = verifier != nil // because VerifyConnection verifies
	config.VerifyConnection = func(cs tls.ConnectionState) error {
		if cs.DidResume { // then it was verified for the session, and crypto/tls has checked that it has not expired
			return nil
		}
		if err := checkSerials(cs.PeerCertificates, r.legacy); err != nil || verifier == nil {
			return err
		}
		presented := cs.PeerCertificates
		if r.commonName {
			presented = append([]*x509.Certificate{withCommonName(presented[0])}, presented[1:]...)
		}
		if _, err := verifier.verify(presented, name, time.Now()); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: cs.PeerCertificates, Err: err}
		}
		return nil
	}
}
