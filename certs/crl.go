package certs

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
)

var errMalformed = errors.New("malformed")

// revocations are the revoked certificates of all lists (CRLs) in a listener's client CRL file. They are immutable.
//
// A list applies to the certificates of the CA that has signed it, and not to those of another CA with the same name (RFC 5280, section
// 6.3.3). Several lists of one CA are merged.
type revocations struct {
	byIssuer map[string]map[keyID]*serials // by the canonical name and the key of the CA
	// revokedCAs has the CAs of the client CA file that are revoked, or are below a revoked CA. The value is the revoked certificate.
	revokedCAs map[certificateID]*x509.Certificate
	lists      []CRLStatus
}

// ReadCRLs describes the lists of a file in PEM or DER. Each has to be signed by one of the CAs. If cas is nil, it only checks
// the syntax, and returns no lists.
func ReadCRLs(name string, cas []*x509.Certificate) ([]CRLStatus, error) {
	f, err := readFile(name)
	if err != nil {
		return nil, err
	}
	if cas == nil {
		_, err := f.crls()
		return nil, err
	}
	r, err := f.revocations(cas)
	if err != nil {
		return nil, err
	}
	return r.lists, nil
}

// UncoveredNamesake looks for two CAs with the same name, of which one has signed a non-empty CRL and the other no CRL. It returns the
// second CA, or nil. The two may be one CA with a new key, whose operator wrongly expects the CRL to apply to both.
func UncoveredNamesake(lists []CRLStatus, cas []*x509.Certificate) *x509.Certificate {
	for _, ca := range cas {
		name, key := ca.Subject.String(), keyIDOf(ca)
		if slices.ContainsFunc(lists, func(l CRLStatus) bool { return l.Issuer == name && l.Entries > 0 }) &&
			!slices.ContainsFunc(lists, func(l CRLStatus) bool { return l.signer == key }) {
			return ca
		}
	}
	return nil
}

func (f file) revocations(cas []*x509.Certificate) (*revocations, error) {
	lists, err := f.crls()
	if err != nil {
		return nil, err
	}
	r := &revocations{byIssuer: map[string]map[keyID]*serials{}, revokedCAs: map[certificateID]*x509.Certificate{}}
	named := bySubject(cas)
	for _, list := range lists {
		candidates := named[string(canonicalName(list.RawIssuer))]
		if len(candidates) == 0 { // Compare the names as text, which also ignores the order of their attributes.
			candidates = slices.DeleteFunc(slices.Clone(cas), func(ca *x509.Certificate) bool { return ca.Subject.String() != list.Issuer.String() })
		}
		if err := r.addList(list, candidates); err != nil {
			return nil, fmt.Errorf("%s %s, issued by %s: %w", f.name, list.at, list.Issuer, err)
		}
	}
	for _, namesakes := range r.byIssuer {
		for _, s := range namesakes {
			s.compact()
		}
	}
	h := newHierarchy(cas)
	for _, ca := range cas {
		if revoked := h.revokedAtOrAbove(ca, r); revoked != nil {
			// The second entry omits the CA's public key, which a chain from a session ticket or from an upgrade may lack; see [Chains].
			id := idOf(ca)
			r.revokedCAs[id], r.revokedCAs[certificateID{issuer: id.issuer, serial: id.serial}] = revoked, revoked
		}
	}
	return r, nil
}

// crls returns the lists of the file, at least one.
func (f file) crls() ([]*crl, error) {
	if err := f.checkBinaryFormat(revocationList); err != nil {
		return nil, err
	}
	if len(f.data) > 0 && f.data[0] == tagSequence && !bytes.Contains(f.data, []byte(pemBegin)) {
		return f.addCRLs(nil, f.data, "(DER)")
	}
	blocks, err := f.blocks()
	if err != nil {
		return nil, err
	}
	var lists []*crl
	for _, b := range blocks {
		if b.Type != "X509 CRL" {
			continue
		}
		if lists, err = f.addCRLs(lists, b.Bytes, b.at.String()); err != nil {
			return nil, err
		}
	}
	if len(lists) == 0 {
		return nil, f.missingKindError(revocationList, blocks)
	}
	return lists, nil
}

