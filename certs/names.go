package certs

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"strings"
)

// canonicalName returns the same bytes for all encodings of a distinguished name that OpenSSL treats as equal: the string type, the case of
// ASCII letters and repeated spaces do not matter (compare RFC 5280, section 7.1). crypto/x509 compares names byte by byte. A name that
// cannot be decoded is returned unchanged.
func canonicalName(der []byte) []byte {
	var name pkix.RDNSequence
	if rest, err := asn1.Unmarshal(der, &name); err != nil || len(rest) > 0 {
		return der
	}
	for _, attributes := range name {
		for i, attribute := range attributes {
			text, ok := attribute.Value.(string)
			if !ok {
				return der
			}
			attributes[i].Value = strings.Map(lowerASCII, strings.Join(strings.FieldsFunc(text, isASCIISpace), " "))
		}
	}
	canonical, err := asn1.Marshal(name)
	if err != nil {
		return der
	}
	return canonical
}

// bySubject groups certificates by the canonical name of their subject.
func bySubject(certs []*x509.Certificate) map[string][]*x509.Certificate {
	named := map[string][]*x509.Certificate{}
	for _, cert := range certs {
		subject := string(canonicalName(cert.RawSubject))
		named[subject] = append(named[subject], cert)
	}
	return named
}

func lowerASCII(r rune) rune {
	if 'A' <= r && r <= 'Z' {
		return r + 'a' - 'A'
	}
	return r
}

func isASCIISpace(r rune) bool { return r == ' ' || '\t' <= r && r <= '\r' }
