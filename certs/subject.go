package certs

import (
	"crypto/fips140"
	"crypto/sha1"
	"crypto/x509"
	"encoding/asn1"
	"fmt"
	"slices"
	"strings"
)

// formatName returns a distinguished name as nginx prints it, which is OpenSSL's variant of RFC 2253: the last attribute comes first, also
// within a relative name, and the text is ASCII. pkix.Name.String differs in order, names and escapes. The result is "" for a malformed
// name.
func formatName(der []byte) string {
	name, _, _ := readElement(der)
	var rdns []string
	for _, rdn := range slices.Backward(readElements(name.body)) {
		var attributes []string
		for _, attribute := range slices.Backward(readElements(rdn.body)) {
			parts := readElements(attribute.body)
			var kind x509.OID
			if len(parts) != 2 || kind.UnmarshalBinary(parts[0].body) != nil {
				return ""
			}
			attributes = append(attributes, formatAttribute(kind.String(), parts[1]))
		}
		if len(attributes) > 0 {
			rdns = append(rdns, strings.Join(attributes, "+"))
		}
	}
	return strings.Join(rdns, ",")
}

// formatAttribute prints the value in DER if its attribute type or string type is unknown (RFC 2253 section 2.4).
func formatAttribute(oid string, value element) string {
	name, known := attributeNames[oid]
	if !known {
		return fmt.Sprintf("%s=#%X", oid, value.full)
	}
	text, isText := attributeText(value)
	if !isText {
		return fmt.Sprintf("%s=#%X", name, value.full)
	}
	return name + "=" + escapeAttribute(text)
}

// attributeText converts the string types that crypto/x509 accepts to UTF-8. Like OpenSSL, it reads a T61String as Latin-1.
func attributeText(value element) (text string, ok bool) {
	var runes []rune
	switch value.tag {
	case asn1.TagUTF8String:
		return string(value.body), true
	case asn1.TagPrintableString, asn1.TagIA5String, asn1.TagNumericString, asn1.TagT61String:
		for _, b := range value.body {
			runes = append(runes, rune(b))
		}
	case asn1.TagBMPString:
		for rest := value.body; len(rest) >= 2; rest = rest[2:] {
			runes = append(runes, rune(rest[0])<<8|rune(rest[1]))
		}
	default:
		return "", false
	}
	return string(runes), true
}

func escapeAttribute(text string) string {
	var b []byte
	for i, c := range []byte(text) {
		first, last := i == 0, i == len(text)-1
		switch {
		case c < ' ' || c > '~':
			b = fmt.Appendf(b, `\%02X`, c)
		case strings.IndexByte(`,+"\<>;`, c) >= 0, c == ' ' && (first || last), c == '#' && first && !last: // OpenSSL leaves a lone #.
			b = append(b, '\\', c)
		default:
			b = append(b, c)
		}
	}
	return string(b)
}

