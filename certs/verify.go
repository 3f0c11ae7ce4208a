package certs

import (
	"bytes"
	"cmp"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/mqedge/mqedge/internal/tlserror"
)

// maxPresented is the longest chain that a [verifier] relaxes. Relaxing compares each certificate with all others.
const maxPresented = 10

// verifier verifies the certificates of peers where crypto/tls is too strict. It accepts what crypto/x509 accepts, the harmless
// differences that [normalize] removes, and the exceptions that its fields allow.
//
// crypto/x509 has no settings for exceptions. So if it rejects a chain, the verifier tries again with relaxed copies of the certificates.
// A copy expires later by the grace period. To accept SHA-1, the verifier checks the original signatures itself, and signs the copies with
// stand-in Ed25519 keys. Everything else, such as key usages, constraints and the length of a chain, remains up to crypto/x509.
type verifier struct {
	cas           *x509.CertPool      // nil: the system's
	normalizedCAs []*x509.Certificate // The certificates in cas, normalized.
	usage         x509.ExtKeyUsage
	sha1          bool          // accept SHA-1 signatures; ignored with the system's CAs, which make none
	grace         time.Duration // how long expired certificates are still accepted

	secret     []byte         // Stand-in keys are derived from it.
	relaxedCAs *x509.CertPool // relaxed copies of cas; nil with the system's CAs
}

// newVerifier returns a verifier for the CAs, which are the system's if cas is nil.
func newVerifier(cas *authorities, usage x509.ExtKeyUsage, sha1 bool, grace time.Duration) *verifier {
	v := &verifier{usage: usage, sha1: sha1, grace: grace}
	if cas == nil {
		return v
	}
	v.cas, v.normalizedCAs = cas.pool, normalize(cas.certs)
	v.secret = make([]byte, sha256.Size)
	rand.Read(v.secret) // never fails: see crypto/rand
	v.relaxedCAs = x509.NewCertPool()
	for _, ca := range v.normalizedCAs {
		v.relaxedCAs.AddCert(v.relax(ca, nil))
	}
	return v
}

const anyHostName = ""

// verify returns the chains from the leaf to a CA. They may consist of relaxed copies, so use only their serial numbers and canonical
// names. The leaf must be valid for name, unless that is anyHostName.
func (v *verifier) verify(presented []*x509.Certificate, name string, now time.Time) ([][]*x509.Certificate, error) {
	chains, err := v.chains(presented, v.cas, name, now)
	if err == nil || v.relaxedCAs == nil {
		return chains, err
	}
	if len(presented) > maxPresented {
		return nil, fmt.Errorf("%w (legacy and client_expiry_grace do not apply to chains of more than %d certificates)", err, maxPresented)
	}
	normalized := normalize(presented)
	issuers := slices.Concat(normalized[1:], v.normalizedCAs)
	copies := make([]*x509.Certificate, len(presented))
	for i, cert := range normalized {
		copies[i] = v.relax(cert, issuers)
	}
	chains, relaxedErr := v.chains(copies, v.relaxedCAs, name, now)
	switch {
	case relaxedErr == nil:
		return chains, nil
	case errors.As(relaxedErr, &x509.UnknownAuthorityError{}) && slices.ContainsFunc(presented, hasUnsupportedSignature):
		return nil, cmp.Or(checkIssuerKeys(presented, issuers), err) // Unlike relaxedErr, err names the algorithm.
	}
	return nil, cmp.Or(checkIssuerKeys(presented, issuers), v.explain(relaxedErr))
}

func (v *verifier) chains(presented []*x509.Certificate, roots *x509.CertPool, name string, now time.Time) ([][]*x509.Certificate, error) {
	options := x509.VerifyOptions{
		Roots:         roots,
		Intermediates: x509.NewCertPool(),
		DNSName:       name,
		CurrentTime:   now,
		KeyUsages:     []x509.ExtKeyUsage{v.usage},
	}
	for _, cert := range presented[1:] {
		options.Intermediates.AddCert(cert)
	}
	return presented[0].Verify(options)
}

