package convert

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
)

// SuggestCipherSuites adds a commented line with the cipher suites that a cipher string of OpenSSL allows, if some of them are off by default.
// The comments are those of the listener with t, and origin is where the string is from. It returns the text of a note about the string.
func SuggestCipherSuites(t *configs.TLS, text, origin string, comments map[string]string) string {
	names := insecureSuites(text)
	if names == nil || t.MinVersion == "1.3" {
		return "mqedge enables the secure cipher suites by default: nothing to set"
	}
	comments[".tls.#cipher_suites"] = fmt.Sprintf("[default, %s] # for old devices, from %s", strings.Join(names, ", "), origin)
	return "only the secure cipher suites are enabled; if old devices need the others, uncomment cipher_suites in the result"
}

// insecureSuites returns the suites that a cipher string of OpenSSL allows and mqedge does not by default, by the names that mqedge uses.
func insecureSuites(text string) []string {
	states := make([]cipherState, len(suites))
	for item := range strings.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune(": ,;", r) }) {
		operation, class := byte('='), item
		if strings.ContainsRune("!-+", rune(item[0])) {
			operation, class = item[0], item[1:]
		}
		for i, suite := range suites {
			if !suite.in(class) || states[i] == cipherBanned {
				continue
			}
			switch operation {
			case '!':
				states[i] = cipherBanned
			case '-':
				states[i] = cipherOff
			case '=': // + only changes the order
				states[i] = cipherOn
			}
		}
	}
	var names []string
	for i, suite := range suites {
		if states[i] == cipherOn {
			names = append(names, tls.CipherSuiteName(suite.id))
		}
	}
	return names
}

type cipherState int

const (
	cipherOff cipherState = iota
	cipherOn
	cipherBanned // and cannot be added again
)

// cipherSuite is a suite with the words that select it in a cipher string: OpenSSL's name and classes.
type cipherSuite struct {
	id    uint16
	words string
}

// in reports whether the suite is in a class, or in all of several that are joined by +.
func (s cipherSuite) in(class string) bool {
	words := strings.Fields(s.words)
	for part := range strings.SplitSeq(class, "+") {
		if !slices.Contains(words, part) {
			return false
		}
	}
	return true
}

const (
	common   = " ALL DEFAULT PROFILE=SYSTEM HIGH "
	byECDSA  = " ECDHE EECDH kECDHE kEECDH ECDH aECDSA ECDSA " + common
	byRSA    = " ECDHE EECDH kECDHE kEECDH ECDH aRSA " + common
	keyByRSA = " kRSA RSA aRSA " + common
)

// suites are those that crypto/tls supports and does not enable by default, without RC4 and 3DES: OpenSSL has left them out for long.
var suites = []cipherSuite{
	{tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256, "ECDHE-ECDSA-AES128-SHA256 AES AES128 SHA256 TLSv1.2" + byECDSA},
	{tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256, "ECDHE-RSA-AES128-SHA256 AES AES128 SHA256 TLSv1.2" + byRSA},
	{tls.TLS_RSA_WITH_AES_128_GCM_SHA256, "AES128-GCM-SHA256 AESGCM AES AES128 TLSv1.2" + keyByRSA},
	{tls.TLS_RSA_WITH_AES_256_GCM_SHA384, "AES256-GCM-SHA384 AESGCM AES AES256 TLSv1.2" + keyByRSA},
	{tls.TLS_RSA_WITH_AES_128_CBC_SHA256, "AES128-SHA256 AES AES128 SHA256 TLSv1.2" + keyByRSA},
	{tls.TLS_RSA_WITH_AES_128_CBC_SHA, "AES128-SHA AES AES128 SHA SHA1 SSLv3" + keyByRSA},
	{tls.TLS_RSA_WITH_AES_256_CBC_SHA, "AES256-SHA AES AES256 SHA SHA1 SSLv3" + keyByRSA},
}