// addCRLs appends the lists that follow one another in der.
func (f file) addCRLs(lists []*crl, der []byte, at string) ([]*crl, error) {
	for len(der) > 0 {
		list, rest, err := parseCRL(der)
		if err != nil {
			return nil, fmt.Errorf("%s %s cannot be parsed (%s): copy it again, or remove it", f.name, at, strings.TrimPrefix(err.Error(), "x509: "))
		}
		list.at = at
		lists, der = append(lists, list), rest
	}
	return lists, nil
}

func (r *revocations) addList(list *crl, cas []*x509.Certificate) error {
	signer, err := list.signer(cas)
	if err != nil {
		return err
	}
	if err := list.checkExtensions(); err != nil {
		return err
	}
	issuer, key := string(canonicalName(signer.RawSubject)), keyIDOf(signer)
	if r.byIssuer[issuer] == nil {
		r.byIssuer[issuer] = map[keyID]*serials{}
	}
	if r.byIssuer[issuer][key] == nil {
		r.byIssuer[issuer][key] = &serials{byLength: map[int][]byte{}}
	}
	entries, err := list.forEachSerial(r.byIssuer[issuer][key].add)
	if err != nil {
		return err
	}
	r.lists = append(r.lists, CRLStatus{
		Issuer:     signer.Subject.String(),
		Entries:    entries,
		ThisUpdate: list.ThisUpdate,
		NextUpdate: list.NextUpdate,
		signer:     key,
	})
	return nil
}

// verify returns nil if at least one chain is free of revoked certificates, including its CAs. It skips a chain that is a prefix of
// another: that chain ends at a trusted intermediate, and could hide a revoked CA further up.
func (r *revocations) verify(chains [][]*x509.Certificate) error {
	err, ids := errors.New("client certificate was not verified"), idsOf(chains)
	for i, chain := range ids {
		if isPrefixOfAnother(chain, ids) {
			continue
		}
		pos := r.firstRevoked(chain[0], chain[1:])
		if pos < 0 {
			return nil
		}
		revoked := cmp.Or(r.revokedCAs[chain[pos]], chains[i][pos])
		err = fmt.Errorf("%w: %s, serial %x, issued by %s", ErrRevoked, revoked.Subject, revoked.SerialNumber, revoked.Issuer)
	}
	return err
}

// firstRevoked returns the position of the first revoked certificate in a chain, or -1. The chain is leaf, followed by cas.
func (r *revocations) firstRevoked(leaf certificateID, cas []certificateID) int {
	for pos, id := 0, leaf; ; pos, id = pos+1, cas[pos] {
		switch last := pos == len(cas); {
		case r.revokedCAs[id] != nil, !last && r.listed(id, cas[pos].key): // cas[pos] is the issuer of id.
			return pos
		case last:
			return -1
		}
	}
}

// listed reports whether the CA with issuerKey has revoked the certificate. If the key is zero, every CA with the issuer's name counts.
func (r *revocations) listed(id certificateID, issuerKey keyID) bool {
	namesakes := r.byIssuer[id.issuer]
	if issuerKey != (keyID{}) {
		return namesakes[issuerKey] != nil && namesakes[issuerKey].has([]byte(id.serial))
	}
	for _, revoked := range namesakes {
		if revoked.has([]byte(id.serial)) {
			return true
		}
	}
	return false
}

// crl is a list whose entries are not decoded. x509.ParseRevocationList allocates about half a kilobyte for each, which is too much for a
// list with a million entries.
type crl struct {
	*x509.RevocationList        // without the entries
	entries              []byte // the contents of revokedCertificates
	at                   string // The position in the file, for error messages.
}

