package certs

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"slices"
	"time"

	"golang.org/x/crypto/cryptobyte"
)

// compactTickets makes the session tickets of clients with certificates small. crypto/tls puts the certificate and all its CAs into a
// ticket, which makes 4 to 5 KB with RSA-4096. Many devices accept no more than 1.5 KB.
//
// A compact ticket replaces the certificates with one entry in SessionState.Extra:
//
//   - A configured client CA is stored as its hash, so the ticket works only while that CA is configured.
//   - Any other certificate is stored as a summary of what a resumption checks: subject, serial number and dates. No signature is needed,
//     because nobody else can create a ticket. On resumption, crypto/tls gets a placeholder certificate that is built from the summary.
//
// [Identity] selects the certificate field that names the client. If the summary lacks that field, such as a SAN, a second entry stores it.
//
// The session must never resume without its certificates. So its cipher suite is set to 0, which crypto/tls rejects, and the first entry
// stores the real suite.
type compactTickets struct {
	config   *tls.Config                  // has the ticket keys
	cas      map[[sha256.Size]byte][]byte // the DER of each client CA, by its hash
	policy   *clientCertPolicy
	identity Identity
}

// compactEntryPrefix marks the entry among others in SessionState.Extra.
const compactEntryPrefix = "mqedge client "

func newCompactTickets(config *tls.Config, cas *authorities, policy *clientCertPolicy, identity Identity) *compactTickets {
	s := &compactTickets{config, map[[sha256.Size]byte][]byte{}, policy, identity}
	for _, ca := range cas.certs {
		s.cas[sha256.Sum256(ca.Raw)] = ca.Raw
	}
	return s
}

// wrap implements tls.Config.WrapSession.
func (s *compactTickets) wrap(cs tls.ConnectionState, session *tls.SessionState) ([]byte, error) {
	if compact := s.shrink(cs, session); compact != nil {
		session = compact
	}
	return s.config.EncryptTicket(cs, session)
}

// unwrap implements tls.Config.UnwrapSession. A nil session causes a full handshake.
func (s *compactTickets) unwrap(ticket []byte, cs tls.ConnectionState) (*tls.SessionState, error) {
	session, err := s.config.DecryptTicket(ticket, cs)
	if err != nil || session == nil {
		return nil, err
	}
	return s.restore(session, time.Now()), nil
}

// shrink returns the session without certificates, or nil if that is not possible.
func (s *compactTickets) shrink(cs tls.ConnectionState, session *tls.SessionState) *tls.SessionState {
	if len(cs.PeerCertificates) == 0 {
		return nil
	}
	chains, err := s.policy.verifiedChains(cs)
	if err != nil {
		return nil
	}
	encoded, err := session.Bytes()
	if err != nil {
		return nil
	}
	entry, err := s.encode(encoded[suiteOffset:suiteOffset+2], chains)
	if err != nil {
		return nil
	}
	compact := replaceSuiteAndCerts(encoded, []byte{0, 0}, make([]byte, 2*3)) // No suite, and two empty lists with 3-byte lengths.
	if compact != nil {
		compact.Extra = s.identity.addTo(append(compact.Extra, entry), cs.PeerCertificates[0])
	}
	return compact
}

// restore returns the session with its certificates, or nil if it cannot be resumed.
func (s *compactTickets) restore(session *tls.SessionState, now time.Time) *tls.SessionState {
	i := slices.IndexFunc(session.Extra, func(e []byte) bool { return bytes.HasPrefix(e, []byte(compactEntryPrefix)) })
	if i < 0 { // not a compact ticket
		return session
	}
	identity, ok := s.identity.takeFrom(session.Extra)
	if !ok {
		return nil
	}
	suite, certs, ok := s.decode(session.Extra[i][len(compactEntryPrefix):], identity, now)
	if !ok {
		return nil
	}
	session.Extra = slices.Delete(session.Extra, i, i+1)
	encoded, err := session.Bytes()
	if err != nil {
		return nil
	}
	return replaceSuiteAndCerts(encoded, suite, certs)
}

