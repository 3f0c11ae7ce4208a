package acme

import (
	"crypto/tls"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
)

// maxChallenges limits the length of each list in Answers.sources. A certificate has at most 100 names.
const maxChallenges = 200

// Challenge is a pending ACME challenge with its answer. The answer is not secret.
type Challenge struct {
	Type   string `json:"type"` // tls-alpn-01 or http-01
	Name   string `json:"name"`
	Token  string `json:"token"`
	Answer string `json:"answer"` // the key authorization (RFC 8555 section 8.1)
}

// Answers holds the answers to all pending challenges, for the listeners to serve to the CA. The zero value is ready to use.
type Answers struct {
	current atomic.Pointer[answerIndex]

	mu      sync.Mutex
	sources map[string][]Challenge // By peerSource or fileSource.
}

const peerSource = "peers" // gossip

func fileSource(path string) string { return "file " + path }

// answerIndex is an immutable index of the challenges of all sources.
type answerIndex struct {
	byToken      map[string]string
	certificates map[Challenge]*tls.Certificate
	byName       map[string]*tls.Certificate
}

// HTTP returns the response body for an http-01 token (RFC 8555 section 8.3). It never blocks.
func (a *Answers) HTTP(token string) (answer string, ok bool) {
	if index := a.current.Load(); index != nil {
		answer, ok = index.byToken[token]
	}
	return answer, ok
}

// Certificate returns the certificate for a handshake with the protocol acme-tls/1 (RFC 8737), or nil. It never blocks.
func (a *Answers) Certificate(name string) *tls.Certificate {
	if index := a.current.Load(); index != nil {
		return index.byName[name]
	}
	return nil
}

// set replaces the challenges of a source.
func (a *Answers) set(source string, challenges []Challenge) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	challenges = slices.Clone(challenges[:min(len(challenges), maxChallenges)])
	if slices.Equal(a.sources[source], challenges) {
		return nil
	}
	if a.sources == nil {
		a.sources = make(map[string][]Challenge)
	}
	a.sources[source] = challenges
	if len(challenges) == 0 {
		delete(a.sources, source)
	}
	return a.rebuild()
}

// rebuild replaces the index, and creates a certificate for each new tls-alpn-01 challenge. a.mu must be held.
func (a *Answers) rebuild() (lastErr error) {
	previous := a.current.Load()
	index := &answerIndex{byToken: map[string]string{}, certificates: map[Challenge]*tls.Certificate{}, byName: map[string]*tls.Certificate{}}
	for _, challenges := range a.sources {
		for _, c := range challenges {
			if c.Type != acme.ChallengeTypeTLSALPN01 {
				index.byToken[c.Token] = c.Answer
				continue
			}
			var cert *tls.Certificate
			if previous != nil {
				cert = previous.certificates[c]
			}
			if cert == nil {
				var err error
				cert, err = acmez.TLSALPN01ChallengeCert(acme.Challenge{Identifier: acme.Identifier{Type: "dns", Value: c.Name}, KeyAuthorization: c.Answer})
				if err != nil {
					lastErr = err
					continue
				}
			}
			index.certificates[c], index.byName[c.Name] = cert, cert
		}
	}
	a.current.Store(index)
	return lastErr
}
