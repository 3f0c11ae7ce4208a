package certs

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"fmt"
	"strings"

	"github.com/mqedge/mqedge/internal/shellword"
	"github.com/mqedge/mqedge/internal/textfile"
)

const byteOrderMark = "\ufeff"

// kind is the expected content of a file.
type kind int

const (
	certificate kind = iota
	privateKey
	revocationList
)

func (k kind) String() string {
	return [...]string{"certificate", "private key", "CRL"}[k]
}

// text returns the file in UTF-8 without byte order marks, of which concatenated files have several.
func (f file) text() (file, error) {
	if textfile.UTF16Order(f.data) != nil && bytes.Contains(f.data, []byte(pemBegin)) { // The block would be decoded as text between blocks.
		return file{}, fmt.Errorf("%s mixes UTF-16 and UTF-8: recreate the file in one encoding", f.name)
	}
	f.data = textfile.Decode(f.data)
	if bytes.Contains(f.data, []byte(byteOrderMark)) { // A CRL can be too large for a needless copy.
		f.data = bytes.ReplaceAll(f.data, []byte(byteOrderMark), nil)
	}
	return f, nil
}

// checkText refuses a file that also contains binary data, in which PEM blocks would be overlooked.
func (f file) checkText() error {
	zero := bytes.IndexByte(f.data, 0) // DER and UTF-16 have zero bytes
	switch {
	case zero < 0:
		return nil
	case !bytes.Contains(f.data, []byte(pemBegin)):
		return fmt.Errorf("%s is a binary file in an unknown format: convert it to PEM", f.name)
	}
	return fmt.Errorf("%s line %d contains binary data or UTF-16 text (which PowerShell's >> appends): recreate the file with only PEM text",
		f.name, bytes.Count(f.data[:zero], []byte("\n"))+1)
}

// without returns the error for a file without a block of the required kind, though it may contain others.
func (f file) without(want kind, others []block) error {
	if len(bytes.TrimSpace(f.data)) == 0 {
		return fmt.Errorf("%s is empty: it must contain a %v in PEM format", f.name, want)
	}
	if len(others) == 0 {
		begin := [...]string{"-----BEGIN CERTIFICATE-----", "-----BEGIN PRIVATE KEY-----", "-----BEGIN X509 CRL-----, or DER"}[want]
		return fmt.Errorf("%s contains no %v: expected %s", f.name, want, begin)
	}
	is, remedy := fmt.Sprintf("%q", others[0].Type), "configure a file that contains one"
	switch label := others[0].Type; {
	case label == "CERTIFICATE":
		is = "a certificate"
	case strings.HasSuffix(label, "PRIVATE KEY"):
		is = "a private key"
	case label == "X509 CRL":
		is = "a CRL"
	case label == "CERTIFICATE REQUEST":
		is, remedy = "a certificate request", "send it to the CA, and configure the certificate that the CA returns"
	case (label == "PKCS7" || label == "CMS") && want != privateKey:
		is, remedy = "PKCS#7", "convert it with openssl pkcs7 -print_certs "+inAndOut(f.name, ".pem")
	}
	return fmt.Errorf("%s contains %s but no %v: %s", f.name, is, want, remedy)
}

// binary returns an error for a file in a known binary format, with the command that converts it to PEM. Only a CRL may be DER.
func (f file) binary(want kind) error {
	if len(f.data) == 0 || f.data[0] != tagSequence {
		return nil
	}
	is, command, suffix := "", "", ".pem"
	switch holds, known := kindOfDER(f.data); {
	case known && holds != want:
		return fmt.Errorf("%s is a %v in DER, not a %v: configure a file that contains one", f.name, holds, want)
	case known && want == revocationList:
		return nil // which may be DER
	case known:
		is = "a " + holds.String() + " in DER"
		command = [...]string{"x509", "pkey"}[holds] + " -inform DER"
	case isPKCS12(f.data) && want != revocationList:
		is = "a PKCS#12 file"
		command = [...]string{"pkcs12 -nokeys", "pkcs12 -nocerts -nodes"}[want]
		suffix = [...]string{".cert.pem", ".key.pem"}[want] // both come from the same file
	case isPKCS7(f.data) && want != privateKey:
		is, command = "PKCS#7 in DER", "pkcs7 -inform DER -print_certs"
	default:
		return nil
	}
	return fmt.Errorf("%s is %s, but must be PEM: convert it with openssl %s %s", f.name, is, command, inAndOut(f.name, suffix))
}

// inAndOut returns the options with which openssl reads a file, and writes the result beside it under a name with the suffix. The names are
// quoted, because operators paste the command, and a browser gives a second download a name such as "mqtt (1).cer".
func inAndOut(name, suffix string) string {
	return "-in " + shellword.Path(name) + " -out " + shellword.Path(name+suffix)
}

func kindOfDER(der []byte) (k kind, known bool) {
	if _, err := x509.ParseCertificate(der); err == nil {
		return certificate, true
	}
	if _, _, err := parseCRL(der); err == nil {
		return revocationList, true
	}
	return privateKey, isPrivateKey(der)
}

func isPrivateKey(der []byte) bool {
	_, pkcs8 := x509.ParsePKCS8PrivateKey(der)
	_, pkcs1 := x509.ParsePKCS1PrivateKey(der)
	_, ec := x509.ParseECPrivateKey(der)
	return pkcs8 == nil || pkcs1 == nil || ec == nil
}

// isPKCS12 detects a PFX (RFC 7292, section 4) by its version, which is 3, and the sequence that follows.
func isPKCS12(der []byte) bool {
	outer, _, _ := readTagged(der, tagSequence)
	version, rest, ok := readTagged(outer.body, tagInteger)
	return ok && bytes.Equal(version.body, []byte{3}) && len(rest) > 0 && rest[0] == tagSequence
}

// isPKCS7 detects signed data (RFC 2315, section 14) by its object identifier.
func isPKCS7(der []byte) bool {
	outer, _, _ := readTagged(der, tagSequence)
	var id asn1.ObjectIdentifier
	_, err := asn1.Unmarshal(outer.body, &id)
	return err == nil && id.Equal(asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 7, 2})
}
