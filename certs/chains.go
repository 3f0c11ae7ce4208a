package certs

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"math/big"
	"slices"
	"sync"
	"time"
	"unique"
)

// Chains is what an open connection keeps of its client's verified chains, so that later CRLs can be applied to it: the issuer and serial
// number of each certificate. Only the client's own serial number takes memory for each connection. It is immutable.
type Chains struct {
	serial string                // a DER INTEGER
	issuer unique.Handle[string] // in DER: the issuer's name, and then a SEQUENCE for each chain with the serial number and issuer of each CA
}

// SavedChains are [Chains] on their way to another process, which may have another version. So the encoding must not change.
type SavedChains struct{ Serial, Issuer []byte }

// Save returns nil if c is nil.
func (c *Chains) Save() *SavedChains {
	if c == nil {
		return nil
	}
	return &SavedChains{[]byte(c.serial), []byte(c.issuer.Value())}
}

// Restore returns nil if s is nil.
func (s *SavedChains) Restore() *Chains {
	if s == nil {
		return nil
	}
	return &Chains{string(s.Serial), unique.Make(string(s.Issuer))}
}

// Chains returns the chains of a client after its handshake with the store. They are nil if the store has no CRL, or the client no
// certificate. An error means that the client CAs have changed during the handshake.
func (s *Store) Chains(cs tls.ConnectionState) (*Chains, error) {
	rule := s.current.Load().clients
	if rule == nil || rule.revoked == nil || len(cs.PeerCertificates) == 0 {
		return nil, nil
	}
	chains, err := rule.verifiedChains(cs)
	if err != nil {
		return nil, err
	}
	return encodeChains(chains)
}

// Revoked reports whether the CRLs that are now in use would refuse a client with these chains.
func (s *Store) Revoked(c *Chains) bool {
	rule := s.current.Load().clients
	return rule != nil && rule.revoked != nil && rule.revokes(c)
}

// CRLVersion returns a number that grows whenever [Store.Revoked] may give other results. It is 0 for a store without a CRL.
func (s *Store) CRLVersion() uint64 {
	if s.options.ClientCRLFile == "" {
		return 0
	}
	return s.loads.Load()
}

// verifiedChains returns the chains of a client with a certificate. If the rule has a verifier, crypto/tls knows only those from a ticket.
func (r *clientRule) verifiedChains(cs tls.ConnectionState) ([][]*x509.Certificate, error) {
	switch {
	case len(cs.VerifiedChains) > 0:
		return cs.VerifiedChains, nil
	case r.verifier == nil:
		return nil, errors.New("the client's certificate was not verified")
	}
	return r.verifier.verify(cs.PeerCertificates, "", time.Now())
}

// encodeChains needs at least one chain. All begin with the same certificate.
func encodeChains(chains [][]*x509.Certificate) (*Chains, error) {
	leaf := chains[0][0]
	saved := SavedChains{Serial: encodeSerial(leaf.SerialNumber), Issuer: slices.Clone(leaf.RawIssuer)}
	for _, chain := range chains {
		var cas []byte
		for _, ca := range chain[1:] {
			cas = slices.Concat(cas, encodeSerial(ca.SerialNumber), ca.RawIssuer)
		}
		encoded, err := sequence(cas)
		if err != nil {
			return nil, err
		}
		saved.Issuer = append(saved.Issuer, encoded...)
	}
	return saved.Restore(), nil
}

// issuerVerdict is what the CRLs say about the part of [Chains] that the clients of one CA share.
type issuerVerdict struct {
	name    string // canonical
	revoked bool   // every chain has a revoked CA
}

// issuerVerdicts remembers them, because comparing names takes so long that a million connections would need seconds.
type issuerVerdicts struct {
	mu sync.Mutex
	by map[unique.Handle[string]]issuerVerdict
}

// maxIssuerVerdicts limits the map, because each device may have a CA of its own.
const maxIssuerVerdicts = 4096

// revokes needs a rule with CRLs.
func (r *clientRule) revokes(c *Chains) bool {
	issuer := r.verdicts.of(c.issuer, r.revoked)
	serial, _, ok := readTagged([]byte(c.serial), tagInteger)
	if !ok || len(serial.body) == 0 {
		return issuer.revoked
	}
	id := certificateID{issuer.name, string(decodeSerial(serial.body))}
	return issuer.revoked || r.revoked.listed(id) || r.revoked.above[id] != nil // The last is for a client whose certificate is in the CA file.
}

func (v *issuerVerdicts) of(issuer unique.Handle[string], lists *revocations) issuerVerdict {
	v.mu.Lock()
	defer v.mu.Unlock()
	verdict, known := v.by[issuer]
	if known {
		return verdict
	}
	name, chains := decodeIssuer([]byte(issuer.Value()))
	verdict = issuerVerdict{string(canonicalName(name)), errors.Is(lists.verify(chains), ErrRevoked)}
	if v.by == nil || len(v.by) >= maxIssuerVerdicts {
		v.by = make(map[unique.Handle[string]]issuerVerdict)
	}
	v.by[issuer] = verdict
	return verdict
}

// decodeIssuer returns the issuer's name and the CAs of each chain. These have only an issuer and a serial number.
func decodeIssuer(encoded []byte) (name []byte, chains [][]*x509.Certificate) {
	issuer, lists, _ := readElement(encoded)
	for _, list := range readElements(lists) {
		var chain []*x509.Certificate
		for parts := readElements(list.body); len(parts) >= 2; parts = parts[2:] {
			chain = append(chain, issuedBy(parts[1].full, parts[0].full))
		}
		chains = append(chains, chain)
	}
	return issuer.full, chains
}

func issuedBy(issuer, serial []byte) *x509.Certificate {
	n := new(big.Int)
	asn1.Unmarshal(serial, &n) // encodeSerial has written it
	return &x509.Certificate{RawIssuer: issuer, SerialNumber: n}
}

func encodeSerial(n *big.Int) []byte {
	der, _ := asn1.Marshal(n) // has no error for numbers
	return der
}
