package certs

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"time"
)

// Status is what a store uses and whether its files are still good.
type Status struct {
	Name         string              `json:"name"`
	Certificates []CertificateStatus `json:"certificates"`
	CAs          int                 `json:"cas"` // those that the peer's certificate may come from; 0: none, or the system's
	CRLs         []CRLStatus         `json:"crls"`
	Exceptions   []string            `json:"exceptions,omitempty"` // what is accepted although it is insecure
	LoadedAt     time.Time           `json:"loaded_at"`            // when what is in use was loaded

	// Expiries has the chains, CAs and CRLs that are in use, without what is obsolete. Most of them are [Fine].
	Expiries []Expiry `json:"-"`

	// Error says why the files as they are now cannot be used; what was loaded before them is in use. Empty: all is good.
	Error      string    `json:"error"`
	ErrorSince time.Time `json:"error_since,omitzero"`
}

// CertificateStatus describes the leaf of one certificate chain.
type CertificateStatus struct {
	CertFile  string    `json:"file"` // empty for one in memory
	KeyFile   string    `json:"key_file"`
	Subject   string    `json:"subject"`
	Names     []string  `json:"names"` // DNS names, by which it is chosen, and IP addresses
	Issuer    string    `json:"issuer"`
	Serial    string    `json:"serial"` // hexadecimal
	NotBefore time.Time `json:"not_before"`
	NotAfter  time.Time `json:"not_after"`
	KeyType   string    `json:"key_type"`

	ChainNotAfter time.Time `json:"chain_not_after,omitzero"` // the earliest end of the leaf and of the certificates that are sent with it
	Urgency       Urgency   `json:"urgency"`                  // the highest in the chain
}

// CRLStatus describes one list of the CRL file.
type CRLStatus struct {
	Issuer     string    `json:"issuer"`
	Entries    int       `json:"entries"`
	ThisUpdate time.Time `json:"this_update"`
	NextUpdate time.Time `json:"next_update,omitzero"` // zero: the list does not say
	Expired    bool      `json:"expired"`              // NextUpdate has passed; the list stays in use all the same

	signer keyID
}

// Covers reports whether the list applies to what a CA has issued. A name is not enough, because a CA with a new key often keeps its name.
func (c CRLStatus) Covers(ca *x509.Certificate) bool {
	return c.Issuer == ca.Subject.String() && c.signer == keyOf(ca)
}

func (c CRLStatus) expired(now time.Time) bool {
	return !c.NextUpdate.IsZero() && now.After(c.NextUpdate)
}

// presented is a chain that a store sends to its peers.
type presented struct {
	cert     *tls.Certificate
	leaf     CertificateStatus
	expiries Expiries
}

// addChain adds a chain as it is at a time.
func (s *Status) addChain(chain presented, now time.Time) {
	relevant := chain.expiries.Relevant(now) // never empty, because a leaf does not become obsolete
	c := chain.leaf
	c.ChainNotAfter = relevant[0].NotAfter
	for _, e := range relevant {
		urgency, _, _ := e.Check(now)
		c.Urgency = max(c.Urgency, urgency)
	}
	s.Certificates, s.Expiries = append(s.Certificates, c), append(s.Expiries, relevant...)
}

func describe(pair KeyPair, cert *tls.Certificate, upstream bool) presented {
	chain, _ := x509.ParseCertificates(slices.Concat(cert.Certificate...)) // Load has parsed them before.
	leaf := CertificateStatus{
		CertFile:  pair.CertFile,
		KeyFile:   pair.KeyFile,
		Subject:   cert.Leaf.Subject.String(),
		Names:     allNames(cert.Leaf),
		Issuer:    cert.Leaf.Issuer.String(),
		Serial:    fmt.Sprintf("%x", cert.Leaf.SerialNumber),
		NotBefore: cert.Leaf.NotBefore,
		NotAfter:  cert.Leaf.NotAfter,
		KeyType:   keyType(cert.Leaf.PublicKey),
	}
	return presented{cert, leaf, ChainExpiries(pair.CertFile, chain, upstream)}
}

func allNames(leaf *x509.Certificate) []string {
	all := append([]string{}, names(leaf)...) // [] rather than null in JSON
	for _, ip := range leaf.IPAddresses {
		all = append(all, ip.String())
	}
	return all
}

func keyType(public any) string {
	switch key := public.(type) {
	case *ecdsa.PublicKey:
		return "ECDSA " + key.Curve.Params().Name
	case *rsa.PublicKey:
		return fmt.Sprintf("RSA %d", key.N.BitLen())
	case ed25519.PublicKey:
		return "Ed25519"
	default:
		return fmt.Sprintf("%T", public)
	}
}
