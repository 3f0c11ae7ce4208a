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
	for _, pair := range pairs {
		if s.awaits(pair) {
			pair = KeyPair{CertFile: pair.Interim, KeyFile: pair.Interim}
			if _, err := pair.Load(); err != nil {
				continue
			}
		}
		loadable = append(loadable, pair)
	}
	return loadable
}

// awaits reports whether the store still waits for ACME to write a certificate's file. Once the certificate has been in use, a missing
// file is a load error instead, so that the loaded certificate stays in use.
func (s *Store) awaits(p KeyPair) bool {
	opened := s.reloader != nil // False during the first load.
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
func challengeConfig(hello *tls.ClientHelloInfo, certificateFor func(string) *tls.Certificate) (*tls.Config, error) {
	cert := certificateFor(hello.ServerName)
	if cert == nil {
		return nil, ErrNoAnswer
	}
	return &tls.Config{
		Certificates: []tls.Certificate{*cert}, NextProtos: []string{ChallengeProtocol}, MinVersion: tls.VersionTLS12, SessionTicketsDisabled: true,
	}, nil
}
