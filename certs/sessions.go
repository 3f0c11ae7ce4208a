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

// sessions makes the session tickets of clients with certificates small. crypto/tls puts the certificate and all its CAs into a ticket, which
// are 4 to 5 KB with RSA-4096. Many devices accept no more than 1.5 KB.
//
// A ticket keeps what a resumed session is checked for: the names, serial numbers and dates of the verified certificates. Nobody else can
// create a ticket, so no signature is needed again. The client CAs are found by their hash: a ticket is only good for the same ones.
// An [Identity] from another field of the certificate has an entry of its own.
//
// Earlier versions do a full handshake when they get such a ticket, because its session has no cipher suite. Their tickets remain valid here.
type sessions struct {
	config   *tls.Config // has the ticket keys
	cas      map[[sha256.Size]byte][]byte
	rule     *clientRule
	identity Identity
}

// clientEntry is the prefix of the entry in SessionState.Extra, which may have other entries.
const clientEntry = "mqedge client "

func newSessions(config *tls.Config, cas *authorities, rule *clientRule, identity Identity) *sessions {
	s := &sessions{config, map[[sha256.Size]byte][]byte{}, rule, identity}
	for _, ca := range cas.certs {
		s.cas[sha256.Sum256(ca.Raw)] = ca.Raw
	}
	return s
}

// wrap implements tls.Config.WrapSession.
func (s *sessions) wrap(cs tls.ConnectionState, session *tls.SessionState) ([]byte, error) {
	if small := s.shrink(cs, session); small != nil {
		session = small
	}
	return s.config.EncryptTicket(cs, session)
}

// unwrap implements tls.Config.UnwrapSession. Without a session there is a full handshake.
func (s *sessions) unwrap(ticket []byte, cs tls.ConnectionState) (*tls.SessionState, error) {
	session, err := s.config.DecryptTicket(ticket, cs)
	if err != nil || session == nil {
		return nil, err
	}
	return s.restore(session, time.Now()), nil
}

// shrink returns the session without certificates, or nil if that is not possible.
func (s *sessions) shrink(cs tls.ConnectionState, session *tls.SessionState) *tls.SessionState {
	if len(cs.PeerCertificates) == 0 {
		return nil
	}
	chains, err := s.rule.verifiedChains(cs)
	if err != nil {
		return nil
	}
	encoded, err := session.Bytes()
	if err != nil {
		return nil
	}
	entry, err := s.encode(encoded[suiteAt:suiteAt+2], chains)
	if err != nil {
		return nil
	}
	small := replaceClient(encoded, []byte{0, 0}, make([]byte, 2*3)) // two empty lists
	if small != nil {
		small.Extra = s.identity.addTo(append(small.Extra, entry), cs.PeerCertificates[0])
	}
	return small
}

// restore returns the session with its certificates, or nil if it cannot be resumed.
func (s *sessions) restore(session *tls.SessionState, now time.Time) *tls.SessionState {
	i := slices.IndexFunc(session.Extra, func(e []byte) bool { return bytes.HasPrefix(e, []byte(clientEntry)) })
	if i < 0 {
		return session
	}
	identity, ok := s.identity.takeFrom(session.Extra)
	if !ok {
		return nil
	}
	suite, certs, ok := s.decode(session.Extra[i][len(clientEntry):], identity, now)
	if !ok {
		return nil
	}
	session.Extra = slices.Delete(session.Extra, i, i+1)
	encoded, err := session.Bytes()
	if err != nil {
		return nil
	}
	return replaceClient(encoded, suite, certs)
}

// encode returns the entry for a session: the cipher suite, whether exceptions were allowed, and for each chain its certificates.
func (s *sessions) encode(suite []byte, chains [][]*x509.Certificate) ([]byte, error) {
	b := cryptobyte.NewBuilder([]byte(clientEntry))
	b.AddBytes(suite)
	b.AddUint8(s.exceptions())
	for _, chain := range chains {
		b.AddUint16LengthPrefixed(func(b *cryptobyte.Builder) {
			for _, cert := range chain {
				short := sha256.Sum256(cert.Raw)
				id := short[:]
				if s.cas[short] == nil {
					var err error
					if id, err = summarize(cert); err != nil {
						b.SetError(err)
						return
					}
				}
				b.AddUint16LengthPrefixed(func(b *cryptobyte.Builder) { b.AddBytes(id) })
			}
		})
	}
	return b.Bytes()
}

// exceptions is 1 if the rule accepts signatures that others do not.
func (s *sessions) exceptions() uint8 {
	if s.rule.legacy {
		return 1
	}
	return 0
}

