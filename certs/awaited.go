package certs

import (
	"crypto/tls"
	"errors"
	"io/fs"
	"os"
	"slices"
)

// ChallengeProtocol is the only ALPN protocol that an ACME CA offers when it validates a tls-alpn-01 challenge (RFC 8737 section 4).
const ChallengeProtocol = "acme-tls/1"

// loadablePairs returns the key pairs to load now. A pair that ACME has yet to issue is replaced by its [KeyPair].Interim, or left out.
func (s *Store) loadablePairs(pairs []KeyPair) (loadable []KeyPair) {
	for _, p := range pairs {
		if s.awaits(p) {
			p = KeyPair{CertFile: p.Interim, KeyFile: p.Interim}
			if _, err := p.Load(); err != nil {
				continue
			}
		}
		loadable = append(loadable, p)
	}
	return loadable
}

// awaits reports whether the store still waits for a certificate's file to appear. It is false once the certificate has been in use, so
// that deleting the file fails the reload, and the loaded certificate stays in use.
func (s *Store) awaits(p KeyPair) bool {
	opened := s.reloader != nil
	isFromFile := func(c presentedChain) bool { return c.leaf.CertFile == p.CertFile }
	if !p.Awaited || opened && slices.ContainsFunc(s.current.Load().chains, isFromFile) {
		return false
	}
	_, err := os.Stat(p.CertFile)
	return errors.Is(err, fs.ErrNotExist)
}

func isChallenge(hello *tls.ClientHelloInfo) bool {
	return len(hello.SupportedProtos) == 1 && hello.SupportedProtos[0] == ChallengeProtocol
}

// challengeConfig returns the configuration that answers a tls-alpn-01 challenge. It requests no client certificate, since the CA has none.
func challengeConfig(hello *tls.ClientHelloInfo, find func(string) *tls.Certificate) (*tls.Config, error) {
	answer := find(hello.ServerName)
	if answer == nil {
		return nil, ErrNoAnswer
	}
	return &tls.Config{
		Certificates: []tls.Certificate{*answer}, NextProtos: []string{ChallengeProtocol}, MinVersion: tls.VersionTLS12, SessionTicketsDisabled: true,
	}, nil
}
