package certs

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"slices"
	"time"
)

const (
	// maxExpiriesOfFile limits the expiries that are reported for one file, because each device may have a CA of its own.
	maxExpiriesOfFile = 10

	// An upstream's CA file with more than maxPrivateCAs is assumed to be a copy of the system's roots. Most of those are not needed, so
	// only the last to expire is reported.
	maxPrivateCAs = 50
)

// Values of isForEndpoints.
const forClients, forEndpoints = false, true

// Expiries lists when the certificates or CRLs of one file expire, the earliest first.
//
// Files often contain certificates that nobody needs any more. If mqedge cannot tell whether a certificate is needed, it sets obsoleteAt
// to three weeks (soonPeriod) after the expiry. An obsolete certificate is no longer reported.
type Expiries []Expiry

// ChainExpiries returns the expiries of a chain that mqedge presents, which begins with the leaf. Every peer needs the leaf and the
// intermediate CA that issued it. The other CAs become obsolete, because a peer may have its own root, or need no cross-signature.
func ChainExpiries(file string, chain []*x509.Certificate, isForEndpoints bool) Expiries {
	leaf := chain[0]
	all := Expiries{expiryOf(Certificate, file, leaf, isForEndpoints)}
	for _, ca := range mergeRenewed(chain[1:]) {
		e := expiryOf(Intermediate, file, ca, isForEndpoints)
		issuedLeaf := bytes.Equal(canonicalName(ca.RawSubject), canonicalName(leaf.RawIssuer))
		isRoot := bytes.Equal(ca.RawSubject, ca.RawIssuer)
		if !issuedLeaf || isRoot {
			e.obsoleteAt = e.End().Add(soonPeriod)
		}
		all = append(all, e)
	}
	return all.sortInPlace()
}

// CAExpiries returns the expiries of a file of CAs. grace is how long mqedge still accepts an expired CA. All CAs but the last to expire
// become obsolete.
func CAExpiries(file string, cas []*x509.Certificate, grace time.Duration, isForEndpoints bool) Expiries {
	var all Expiries
	for _, ca := range mergeRenewed(cas) {
		e := expiryOf(CA, file, ca, isForEndpoints)
		e.key, e.grace = keyIDOf(ca), grace
		e.obsoleteAt = e.End().Add(soonPeriod)
		all = append(all, e)
	}
	if len(all) == 0 {
		return nil
	}
	last := len(all) - 1
	all.sortInPlace()[last].obsoleteAt = time.Time{} // Never obsolete.
	if isForEndpoints && len(all) > maxPrivateCAs {
		return all[last:]
	}
	return all
}

// CRLExpiries returns the expiry of the latest list of each issuer. A list is obsolete once its issuer is no longer accepted.
func CRLExpiries(file string, lists []CRLStatus, cas []*x509.Certificate, grace time.Duration) Expiries {
	acceptedUntil := map[keyID]time.Time{}
	for _, ca := range cas {
		if key, end := keyIDOf(ca), ca.NotAfter.Add(grace); end.After(acceptedUntil[key]) {
			acceptedUntil[key] = end
		}
	}
	latest := map[keyID]CRLStatus{}
	for _, list := range lists {
		if list.NextUpdate.After(latest[list.signer].NextUpdate) {
			latest[list.signer] = list
		}
	}
	var all Expiries
	for key, list := range latest {
		all = append(all, Expiry{What: CRL, File: file, Subject: list.Issuer, NotBefore: list.ThisUpdate, NotAfter: list.NextUpdate, obsoleteAt: acceptedUntil[key]})
	}
	return all.sortInPlace()
}

// Relevant returns the earliest few expiries that are not obsolete. The caller owns the result.
func (all Expiries) Relevant(now time.Time) []Expiry {
	var relevant []Expiry
	for _, e := range all {
		if !e.isObsolete(now) && len(relevant) < maxExpiriesOfFile {
			relevant = append(relevant, e)
		}
	}
	return relevant
}

func (all Expiries) sortInPlace() Expiries {
	slices.SortStableFunc(all, func(a, b Expiry) int {
		return cmp.Or(a.NotAfter.Compare(b.NotAfter), cmp.Compare(a.Subject, b.Subject))
	})
	return all
}

func expiryOf(what What, file string, cert *x509.Certificate, isForEndpoints bool) Expiry {
	return Expiry{What: what, File: file, Subject: cert.Subject.String(), NotBefore: cert.NotBefore, NotAfter: cert.NotAfter, Upstream: isForEndpoints}
}

// mergeRenewed merges the certificates that have the same name and key into one copy, from the earliest NotBefore to the latest NotAfter.
func mergeRenewed(cas []*x509.Certificate) []*x509.Certificate {
	var distinct []*x509.Certificate
	byIdentity := map[string]*x509.Certificate{}
	for _, ca := range cas {
		identity := string(canonicalName(ca.RawSubject)) + string(ca.RawSubjectPublicKeyInfo)
		merged := byIdentity[identity]
		if merged == nil {
			merged = new(*ca)
			byIdentity[identity], distinct = merged, append(distinct, merged)
		}
		if ca.NotBefore.Before(merged.NotBefore) {
			merged.NotBefore = ca.NotBefore
		}
		if ca.NotAfter.After(merged.NotAfter) {
			merged.NotAfter = ca.NotAfter
		}
	}
	return distinct
}
