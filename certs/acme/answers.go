package acme

import (
	"crypto/tls"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
)

// maxChallenges limits the memory of one source. A certificate has at most 100 names.
const maxChallenges = 200

// Challenge is a question of a CA, with the answer. The answer is public.
type Challenge struct {
	Type   string `json:"type"` // tls-alpn-01 or http-01
	Name   string `json:"name"`
	Token  string `json:"token"`
	Answer string `json:"answer"` // the key authorization (RFC 8555 section 8.1)
}

// Answers holds the answers to the challenges of all certificates of this process. The zero value is ready to use.
type Answers struct {
	current atomic.Pointer[answers]

	mu      sync.Mutex
	sources map[string][]Challenge
}

// answers is immutable.
type answers struct {
	byToken      map[string]string
	certificates map[Challenge]*tls.Certificate
	byName       map[string]*tls.Certificate
}

// HTTP returns what to answer to a request for a token (RFC 8555 section 8.3). It never blocks.
func (a *Answers) HTTP(token string) (answer string, ok bool) {
	if now := a.current.Load(); now != nil {
		answer, ok = now.byToken[token]
	}
	return answer, ok
}

// Certificate returns the certificate for a handshake with the protocol acme-tls/1 (RFC 8737), or nil. It never blocks.
func (a *Answers) Certificate(name string) *tls.Certificate {
	if now := a.current.Load(); now != nil {
		return now.byName[name]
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

// rebuild makes the certificates of new challenges. a.mu is held.
func (a *Answers) rebuild() (failed error) {
	before := a.current.Load()
	now := &answers{byToken: map[string]string{}, certificates: map[Challenge]*tls.Certificate{}, byName: map[string]*tls.Certificate{}}
	for _, challenges := range a.sources {
		for _, c := range challenges {
			if c.Type != acme.ChallengeTypeTLSALPN01 {
				now.byToken[c.Token] = c.Answer
				continue
			}
			var made *tls.Certificate
			if before != nil {
				made = before.certificates[c]
			}
			if made == nil {
				var err error
				made, err = acmez.TLSALPN01ChallengeCert(acme.Challenge{Identifier: acme.Identifier{Type: "dns", Value: c.Name}, KeyAuthorization: c.Answer})
				if err != nil {
					failed = err
					continue
				}
			}
			now.certificates[c], now.byName[c.Name] = made, made
		}
	}
	a.current.Store(now)
	return failed
}
