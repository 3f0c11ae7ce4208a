package certs

import (
	"crypto/tls"
	"errors"
	"io/fs"
	"os"
	"slices"
)

// ChallengeProtocol is the only protocol that a CA offers when it asks for the answer to a challenge (RFC 8737 section 4).
const ChallengeProtocol = "acme-tls/1"

// present returns the certificates that can be loaded now. An awaited one is replaced by its interim one, or left out.
func (s *Store) present(pairs []KeyPair) (present []KeyPair) {
	for _, p := range pairs {
		if s.awaits(p) {
			p = KeyPair{CertFile: p.Interim, KeyFile: p.Interim}
			if _, err := p.Load(); err != nil {
				continue
			}
		}
		present = append(present, p)
	}
	return present
}

// awaits reports whether a certificate does not exist yet. One that was in use must not go: its absence is an error, and it stays in use.
func (s *Store) awaits(p KeyPair) bool {
	if !p.Awaited || s.reloader != nil && slices.ContainsFunc(s.current.Load().chains, func(c presented) bool { return c.leaf.CertFile == p.CertFile }) {
		return false
	}
	_, err := os.Stat(p.CertFile)
	return errors.Is(err, fs.ErrNotExist)
}

func asksForAnswer(hello *tls.ClientHelloInfo) bool {
	return len(hello.SupportedProtos) == 1 && hello.SupportedProtos[0] == ChallengeProtocol
}

// answerTo returns the configuration for a CA, which has no client certificate.
func answerTo(hello *tls.ClientHelloInfo, find func(string) *tls.Certificate) (*tls.Config, error) {
	answer := find(hello.ServerName)
	if answer == nil {
		return nil, ErrNoAnswer
	}
	return &tls.Config{
		Certificates: []tls.Certificate{*answer}, NextProtos: []string{ChallengeProtocol}, MinVersion: tls.VersionTLS12, SessionTicketsDisabled: true,
	}, nil
}
