package certs

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/mldsa"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"time"
)

// Status describes the certificates, CAs and CRLs that a store uses, and whether its files can still be loaded.
type Status struct {
	Name         string              `json:"name"`
	Certificates []CertificateStatus `json:"certificates"`
	CAs          int                 `json:"cas"` // the number of trusted CAs; 0: none, or the system's
	CRLs         []CRLStatus         `json:"crls"`
	Exceptions   []string            `json:"exceptions,omitempty"` // relaxed checks, such as legacy algorithms
	LoadedAt     time.Time           `json:"loaded_at"`            // the time of the last successful load

	// Expiries lists when the chains, CAs and CRLs in use expire, soon or not. [Expiries.Relevant] selects them.
	Expiries []Expiry `json:"-"`

	// Error is set while the changed files cannot be loaded, or have a certificate that is not valid now, and says why. The previous files,
	// or the previous certificate, stay in use.
	Error      string    `json:"error"`
	ErrorSince time.Time `json:"error_since,omitzero"`
}

// CertificateStatus describes the leaf of one certificate chain.
type CertificateStatus struct {
	CertFile  string    `json:"file"` // empty for a certificate in memory
	KeyFile   string    `json:"key_file"`
	Subject   string    `json:"subject"`
	Names     []string  `json:"names"` // DNS names, by which it is chosen, and IP addresses
	Issuer    string    `json:"issuer"`
	Serial    string    `json:"serial"` // hexadecimal
	NotBefore time.Time `json:"not_before"`
	NotAfter  time.Time `json:"not_after"`
	KeyType   string    `json:"key_type"`

	ChainNotAfter time.Time `json:"chain_not_after,omitzero"` // the earliest end of the leaf and of the certificates that are sent with it
	Urgency       Urgency   `json:"urgency"`                  // the urgency of the most pressing expiry in the chain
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
	return c.Issuer == ca.Subject.String() && c.signer == keyIDOf(ca)
}

func (c CRLStatus) expired(now time.Time) bool {
	return !c.NextUpdate.IsZero() && now.After(c.NextUpdate)
}

// presentedChain is a chain that a store sends to its peers.
type presentedChain struct {
	cert     *tls.Certificate
	leaf     CertificateStatus
	expiries Expiries
	interim  string   // From [KeyPair].
	withheld Expiries // The dates of the chain that is now in the file, if this chain stays in use because of them. Otherwise nil.
}

func (s *Status) addChain(chain presentedChain, now time.Time) {
	relevant := chain.expiries.Relevant(now) // never empty, because a leaf does not become obsolete
	c := chain.leaf
	c.ChainNotAfter = relevant[0].NotAfter
	for _, e := range relevant {
		urgency, _, _ := e.Check(now)
		c.Urgency = max(c.Urgency, urgency)
	}
	s.Certificates, s.Expiries = append(s.Certificates, c), append(s.Expiries, relevant...)
}

func newPresentedChain(pair KeyPair, cert *tls.Certificate, isForEndpoints bool) presentedChain {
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
	return presentedChain{cert: cert, leaf: leaf, expiries: ChainExpiries(pair.CertFile, chain, isForEndpoints), interim: pair.Interim}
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
	case *mldsa.PublicKey:
		return key.Parameters().String()
	default:
		return fmt.Sprintf("%T", public)
	}
}
