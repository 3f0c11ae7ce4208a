package certs

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"slices"
)

// keyID is a truncated hash of a certificate's canonical subject and public key. It distinguishes CAs with the same name. The zero value
// means that the key is unknown. That happens if the certificate was rebuilt from a session ticket, and for some inherited [Chains].
type keyID [16]byte

func keyIDOf(cert *x509.Certificate) keyID {
	if bytes.Equal(cert.RawSubjectPublicKeyInfo, placeholderKey) {
		return keyID{}
	}
	sum := sha256.Sum256(slices.Concat(canonicalName(cert.RawSubject), cert.RawSubjectPublicKeyInfo))
	return keyID(sum[:len(keyID{})])
}

// certificateID identifies a certificate by the canonical name of its issuer, its serial number ([serialBytes]), and its own key.
type certificateID struct {
	issuer, serial string
	key            keyID
}

func idOf(cert *x509.Certificate) certificateID {
	return certificateID{string(canonicalName(cert.RawIssuer)), string(serialBytes(cert.SerialNumber)), keyIDOf(cert)}
}

func idsOf(chains [][]*x509.Certificate) [][]certificateID {
	ids := make([][]certificateID, len(chains))
	for i, chain := range chains {
		for _, cert := range chain {
			ids[i] = append(ids[i], idOf(cert))
		}
	}
	return ids
}

// hierarchy maps each CA of a CA file to its issuers in the same file. A root has none. A CA has several issuers if its issuer's
// certificate was renewed or cross-signed.
//
// crypto/x509 trusts every CA of the file, so a verified chain can end at an intermediate CA. CRL checks use the hierarchy to find a
// revoked CA above the end of the chain.
type hierarchy map[*x509.Certificate][]*x509.Certificate

func newHierarchy(cas []*x509.Certificate) hierarchy {
	h, named := hierarchy{}, bySubject(cas)
	for _, ca := range cas {
		for _, issuer := range named[string(canonicalName(ca.RawIssuer))] {
			if !hasWrongSignature(ca, issuer) {
				h[ca] = append(h[ca], issuer)
			}
		}
		if slices.Contains(h[ca], ca) { // self-signed
			delete(h, ca)
		}
	}
	return h
}

// revokedAtOrAbove returns ca if it is revoked, or else a revoked CA above it. It returns nil if some path to a root has no revoked CA.
func (h hierarchy) revokedAtOrAbove(ca *x509.Certificate, r *revocations) *x509.Certificate {
	var revoked *x509.Certificate
	reached := []*x509.Certificate{ca}
	for i := 0; i < len(reached); i++ {
		cert := reached[i]
		id, issuers := idOf(cert), h[cert]
		revokedBy := func(issuer *x509.Certificate) bool { return r.listed(id, keyIDOf(issuer)) }
		if inOwnCRL := r.listed(id, id.key); inOwnCRL || slices.ContainsFunc(issuers, revokedBy) {
			revoked = cert
			continue
		}
		if len(issuers) == 0 {
			return nil
		}
		for _, issuer := range issuers {
			if !slices.Contains(reached, issuer) { // Cross-signed CAs can form a cycle.
				reached = append(reached, issuer)
			}
		}
	}
	return revoked
}

// isPrefixOfAnother reports whether another chain begins with all certificates of this one and goes on to higher CAs.
func isPrefixOfAnother(chain []certificateID, chains [][]certificateID) bool {
	return slices.ContainsFunc(chains, func(other []certificateID) bool {
		return len(other) > len(chain) && slices.Equal(chain, other[:len(chain)])
	})
}