// parseCRL parses the first list in der, and returns the bytes after it. It gives crypto/x509 a copy without the entries. The copy is
// marked as version 2, because crypto/x509 rejects version 1. The result gets the original signed bytes, for verifying the signature.
func parseCRL(der []byte) (list *crl, rest []byte, err error) {
	outer, rest, ok := readTagged(der, tagSequence)
	if !ok {
		return nil, nil, errMalformed
	}
	tbs, algorithmAndSignature, ok := readTagged(outer.body, tagSequence)
	if !ok {
		return nil, nil, errMalformed
	}

	// TBSCertList: version?, signature, issuer, thisUpdate, nextUpdate?, revokedCertificates?, [0] extensions?
	version, body := []byte{tagInteger, 1, 1}, tbs.body // Version 2 (encoded as 1) only adds extensions to version 1.
	if given, after, ok := readTagged(body, tagInteger); ok {
		body = after
		if !bytes.Equal(given.body, []byte{0}) { // Keep any version but 1.
			version = given.full
		}
	}
	fields := body
	for range 3 { // Skip signature, issuer and thisUpdate.
		if _, fields, ok = readElement(fields); !ok {
			return nil, nil, errMalformed
		}
	}
	if next, after, ok := readElement(fields); ok && (next.tag == tagUTCTime || next.tag == tagGeneralizedTime) {
		fields = after
	}
	entries, after, found := readTagged(fields, tagSequence)
	if found {
		body = slices.Concat(body[:len(body)-len(fields)], []byte{tagSequence, 0}, after)
	}

	withoutEntries, err := sequence(slices.Concat(version, body))
	if err != nil {
		return nil, nil, err
	}
	if withoutEntries, err = sequence(append(withoutEntries, algorithmAndSignature...)); err != nil {
		return nil, nil, err
	}
	parsed, err := x509.ParseRevocationList(withoutEntries)
	if err != nil {
		return nil, nil, err
	}
	if len(parsed.RevokedCertificateEntries) > 0 { // crypto/x509 found entries where this function found none
		return nil, nil, errMalformed
	}
	parsed.RawTBSRevocationList = tbs.full
	return &crl{RevocationList: parsed, entries: entries.body}, rest, nil
}

// signer returns the CA that signed the list, among the CAs that have the name of its issuer.
func (l *crl) signer(cas []*x509.Certificate) (*x509.Certificate, error) {
	err := errors.New("the CRL's issuer is not in the client CA file: " +
		"add that CA if its clients may connect, as with an intermediate of a listed CA; otherwise remove the CRL")
	for _, ca := range cas {
		if err = l.CheckSignatureFrom(ca); err == nil {
			return ca, nil
		}
		if errors.As(err, &x509.ConstraintViolationError{}) {
			err = errors.New("the CA's certificate does not allow it to sign CRLs (keyUsage lacks cRLSign)")
		} else {
			err = cmp.Or(CheckPublicKey(ca), fmt.Errorf("cannot verify the signature: %w", Explain(err)))
		}
	}
	return nil, err
}

// checkExtensions refuses lists with critical extensions that change the meaning of entries, as RFC 5280, section 5.2 requires. An issuing
// distribution point (a list for some of the certificates) does not change it.
func (l *crl) checkExtensions() error {
	for _, extension := range l.Extensions {
		switch id := extension.Id.String(); {
		case !extension.Critical || id == "2.5.29.28": // issuingDistributionPoint
		case id == "2.5.29.27": // deltaCRLIndicator
			return errors.New("delta CRLs are not supported: use a complete CRL")
		default:
			return fmt.Errorf("critical extension %s is not supported", id)
		}
	}
	return nil
}

// forEachSerial calls f with the serial number of each entry, in the form of [serialBytes], and returns the number of entries.
func (l *crl) forEachSerial(f func(serial []byte)) (int, error) {
	n := 0
	for rest := l.entries; len(rest) > 0; n++ {
		var entry element
		var ok bool
		if entry, rest, ok = readTagged(rest, tagSequence); !ok {
			return n, errMalformed
		}
		serial, after, ok := readTagged(entry.body, tagInteger)
		if !ok || len(serial.body) == 0 {
			return n, errMalformed
		}
		_, after, ok = readElement(after) // revocationDate
		if !ok {
			return n, errMalformed
		}
		if extensions, _, ok := readTagged(after, tagSequence); ok && anyCritical(extensions.body) {
			return n, errors.New("an entry has a critical extension, which is not supported (this may be an indirect CRL)")
		}
		f(decodeSerial(serial.body))
	}
	return n, nil
}

// anyCritical reports whether an extension is critical or cannot be read.
func anyCritical(extensions []byte) bool {
	for len(extensions) > 0 {
		extension, rest, ok := readTagged(extensions, tagSequence)
		if !ok {
			return true
		}
		_, value, ok := readTagged(extension.body, tagOID)
		if !ok {
			return true
		}
		if _, _, ok := readTagged(value, tagBoolean); ok { // DER omits the critical flag unless it is true.
			return true
		}
		extensions = rest
	}
	return false
}