// decode returns the cipher suite and the certificates as in a SessionState. It leaves out chains that are not valid any more.
func (s *sessions) decode(entry cryptobyte.String, identity []byte, now time.Time) (suite, certs []byte, ok bool) {
	var exceptions uint8
	if !entry.ReadBytes(&suite, 2) || !entry.ReadUint8(&exceptions) || exceptions > s.exceptions() {
		return nil, nil, false
	}
	var leaf []byte
	var chains cryptobyte.Builder
	var all [][]*x509.Certificate
	for !entry.Empty() {
		var list cryptobyte.String
		if !entry.ReadUint16LengthPrefixed(&list) {
			return nil, nil, false
		}
		if chain := s.chain(list, identity, now); len(chain) > 0 {
			leaf, all = chain[0].Raw, append(all, chain)
			chains.AddUint24LengthPrefixed(func(b *cryptobyte.Builder) {
				for _, cert := range chain[1:] {
					b.AddUint24LengthPrefixed(func(b *cryptobyte.Builder) { b.AddBytes(cert.Raw) })
				}
			})
		}
	}
	if leaf == nil || s.mayBeRevoked(all) {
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

// mayBeRevoked reports whether the chains seem revoked although they lack the key of a CA. The CRL may then be that of another CA with the
// same name, and only a full handshake can tell.
func (s *sessions) mayBeRevoked(chains [][]*x509.Certificate) bool {
	lacksKey := func(chain []*x509.Certificate) bool {
		return slices.ContainsFunc(chain[1:], func(ca *x509.Certificate) bool { return keyOf(ca) == keyID{} })
	}
	return s.rule.revoked != nil && slices.ContainsFunc(chains, lacksKey) && s.rule.revoked.verify(chains) != nil
}

// chain returns the certificates of a chain, or nil if one is unknown or not valid at this time.
func (s *sessions) chain(list cryptobyte.String, identity []byte, now time.Time) []*x509.Certificate {
	var ids [][]byte
	for !list.Empty() {
		var id cryptobyte.String
		if !list.ReadUint16LengthPrefixed(&id) {
			return nil
		}
		ids = append(ids, id)
	}
	chain := make([]*x509.Certificate, len(ids))
	var issuer, der []byte
	for i, id := range slices.Backward(ids) {
		if len(id) == sha256.Size { // shorter than a summary
			der = s.cas[[sha256.Size]byte(id)]
		} else {
			der, _ = fromSummary(id, issuer, identity) // nil if it is malformed
		}
		cert, err := x509.ParseCertificate(der)
		if err != nil || now.Before(cert.NotBefore) || now.After(cert.NotAfter.Add(s.rule.grace())) {
			return nil
		}
		chain[i], issuer = cert, cert.RawSubject
	}
	return chain
}

// suiteAt is where the encoding of a SessionState has its cipher suite, after the version and the type.
const suiteAt = 3

// replaceClient returns an encoded session with another cipher suite and other certificates, or nil if this version of crypto/tls encodes
// sessions in another way than its ticket.go describes.
func replaceClient(encoded, suite, certs []byte) *tls.SessionState {
	var skipped, chains cryptobyte.String
	s := cryptobyte.String(encoded)
	if !s.Skip(suiteAt+2+8) || // the time
		!s.ReadUint8LengthPrefixed(&skipped) || // the secret
		!s.ReadUint24LengthPrefixed(&skipped) || // Extra
		!s.Skip(2) {
		return nil
	}
	before := encoded[suiteAt+2 : len(encoded)-len(s)]
	if !s.ReadUint24LengthPrefixed(&skipped) || !s.ReadUint24LengthPrefixed(&chains) { // skipped are the certificates
		return nil
	}
	session, err := tls.ParseSessionState(slices.Concat(encoded[:suiteAt], suite, before, certs, s))
	if err != nil {
		return nil
	}
	return session
}

// summarize returns the serial number, the dates and the subject of a certificate. In a chain, the next one has the issuer.
func summarize(cert *x509.Certificate) ([]byte, error) {
	tbs, _, ok := readTagged(cert.RawTBSCertificate, tagSequence)
	if !ok {
		return nil, errMalformed
	}
	fields := tbs.body // RFC 5280 section 4.1: version, serial number, algorithm, issuer, dates, subject and more
	if first, rest, found := readElement(fields); found && first.tag == tagVersion {
		fields = rest
	}
	var parts [5][]byte
	for i := range parts {
		var e element
		if e, fields, ok = readElement(fields); !ok {
			return nil, errMalformed
		}
		parts[i] = e.full
	}
	return slices.Concat(parts[0], parts[3], parts[4]), nil
}

// fromSummary returns a certificate with this summary and issuer. It has no key and no extensions. The client's identity takes the place of the
// signature, because the certificates are all that crypto/tls passes on from a ticket to the connection.
func fromSummary(summary, issuer, identity []byte) ([]byte, error) {
	serial, rest, ok := readTagged(summary, tagInteger)
	if !ok {
		return nil, errMalformed
	}
	tbs, err := sequence(slices.Concat(serial.full, noAlgorithm, issuer, rest, noKey))
	if err != nil {
		return nil, err
	}
	signature, err := asn1.Marshal(asn1.BitString{Bytes: identity, BitLength: 8 * len(identity)})
	if err != nil {
		return nil, err
	}
	return sequence(slices.Concat(tbs, noAlgorithm, signature))
}

// restoredIdentity returns the identity in a certificate of fromSummary. No client can present such a certificate, because it has no key.
func restoredIdentity(cert *x509.Certificate) (identity string, restored bool) {
	if !bytes.Equal(cert.RawSubjectPublicKeyInfo, noKey) {
		return "", false
	}
	return string(cert.Signature), true
}

const tagVersion = 0xa0

var (
	noAlgorithm = []byte{tagSequence, 3, tagOID, 1, 0}
	noBits      = []byte{0x03, 1, 0}
	noKey       = slices.Concat([]byte{tagSequence, 8}, noAlgorithm, noBits)
)