// encode returns the entry for a session: the cipher suite, legacyFlag, and the hash or summary of each certificate of each chain.
func (s *compactTickets) encode(suite []byte, chains [][]*x509.Certificate) ([]byte, error) {
	b := cryptobyte.NewBuilder([]byte(compactEntryPrefix))
	b.AddBytes(suite)
	b.AddUint8(s.legacyFlag())
	for _, chain := range chains {
		b.AddUint16LengthPrefixed(func(b *cryptobyte.Builder) {
			for _, cert := range chain {
				hash := sha256.Sum256(cert.Raw)
				hashOrSummary := hash[:]
				if s.cas[hash] == nil {
					var err error
					if hashOrSummary, err = summarize(cert); err != nil {
						b.SetError(err)
						return
					}
				}
				b.AddUint16LengthPrefixed(func(b *cryptobyte.Builder) { b.AddBytes(hashOrSummary) })
			}
		})
	}
	return b.Bytes()
}

func (s *compactTickets) legacyFlag() uint8 {
	if s.policy.legacy {
		return 1
	}
	return 0
}

// decode reverses encode. It returns the cipher suite and the certificate lists as a SessionState encodes them, without expired chains.
func (s *compactTickets) decode(entry cryptobyte.String, identity []byte, now time.Time) (suite, certs []byte, ok bool) {
	var ticketLegacyFlag uint8 // A ticket issued with Options.Legacy (1) does not resume without it (0).
	if !entry.ReadBytes(&suite, 2) || !entry.ReadUint8(&ticketLegacyFlag) || ticketLegacyFlag > s.legacyFlag() {
		return nil, nil, false
	}
	var leaf []byte
	var chains cryptobyte.Builder
	var decoded [][]*x509.Certificate
	for !entry.Empty() {
		var list cryptobyte.String
		if !entry.ReadUint16LengthPrefixed(&list) {
			return nil, nil, false
		}
		if chain := s.decodeChain(list, identity, now); len(chain) > 0 {
			leaf, decoded = chain[0].Raw, append(decoded, chain)
			chains.AddUint24LengthPrefixed(func(b *cryptobyte.Builder) {
				for _, cert := range chain[1:] {
					b.AddUint24LengthPrefixed(func(b *cryptobyte.Builder) { b.AddBytes(cert.Raw) })
				}
			})
		}
	}
	if leaf == nil || s.revocationIsUncertain(decoded) {
		return nil, nil, false
	}
	var b cryptobyte.Builder
	b.AddUint24LengthPrefixed(func(b *cryptobyte.Builder) {
		b.AddUint24LengthPrefixed(func(b *cryptobyte.Builder) { b.AddBytes(leaf) })
		b.AddUint16(0) // extensions
	})
	b.AddUint24LengthPrefixed(func(b *cryptobyte.Builder) { b.AddBytes(chains.BytesOrPanic()) })
	certs, err := b.Bytes()
	return suite, certs, err == nil
}

// revocationIsUncertain reports whether the chains appear revoked, but contain a placeholder CA, which has no key. The CRL may then belong
// to another CA with the same name, and only a full handshake can tell. [clientCertPolicy.verify] refuses all other revoked chains later.
func (s *compactTickets) revocationIsUncertain(chains [][]*x509.Certificate) bool {
	lacksKey := func(chain []*x509.Certificate) bool {
		return slices.ContainsFunc(chain[1:], func(ca *x509.Certificate) bool { return keyIDOf(ca) == keyID{} })
	}
	return s.policy.revoked != nil && slices.ContainsFunc(chains, lacksKey) && s.policy.revoked.verify(chains) != nil
}