// normalize returns copies with canonical subject and issuer names. It also marks a critical subject alternative name as handled.
// crypto/x509 would reject that extension if it has only unknown kinds of names, such as the hardware name of IEEE 802.1AR. The bytes that
// signatures cover do not change.
func normalize(certs []*x509.Certificate) []*x509.Certificate {
	copies := make([]*x509.Certificate, len(certs))
	for i, cert := range certs {
		c := *cert
		c.RawSubject, c.RawIssuer = canonicalName(c.RawSubject), canonicalName(c.RawIssuer)
		c.UnhandledCriticalExtensions = slices.DeleteFunc(slices.Clone(c.UnhandledCriticalExtensions), subjectAltName.Equal)
		copies[i] = &c
	}
	return copies
}

// relax returns a copy that expires later by the grace period. If SHA-1 is accepted, the copy gets a stand-in key. relax then looks among
// issuers for the CA that really signed cert, and signs the copy with that CA's stand-in key. If there is none, the copy is unsigned.
func (v *verifier) relax(cert *x509.Certificate, issuers []*x509.Certificate) *x509.Certificate {
	c := *cert
	c.NotAfter = c.NotAfter.Add(v.grace)
	if !v.sha1 {
		return &c
	}
	c.PublicKey, c.PublicKeyAlgorithm = v.standIn(cert).Public(), x509.Ed25519
	c.SignatureAlgorithm, c.Signature = x509.PureEd25519, nil
	for _, issuer := range issuers {
		if bytes.Equal(cert.RawIssuer, issuer.RawSubject) &&
			issuer.CheckSignature(cert.SignatureAlgorithm, cert.RawTBSCertificate, cert.Signature) == nil { // accepts SHA-1, unlike Verify
			c.Signature = ed25519.Sign(v.standIn(issuer), cert.RawTBSCertificate)
			break
		}
	}
	return &c
}

// standIn returns the Ed25519 key that replaces a certificate's key in its copy. It is derived from the real key, so that nobody can
// impersonate a CA by using its name.
func (v *verifier) standIn(cert *x509.Certificate) ed25519.PrivateKey {
	mac := hmac.New(sha256.New, v.secret)
	mac.Write(cert.RawSubjectPublicKeyInfo)
	return ed25519.NewKeyFromSeed(mac.Sum(nil))
}

// explain rewrites an error about the relaxed copies, so that it mentions neither stand-in keys nor extended dates.
func (v *verifier) explain(err error) error {
	if unknown, ok := errors.AsType[x509.UnknownAuthorityError](err); ok && v.sha1 {
		return x509.UnknownAuthorityError{Cert: unknown.Cert}
	}
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	hasExpired := ok && invalid.Reason == x509.Expired && !tlserror.IsNotYetValid(invalid)
	if !hasExpired || v.grace == 0 {
		return err
	}
	expired := invalid.Cert.NotAfter.Add(-v.grace)
	invalid.Detail = fmt.Sprintf("%s expired on %s, which is more than %v ago", invalid.Cert.Subject, expired.UTC().Format(time.DateOnly), v.grace)
	return invalid
}

// withCommonName returns a copy that has the common name as a subject alternative name (SAN). As in OpenSSL, a host name counts only if
// there is no DNS SAN; IP and email SANs do not matter. A common name that is an IP address counts only if there is no SAN at all.
func withCommonName(cert *x509.Certificate) *x509.Certificate {
	hasSAN := slices.ContainsFunc(cert.Extensions, func(e pkix.Extension) bool { return e.Id.Equal(subjectAltName) })
	name := cert.Subject.CommonName
	ip := net.ParseIP(name)
	if name == "" || len(cert.DNSNames) > 0 || ip != nil && hasSAN {
		return cert
	}
	c := *cert
	if !hasSAN {
		c.Extensions = append(slices.Clone(cert.Extensions), pkix.Extension{Id: subjectAltName}) // crypto/x509 then applies name constraints
	}
	if ip != nil {
		c.IPAddresses = []net.IP{ip}
	} else {
		c.DNSNames = []string{name}
	}
	return &c
}

var subjectAltName = asn1.ObjectIdentifier{2, 5, 29, 17} // RFC 5280 section 4.2.1.6
