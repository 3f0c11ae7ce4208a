package certs

import (
	"crypto/x509"
	"slices"
)

// certificateID identifies a certificate as CRLs do: by the canonical name of its issuer, and by its serial number as in [serials].
type certificateID struct{ issuer, serial string }

func idOf(cert *x509.Certificate) certificateID {
	return certificateID{string(canonicalName(cert.RawIssuer)), string(serialBytes(cert.SerialNumber))}
}

// hierarchy has the issuers of each CA of a file, as far as they are in that file. A root has none. A CA has several if the certificate of its
// issuer was renewed or cross-signed.
//
// crypto/x509 ends a chain at any CA of the file, so verified chains do not show the CAs above it.
type hierarchy map[*x509.Certificate][]*x509.Certificate

func newHierarchy(cas []*x509.Certificate) hierarchy {
	h, named := hierarchy{}, bySubject(cas)
	for _, ca := range cas {
		for _, issuer := range named[string(canonicalName(ca.RawIssuer))] {
			if !wrongSignature(ca, issuer) {
				h[ca] = append(h[ca], issuer)
			}
		}
		if slices.Contains(h[ca], ca) { // self-signed
			delete(h, ca)
		}
	}
	return h
}

// revokedAbove returns a revoked CA above ca, or nil if there is none or if another path leads to a root without one.
func (h hierarchy) revokedAbove(ca *x509.Certificate, listed func(certificateID) bool) *x509.Certificate {
	var revoked *x509.Certificate
	reached := []*x509.Certificate{ca}
	for i := 0; i < len(reached); i++ {
		issuers := h[reached[i]]
		if len(issuers) == 0 {
			return nil
		}
		for _, issuer := range issuers {
			switch {
			case listed(idOf(issuer)):
				revoked = issuer
			case !slices.Contains(reached, issuer): // cross-signed CAs can form a cycle
				reached = append(reached, issuer)
			}
		}
	}
	return revoked
}

// isContinued reports whether another chain begins with all certificates of this one and goes on to higher CAs.
func isContinued(chain []*x509.Certificate, chains [][]*x509.Certificate) bool {
	same := func(a, b *x509.Certificate) bool { return idOf(a) == idOf(b) }
	return slices.ContainsFunc(chains, func(other []*x509.Certificate) bool {
		return len(other) > len(chain) && slices.EqualFunc(chain, other[:len(chain)], same)
	})
}
