package certs

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"encoding/asn1"
	"encoding/hex"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Identity is the field of a client's certificate that names the client. The zero value takes the last common name without any check. With
// any other Identity, the field must have exactly one value, which can be passed to an endpoint unchanged.
type Identity string

// The fields, by their names in the configuration.
const (
	CommonName Identity = "cn"
	Serial     Identity = "serial"  // as nginx's $ssl_client_serial
	Subject    Identity = "subject" // as nginx's $ssl_client_s_dn
	SHA256     Identity = "sha256"  // The hash of the certificate in DER, in lower-case hexadecimal digits
	SANURI     Identity = "san_uri"
	SANDNS     Identity = "san_dns"
	SANEmail   Identity = "san_email"
)

// MaxIdentity is the maximum length of an identity in bytes. A longer one would not be sent in a PROXY header.
const MaxIdentity = 255

// The identifier octets of alternative names (RFC 5280 section 4.2.1.6).
const (
	tagEmailName = 0x81
	tagDNSName   = 0x82
	tagURIName   = 0x86
)

// Of returns the identity in the verified certificate of a full or resumed handshake, or an error that says why it has none.
func (id Identity) Of(cert *x509.Certificate) (string, error) {
	if id == "" {
		return cert.Subject.CommonName, nil
	}
	values := slices.DeleteFunc(id.values(cert), func(v string) bool { return v == "" })
	slices.Sort(values)
	switch values = slices.Compact(values); {
	case len(values) == 0:
		return "", fmt.Errorf("the certificate has no %s", id)
	case len(values) > 1:
		return "", fmt.Errorf("the certificate has %d different values for %s", len(values), id)
	case len(values[0]) > MaxIdentity:
		return "", fmt.Errorf("the certificate's %s has %d bytes, which exceeds the maximum of %d", id, len(values[0]), MaxIdentity)
	case strings.ContainsFunc(values[0], func(r rune) bool { return unicode.IsControl(r) || r == utf8.RuneError }):
		// A PROXY header would omit such characters, and two clients could get the same name.
		return "", fmt.Errorf("the certificate's %s has a control character or is not UTF-8", id)
	}
	return values[0], nil
}

// needsTicketEntry reports whether a session ticket must store the identity separately. A ticket keeps only the subject, serial number and
// dates of a certificate; see [compactTickets].
func (id Identity) needsTicketEntry() bool {
	return id == SHA256 || id == SANURI || id == SANDNS || id == SANEmail
}

func (id Identity) values(cert *x509.Certificate) []string {
	if value, restored := restoredIdentity(cert); restored && id.needsTicketEntry() {
		return []string{value}
	}
	switch id {
	case CommonName:
		return commonNames(cert)
	case Serial:
		return []string{formatSerial(cert.SerialNumber)}
	case Subject:
		return []string{formatName(cert.RawSubject)}
	case SHA256:
		sum := sha256.Sum256(cert.Raw)
		return []string{hex.EncodeToString(sum[:])}
	case SANURI:
		return alternativeNames(cert, tagURIName)
	case SANDNS:
		return alternativeNames(cert, tagDNSName)
	case SANEmail:
		return alternativeNames(cert, tagEmailName)
	}
	return nil
}

func commonNames(cert *x509.Certificate) (names []string) {
	for _, attribute := range cert.Subject.Names {
		if name, ok := attribute.Value.(string); ok && attribute.Type.Equal(asn1.ObjectIdentifier{2, 5, 4, 3}) { // commonName
			names = append(names, name)
		}
	}
	return names
}

// formatSerial returns two upper-case hexadecimal digits for each byte of the number's magnitude, as OpenSSL does.
func formatSerial(n *big.Int) string {
	switch n.Sign() {
	case 0:
		return "00"
	case -1:
		return fmt.Sprintf("-%X", n.Bytes())
	}
	return fmt.Sprintf("%X", n.Bytes())
}

// alternativeNames returns the names of one kind as they were issued. crypto/x509 has only parsed URIs, which it would print differently.
func alternativeNames(cert *x509.Certificate, tag byte) (names []string) {
	for _, extension := range cert.Extensions {
		if !extension.Id.Equal(asn1.ObjectIdentifier{2, 5, 29, 17}) { // subjectAltName
			continue
		}
		list, _, _ := readElement(extension.Value)
		for _, name := range readElements(list.body) {
			if name.tag == tag {
				names = append(names, string(name.body))
			}
		}
	}
	return names
}

// entryPrefix returns the prefix of the entry in SessionState.Extra that has the value of this field.
func (id Identity) entryPrefix() []byte { return []byte("mqedge identity " + id + " ") }

// addTo appends the certificate's identity to the Extra entries of a session, if the ticket would lose it otherwise.
func (id Identity) addTo(entries [][]byte, cert *x509.Certificate) [][]byte {
	if !id.needsTicketEntry() {
		return entries
	}
	value, err := id.Of(cert)
	if err != nil { // Without the entry the session cannot resume, and the next full handshake finds the same error.
		return entries
	}
	return append(entries, append(id.entryPrefix(), value...))
}

// takeFrom returns what addTo has stored. ok is false if a value is needed and missing, as in the ticket of a listener with another
// identity.
func (id Identity) takeFrom(entries [][]byte) (value []byte, ok bool) {
	if !id.needsTicketEntry() {
		return nil, true
	}
	for _, entry := range entries {
		if value, found := bytes.CutPrefix(entry, id.entryPrefix()); found {
			return value, true
		}
	}
	return nil, false
}
