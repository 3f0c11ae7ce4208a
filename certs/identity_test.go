package certs

import (
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"math/big"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

// issueLike issues a client certificate with the template's subject, serial number and extensions.
func issueLike(t testing.TB, by *ca.CA, template x509.Certificate) KeyPair {
	t.Helper()
	pair := issue(t, by, ca.Leaf{Client: true})
	leaf := pairOf(t, pair).Leaf
	template.NotBefore, template.NotAfter = leaf.NotBefore, leaf.NotAfter
	pair.CertPEM = testcert.Encode(testcert.Sign(t, by, template, leaf.PublicKey))
	return pair
}

func attribute(tag int, value string, oid ...int) pkix.AttributeTypeAndValue {
	return pkix.AttributeTypeAndValue{Type: oid, Value: asn1.RawValue{Tag: tag, Bytes: []byte(value)}}
}

func cn(value string) pkix.AttributeTypeAndValue {
	return attribute(asn1.TagUTF8String, value, 2, 5, 4, 3)
}

// nameOf encodes a name with one attribute in each relative name.
func nameOf(attributes ...pkix.AttributeTypeAndValue) []byte {
	var name pkix.RDNSequence
	for _, a := range attributes {
		name = append(name, pkix.RelativeDistinguishedNameSET{a})
	}
	der, _ := asn1.Marshal(name)
	return der
}

// The expected texts are those of nginx's $ssl_client_s_dn and $ssl_client_serial.
func TestSubjectsAndSerialNumbersAreFormattedAsByNginx(t *testing.T) {
	multiple, _ := asn1.Marshal(pkix.RDNSequence{{attribute(asn1.TagPrintableString, "DE", 2, 5, 4, 6)}, {cn("a"), attribute(asn1.TagUTF8String, "b", 2, 5, 4, 11)}})
	for want, der := range map[string][]byte{
		`OU=b+CN=a,C=DE`:                  multiple,
		`CN=second,CN=first`:              nameOf(cn("first"), cn("second")),
		`CN=\,\+\"\\\<\>\;=/#`:            nameOf(cn(`,+"\<>;=/#`)),
		`CN=#,CN=\#a,CN=\ a b\ `:          nameOf(cn(" a b "), cn("#a"), cn("#")),
		`CN=M\C3\BCller\0A\7F`:            nameOf(cn("Müller\n\x7f")),
		`O=\C3\BC,O=\E2\82\AC`:            nameOf(attribute(asn1.TagBMPString, "\x20\xac", 2, 5, 4, 10), attribute(asn1.TagT61String, "\xfc", 2, 5, 4, 10)),
		`1.3.6.1.4.1.37244.2.1=#0C02464A`: nameOf(attribute(asn1.TagUTF8String, "FJ", 1, 3, 6, 1, 4, 1, 37244, 2, 1)),
		`serialNumber=7,emailAddress=a@b`: nameOf(attribute(asn1.TagIA5String, "a@b", 1, 2, 840, 113549, 1, 9, 1), attribute(asn1.TagPrintableString, "7", 2, 5, 4, 5)),
	} {
		if got := formatName(der); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	for n, want := range map[int64]string{0: "00", 1: "01", 0x80: "80", 0xabc: "0ABC", 0x100: "0100", -0x81: "-81"} {
		if got := formatSerial(big.NewInt(n)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAnIdentityNeedsExactlyOneUsableValue(t *testing.T) {
	root := testcert.NewCA(t)
	for _, c := range []struct {
		field    Identity
		template x509.Certificate
		want     string // the identity, or the end of the error
	}{
		{"", x509.Certificate{RawSubject: nameOf(cn("first"), cn("last"))}, "last"},
		{CommonName, x509.Certificate{RawSubject: nameOf(cn("first"), cn("last"))}, "2 different values for cn"},
		{CommonName, x509.Certificate{RawSubject: nameOf(cn("same"), cn("same"))}, "same"},
		{CommonName, x509.Certificate{RawSubject: nameOf(cn("a\x01"))}, "has a control character or is not UTF-8"},
		{CommonName, x509.Certificate{RawSubject: nameOf(cn(""))}, "has no cn"},
		{Subject, x509.Certificate{RawSubject: nameOf(cn(strings.Repeat("a", 252)))}, "aaa"},
		{Subject, x509.Certificate{RawSubject: nameOf(cn(strings.Repeat("a", 253)))}, "exceeds the maximum of 255"},
		{Subject, x509.Certificate{}, "has no subject"},
		{SANDNS, x509.Certificate{DNSNames: []string{"a", "b"}}, "2 different values for san_dns"},
		{SANURI, x509.Certificate{DNSNames: []string{"a"}}, "has no san_uri"},
	} {
		got, err := c.field.Of(pairOf(t, issueLike(t, root, c.template)).Leaf)
		if err != nil {
			got += err.Error()
		}
		if !strings.HasSuffix(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.field, got, c.want)
		}
	}
}

func TestEveryIdentitySurvivesResumption(t *testing.T) {
	root := testcert.NewCA(t)
	name := func(tag int, text string) asn1.RawValue {
		return asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: tag, Bytes: []byte(text)}
	}
	names, _ := asn1.Marshal([]asn1.RawValue{name(1, "7@example.com"), name(2, "Meter.example"), name(6, "URN:dev:7")})
	device := issueLike(t, root, x509.Certificate{
		SerialNumber: big.NewInt(0xabc), RawSubject: nameOf(cn("meter")), ExtraExtensions: []pkix.Extension{{Id: []int{2, 5, 29, 17}, Value: names}},
	})
	want := map[Identity]string{
		"": "meter", CommonName: "meter", Serial: "0ABC", Subject: "CN=meter", SHA256: fmt.Sprintf("%x", sha256.Sum256(pairOf(t, device).Leaf.Raw)),
		SANEmail: "7@example.com", SANDNS: "Meter.example", SANURI: "URN:dev:7",
	}
	o := Options{
		Certificates: []KeyPair{issue(t, root, ca.Leaf{DNSNames: []string{"edge.example"}})},
		ClientAuth:   Require, ClientCAFile: newFolder(t).put("ca.pem", root.PEM()),
	}
	eachVersion(t, func(t *testing.T, version uint16) {
		tickets, config := NewTickets(0), resuming(t, root, device, version)
		connect(t, withWholeTickets(open(t, o, tickets)), config).ok(t)
		// The client arrives with the ticket of the previous field. The first one has the whole certificate.
		for i, field := range []Identity{SANDNS, SHA256, Serial, SANURI, Subject, CommonName, "", SANEmail} {
			o.Identity = field
			for round := range 3 {
				c := connect(t, open(t, o, tickets).ServerConfig(), config).ok(t)
				got, err := field.Of(c.server.ConnectionState().PeerCertificates[0])
				if resumes := i == 0 || round > 0 || !field.needsTicketEntry(); got != want[field] || err != nil || c.resumed() != resumes {
					t.Errorf("%q, round %d: got %q, %v, resumed: %v", field, round, got, err, c.resumed())
				}
			}
		}
	})
}
