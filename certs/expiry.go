package certs

import (
	"fmt"
	"time"
)

// mqedge warns before a certificate or a CRL expires. An expiry is [Soon] when less than 21 days and less than 1/4 of the lifetime are
// left. For [Urgent], the limits are 2 days and 1/20. The fractions avoid warnings about short-lived certificates and daily CRLs that are
// renewed in time. ACME clients, for example, renew when a third is left.
const (
	soonPeriod, soonFraction     = 21 * 24 * time.Hour, 4
	urgentPeriod, urgentFraction = 2 * 24 * time.Hour, 20
)

// Urgency is how soon an operator has to act on an [Expiry]. The values are part of the API.
type Urgency string

// The urgencies, in rising order. Their texts sort in the same order, so that max returns the higher one.
const (
	Fine   Urgency = ""
	Soon   Urgency = "soon"   // a warning
	Urgent Urgency = "urgent" // critical: connections fail, or are about to
)

// What is the kind of thing that expires. The values are labels of a metric.
type What string

// The things that expire.
const (
	Certificate  What = "certificate"  // the first certificate of a chain that mqedge presents
	Intermediate What = "intermediate" // any other certificate of such a chain
	CA           What = "ca"           // a CA by which mqedge verifies its peers
	CRL          What = "crl"
)

// Expiry is the period in which a certificate or a CRL is valid.
type Expiry struct {
	What      What
	File      string    // empty for a certificate in memory
	Subject   string    // for a CRL, its issuer
	NotBefore time.Time // for a CRL, its thisUpdate
	NotAfter  time.Time // for a CRL, its nextUpdate
	Upstream  bool      // it is used for connections to endpoints, and not for clients

	key        keyID         // Set only for a CA.
	required   bool          // it is the last client CA to expire, and every client needs a certificate
	grace      time.Duration // how long mqedge accepts a CA after NotAfter
	obsoleteAt time.Time     // after this time it is no longer reported, since probably nobody needs it; zero: never
}

// End returns when the validity ends. It is later than NotAfter for a client CA with [Options].ExpiryGrace.
func (e Expiry) End() time.Time { return e.NotAfter.Add(e.grace) }

// Check returns how urgent the expiry is, a sentence about it, and a remedy. Both texts are empty if it is [Fine]. They contain no
// countdown, and so change only when the validity begins or ends.
func (e Expiry) Check(now time.Time) (urgency Urgency, message, remedy string) {
	left, life := e.End().Sub(now), e.End().Sub(e.NotBefore)
	switch {
	case e.isObsolete(now):
		return Fine, "", ""
	case e.isNotYetValid(now):
		return Urgent, fmt.Sprintf("%s is not valid before %s; until then, %s", e.name(), formatTime(e.NotBefore), e.effect()),
			"check the clock of this host, or use the previous certificate until then"
	case left < min(urgentPeriod, life/urgentFraction):
		urgency = Urgent
	case left < min(soonPeriod, life/soonFraction):
		urgency = Soon
	}
	// An expired CRL stays in use and locks nobody out, so Urgent becomes Soon, and Soon becomes Fine.
	if e.What == CRL {
		urgency = map[Urgency]Urgency{Urgent: Soon}[urgency]
	}
	if urgency == Fine {
		return Fine, "", ""
	}
	return urgency, e.message(now), e.remedy()
}

// Essential reports whether connections are assumed to depend on the expiring item. It is false only for a client CA that may be unused.
func (e Expiry) Essential() bool { return e.What != CA || e.Upstream || e.required }

// neededByAllPeers reports whether a certificate of a presented chain is the leaf or the intermediate CA that issued it. In a chain, only
// those two never become obsolete.
func (e Expiry) neededByAllPeers() bool { return e.obsoleteAt.IsZero() }

func (e Expiry) isObsolete(now time.Time) bool {
	return !e.obsoleteAt.IsZero() && now.After(e.obsoleteAt)
}

// isNotYetValid reports whether a certificate that every peer needs is not valid yet. Trusted CAs do not count, because they are often
// distributed in advance.
func (e Expiry) isNotYetValid(now time.Time) bool {
	return now.Before(e.NotBefore) && (e.What == Certificate || e.What == Intermediate) && e.neededByAllPeers()
}

func (e Expiry) message(now time.Time) string {
	verb, conjunction := "expires", "; from then on, "
	if now.After(e.End()) {
		verb, conjunction = "expired", ", so "
	}
	if e.grace > 0 {
		return fmt.Sprintf("tls.client_expiry_grace for %s %s on %s%s%s", e.name(), verb, formatTime(e.End()), conjunction, e.effect())
	}
	return fmt.Sprintf("%s %s on %s%s%s", e.name(), verb, formatTime(e.End()), conjunction, e.effect())
}

func (e Expiry) name() string {
	name := map[What]string{Certificate: "the certificate", Intermediate: "the CA certificate", CA: "the CA", CRL: "the CRL of"}[e.What]
	if e.Subject != "" { // ACME certificates may have only alternative names.
		name += " " + e.Subject
	}
	if e.File != "" {
		name += " in " + e.File
	}
	return name
}

func (e Expiry) effect() string {
	peers := "clients"
	if e.Upstream {
		peers = "endpoints"
	}
	switch {
	case e.What == CRL:
		return "later revocations are unknown, although the list stays in use"
	case e.What == CA:
		return peers + " with its certificates are refused"
	case e.neededByAllPeers():
		return peers + " reject the certificate"
	}
	return peers + " that depend on it reject the chain"
}

func (e Expiry) remedy() string {
	switch {
	case e.What == Certificate:
		return "renew the certificate"
	case e.What == CRL:
		return "fetch a current list from the CA"
	case e.What == CA:
		return "add the CA's renewed certificate to the file, or remove the CA if none of its certificates is in use"
	case e.neededByAllPeers():
		return "replace it in the file with the CA's renewed certificate, or get a new chain from the CA"
	}
	return "replace it in the file with the CA's renewed certificate, or remove it if it is a root or a cross-signature that nobody needs"
}

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02 at 15:04 UTC") }