// attributeNames are the short names that OpenSSL 3 has for the attribute types of X.520, PKCS #9, RFC 1274, RFC 3739, EV certificates and
// Russian qualified certificates. They appear in a [Subject] identity, so adding a name would change some devices' identities.
var attributeNames = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.10": "O", "2.5.4.11": "OU",
	"1.2.840.113549.1.9.1": "emailAddress", "1.2.840.113549.1.9.2": "unstructuredName", "1.2.840.113549.1.9.3": "contentType",
	"1.2.840.113549.1.9.4": "messageDigest", "1.2.840.113549.1.9.5": "signingTime", "1.2.840.113549.1.9.6": "countersignature",
	"1.2.840.113549.1.9.7": "challengePassword", "1.2.840.113549.1.9.8": "unstructuredAddress",
	"1.2.840.113549.1.9.9": "extendedCertificateAttributes", "2.5.4.42": "GN", "2.5.4.4": "SN", "2.5.4.43": "initials",
	"0.9.2342.19200300.100.1.44": "uid", "2.5.4.5": "serialNumber", "2.5.4.12": "title", "2.5.4.13": "description",
	"1.2.840.113549.1.9.20": "friendlyName", "1.2.840.113549.1.9.21": "localKeyID", "1.2.840.113549.1.9.15": "SMIME-CAPS",
	"1.2.840.113549.1.9.14": "extReq", "2.5.4.41": "name", "2.5.4.46": "dnQualifier", "1.2.840.113549.1.9.16": "SMIME",
	"1.3.6.1.5.5.7.9.1": "id-pda-dateOfBirth", "1.3.6.1.5.5.7.9.2": "id-pda-placeOfBirth", "1.3.6.1.5.5.7.9.3": "id-pda-gender",
	"1.3.6.1.5.5.7.9.4": "id-pda-countryOfCitizenship", "1.3.6.1.5.5.7.9.5": "id-pda-countryOfResidence",
	"0.9.2342.19200300.100.1.25": "DC", "2.5.4.72": "role", "0.9.2342.19200300.100.1.1": "UID",
	"0.9.2342.19200300.100.1.2": "textEncodedORAddress", "0.9.2342.19200300.100.1.3": "mail", "0.9.2342.19200300.100.1.4": "info",
	"0.9.2342.19200300.100.1.5": "favouriteDrink", "0.9.2342.19200300.100.1.6": "roomNumber", "0.9.2342.19200300.100.1.7": "photo",
	"0.9.2342.19200300.100.1.8": "userClass", "0.9.2342.19200300.100.1.9": "host", "0.9.2342.19200300.100.1.10": "manager",
	"0.9.2342.19200300.100.1.11": "documentIdentifier", "0.9.2342.19200300.100.1.12": "documentTitle",
	"0.9.2342.19200300.100.1.13": "documentVersion", "0.9.2342.19200300.100.1.14": "documentAuthor",
	"0.9.2342.19200300.100.1.15": "documentLocation", "0.9.2342.19200300.100.1.20": "homeTelephoneNumber",
	"0.9.2342.19200300.100.1.21": "secretary", "0.9.2342.19200300.100.1.22": "otherMailbox",
	"0.9.2342.19200300.100.1.23": "lastModifiedTime", "0.9.2342.19200300.100.1.24": "lastModifiedBy",
	"0.9.2342.19200300.100.1.26": "aRecord", "0.9.2342.19200300.100.1.27": "pilotAttributeType27",
	"0.9.2342.19200300.100.1.28": "mXRecord", "0.9.2342.19200300.100.1.29": "nSRecord", "0.9.2342.19200300.100.1.30": "sOARecord",
	"0.9.2342.19200300.100.1.31": "cNAMERecord", "0.9.2342.19200300.100.1.37": "associatedDomain",
	"0.9.2342.19200300.100.1.38": "associatedName", "0.9.2342.19200300.100.1.39": "homePostalAddress",
	"0.9.2342.19200300.100.1.40": "personalTitle", "0.9.2342.19200300.100.1.41": "mobileTelephoneNumber",
	"0.9.2342.19200300.100.1.42": "pagerTelephoneNumber", "0.9.2342.19200300.100.1.43": "friendlyCountryName",
	"0.9.2342.19200300.100.1.45": "organizationalStatus", "0.9.2342.19200300.100.1.46": "janetMailbox",
	"0.9.2342.19200300.100.1.47": "mailPreferenceOption", "0.9.2342.19200300.100.1.48": "buildingName",
	"0.9.2342.19200300.100.1.49": "dSAQuality", "0.9.2342.19200300.100.1.50": "singleLevelQuality",
	"0.9.2342.19200300.100.1.51": "subtreeMinimumQuality", "0.9.2342.19200300.100.1.52": "subtreeMaximumQuality",
	"0.9.2342.19200300.100.1.53": "personalSignature", "0.9.2342.19200300.100.1.54": "dITRedirect", "0.9.2342.19200300.100.1.55": "audio",
	"0.9.2342.19200300.100.1.56": "documentPublisher", "2.5.4.45": "x500UniqueIdentifier", "2.5.4.44": "generationQualifier",
	"2.5.4.65": "pseudonym", "2.5.4.9": "street", "2.5.4.17": "postalCode", "2.5.4.14": "searchGuide", "2.5.4.15": "businessCategory",
	"2.5.4.16": "postalAddress", "2.5.4.18": "postOfficeBox", "2.5.4.19": "physicalDeliveryOfficeName", "2.5.4.20": "telephoneNumber",
	"2.5.4.21": "telexNumber", "2.5.4.22": "teletexTerminalIdentifier", "2.5.4.23": "facsimileTelephoneNumber", "2.5.4.24": "x121Address",
	"2.5.4.25": "internationaliSDNNumber", "2.5.4.26": "registeredAddress", "2.5.4.27": "destinationIndicator",
	"2.5.4.28": "preferredDeliveryMethod", "2.5.4.29": "presentationAddress", "2.5.4.30": "supportedApplicationContext",
	"2.5.4.31": "member", "2.5.4.32": "owner", "2.5.4.33": "roleOccupant", "2.5.4.34": "seeAlso", "2.5.4.35": "userPassword",
	"2.5.4.36": "userCertificate", "2.5.4.37": "cACertificate", "2.5.4.38": "authorityRevocationList",
	"2.5.4.39": "certificateRevocationList", "2.5.4.40": "crossCertificatePair", "2.5.4.47": "enhancedSearchGuide",
	"2.5.4.48": "protocolInformation", "2.5.4.49": "distinguishedName", "2.5.4.50": "uniqueMember", "2.5.4.51": "houseIdentifier",
	"2.5.4.52": "supportedAlgorithms", "2.5.4.53": "deltaRevocationList", "2.5.4.54": "dmdName",
	"1.3.6.1.4.1.311.60.2.1.1": "jurisdictionL", "1.3.6.1.4.1.311.60.2.1.2": "jurisdictionST",
	"1.3.6.1.4.1.311.60.2.1.3": "jurisdictionC", "1.2.643.3.131.1.1": "INN", "1.2.643.100.1": "OGRN", "1.2.643.100.3": "SNILS",
	"2.5.4.97": "organizationIdentifier", "2.5.4.98": "c3", "2.5.4.99": "n3", "2.5.4.100": "dnsName", "1.2.643.100.5": "OGRNIP",
}

// Description has fields of a certificate as nginx prints them.
type Description struct {
	Subject, Issuer, Serial string
	Fingerprint             string // SHA-1. It is "" in a resumed session, whose ticket has only a summary of the certificate.
}

// Describe returns the description of a client's certificate.
func Describe(cert *x509.Certificate) Description {
	d := Description{Subject: formatName(cert.RawSubject), Issuer: formatName(cert.RawIssuer), Serial: formatSerial(cert.SerialNumber)}
	if _, restored := restoredIdentity(cert); !restored {
		// SHA-1 panics with GODEBUG=fips140=only. The fingerprint is only a name, and plays no part in verification.
		fips140.WithoutEnforcement(func() { d.Fingerprint = fmt.Sprintf("%x", sha1.Sum(cert.Raw)) })
	}
	return d
}