// decodeChain returns the certificates of a chain, or nil if one is unknown or not valid at this time.
func (s *compactTickets) decodeChain(list cryptobyte.String, identity []byte, now time.Time) []*x509.Certificate {
	var items [][]byte
	for !list.Empty() {
		var item cryptobyte.String
		if !list.ReadUint16LengthPrefixed(&item) {
			return nil
		}
		items = append(items, item)
	}
	chain := make([]*x509.Certificate, len(items))
	var issuer, der []byte
	for i, hashOrSummary := range slices.Backward(items) {
		if len(hashOrSummary) == sha256.Size { // A hash. Every summary is longer.
			der = s.cas[[sha256.Size]byte(hashOrSummary)]
		} else {
			der, _ = fromSummary(hashOrSummary, issuer, identity) // nil if it is malformed
		}
		cert, err := x509.ParseCertificate(der)
		if err != nil || now.Before(cert.NotBefore) || now.After(cert.NotAfter.Add(s.policy.grace())) {
			return nil
		}
		chain[i], issuer = cert, cert.RawSubject
	}
	return chain
}

// suiteOffset is where the encoding of a SessionState has its cipher suite, after the version and the type.
const suiteOffset = 3

// replaceSuiteAndCerts splices another cipher suite and other certificate lists into an encoded session, and parses the result. It returns
// nil if the encoding differs from the description in ticket.go of crypto/tls.
func replaceSuiteAndCerts(encoded, suite, certs []byte) *tls.SessionState {
	var skipped, chains cryptobyte.String
	s := cryptobyte.String(encoded)
	if !s.Skip(suiteOffset+2+8) || // up to and including created_at
		!s.ReadUint8LengthPrefixed(&skipped) || // the secret
		!s.ReadUint24LengthPrefixed(&skipped) || // Extra
		!s.Skip(2) { // ext_master_secret and early_data
		return nil
	}
	middle := encoded[suiteOffset+2 : len(encoded)-len(s)]
	if !s.ReadUint24LengthPrefixed(&skipped) || !s.ReadUint24LengthPrefixed(&chains) { // certificate_list and verified_chains
		return nil
	}
	session, err := tls.ParseSessionState(slices.Concat(encoded[:suiteOffset], suite, middle, certs, s))
	if err != nil {
		return nil
	}
	return session
}

// summarize returns the serial number, the dates and the subject of a certificate. Its issuer is the next subject in the chain.
func summarize(cert *x509.Certificate) ([]byte, error) {
	tbs, _, ok := readTagged(cert.RawTBSCertificate, tagSequence)
	if !ok {
		return nil, errMalformed
	}
	fields := tbs.body
	if first, rest, found := readElement(fields); found && first.tag == tagVersion {
		fields = rest
	}
	const serial, dates, subject = 0, 3, 4 // Positions after the version (RFC 5280 section 4.1).
	var parts [subject + 1][]byte
	for i := range parts {
		var e element
		if e, fields, ok = readElement(fields); !ok {
			return nil, errMalformed
		}
		parts[i] = e.full
	}
	return slices.Concat(parts[serial], parts[dates], parts[subject]), nil
}

// fromSummary returns the DER of a placeholder certificate with this summary and issuer, and without a key or extensions. The client's
// identity goes into the signature field, because a ConnectionState has the session's certificates, but not its Extra.
func fromSummary(summary, issuer, identity []byte) ([]byte, error) {
	serial, rest, ok := readTagged(summary, tagInteger)
	if !ok {
		return nil, errMalformed
	}
	tbs, err := sequence(slices.Concat(serial.full, noAlgorithm, issuer, rest, placeholderKey))
	if err != nil {
		return nil, err
	}
	signature, err := asn1.Marshal(asn1.BitString{Bytes: identity, BitLength: 8 * len(identity)})
	if err != nil {
		return nil, err
	}
	return sequence(slices.Concat(tbs, noAlgorithm, signature))
}

// restoredIdentity returns the identity in a placeholder from fromSummary. A client cannot present a placeholder, because it has no key.
func restoredIdentity(cert *x509.Certificate) (identity string, restored bool) {
	if !bytes.Equal(cert.RawSubjectPublicKeyInfo, placeholderKey) {
		return "", false
	}
	return string(cert.Signature), true
}

const tagVersion = 0xa0

// Empty DER values for placeholder certificates.
var (
	noAlgorithm    = []byte{tagSequence, 3, tagOID, 1, 0}
	noBits         = []byte{0x03, 1, 0}
	placeholderKey = slices.Concat([]byte{tagSequence, 8}, noAlgorithm, noBits)
)
