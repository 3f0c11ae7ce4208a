package convert

import (
	"crypto/tls"
	"slices"
	"strings"
)

// cipherSuite is a suite of TLS 1.2 as OpenSSL knows it.
type cipherSuite struct {
	name  string
	words []string // The name, and the classes that select it in a cipher string.
	id    uint16   // 0 if an import cannot enable it
}

// in reports whether the suite is in a class, or in all of several that are joined by +.
func (s cipherSuite) in(class string) bool {
	for part := range strings.SplitSeq(class, "+") {
		if !slices.Contains(s.words, part) {
			return false
		}
	}
	return true
}

// selectSuites returns the suites that a cipher string of OpenSSL enables: see openssl-ciphers(1).
func selectSuites(text string) []cipherSuite {
	suites := opensslSuites()
	on, banned := make([]bool, len(suites)), make([]bool, len(suites))
	// Security levels are applied last, wherever they are written. They have the same effect as these bans.
	const strong = ":!kRSA:!SHA1:!AES128:!ARIA128:!CAMELLIA128:"
	levels := strings.NewReplacer("@SECLEVEL=3", ":!kRSA:", "@SECLEVEL=4", strong, "@SECLEVEL=5", strong, "@", ":@")
	for item := range strings.FieldsFuncSeq(levels.Replace(text), func(r rune) bool { return strings.ContainsRune(": ,;", r) }) {
		operation, class := byte('='), item
		if strings.ContainsRune("!-+", rune(item[0])) {
			operation, class = item[0], item[1:]
		}
		for i, suite := range suites {
			if operation != '+' && suite.in(class) && !banned[i] { // + only changes the order.
				on[i], banned[i] = operation == '=', operation == '!'
			}
		}
	}
	var selected []cipherSuite
	for i, suite := range suites {
		if on[i] {
			selected = append(selected, suite)
		}
	}
	return selected
}

// opensslSuites returns the suites that need an RSA or ECDSA certificate. Each is a key exchange and a cipher.
func opensslSuites() (all []cipherSuite) {
	const (
		ecdhe    = " ECDHE EECDH kECDHE kEECDH ECDH"
		usual    = " ALL HIGH DEFAULT PROFILE=SYSTEM"
		optional = " ALL HIGH COMPLEMENTOFDEFAULT TLSv1.2"
	)
	exchanges := map[byte]struct{ prefix, iana, words string }{
		'E': {"ECDHE-ECDSA-", "ECDHE_ECDSA", "aECDSA ECDSA" + ecdhe},
		'R': {"ECDHE-RSA-", "ECDHE_RSA", "aRSA" + ecdhe},
		'D': {"DHE-RSA-", "DHE_RSA", "aRSA DHE EDH kDHE kEDH DH"},
		'K': {"", "RSA", "aRSA kRSA RSA"},
	}
	for _, cipher := range []struct{ name, iana, exchanges, words string }{
		{"AES128-GCM-SHA256", "AES_128_GCM_SHA256", "ERDK", "AES AES128 AESGCM TLSv1.2" + usual},
		{"AES256-GCM-SHA384", "AES_256_GCM_SHA384", "ERDK", "AES AES256 AESGCM TLSv1.2" + usual},
		{"CHACHA20-POLY1305", "CHACHA20_POLY1305_SHA256", "ERD", "CHACHA20 TLSv1.2" + usual},
		{"AES128-SHA256", "AES_128_CBC_SHA256", "ERDK", "AES AES128 CBC SHA256 TLSv1.2" + usual},
		{"AES256-SHA384", "", "ER", "AES AES256 CBC SHA384 TLSv1.2" + usual},
		{"AES256-SHA256", "", "DK", "AES AES256 CBC SHA256 TLSv1.2" + usual},
		{"AES128-SHA", "AES_128_CBC_SHA", "ER", "AES AES128 CBC SHA SHA1 TLSv1 TLSv1.0" + usual},
		{"AES256-SHA", "AES_256_CBC_SHA", "ER", "AES AES256 CBC SHA SHA1 TLSv1 TLSv1.0" + usual},
		{"AES128-SHA", "AES_128_CBC_SHA", "DK", "AES AES128 CBC SHA SHA1 SSLv3" + usual},
		{"AES256-SHA", "AES_256_CBC_SHA", "DK", "AES AES256 CBC SHA SHA1 SSLv3" + usual},
		{"AES128-CCM", "", "EDK", "AES AES128 AESCCM" + optional},
		{"AES256-CCM", "", "EDK", "AES AES256 AESCCM" + optional},
		{"AES128-CCM8", "", "EDK", "AES AES128 AESCCM AESCCM8" + optional},
		{"AES256-CCM8", "", "EDK", "AES AES256 AESCCM AESCCM8" + optional},
		{"CAMELLIA128-SHA256", "", "ERDK", "CAMELLIA CAMELLIA128 CBC SHA256" + optional},
		{"CAMELLIA256-SHA384", "", "ER", "CAMELLIA CAMELLIA256 CBC SHA384" + optional},
		{"CAMELLIA256-SHA256", "", "DK", "CAMELLIA CAMELLIA256 CBC SHA256" + optional},
		{"CAMELLIA128-SHA", "", "DK", "CAMELLIA CAMELLIA128 CBC SHA SHA1 SSLv3 ALL HIGH COMPLEMENTOFDEFAULT"},
		{"CAMELLIA256-SHA", "", "DK", "CAMELLIA CAMELLIA256 CBC SHA SHA1 SSLv3 ALL HIGH COMPLEMENTOFDEFAULT"},
		{"ARIA128-GCM-SHA256", "", "EDK", "ARIA ARIA128 ARIAGCM" + optional},
		{"ARIA256-GCM-SHA384", "", "EDK", "ARIA ARIA256 ARIAGCM" + optional},
		// Most builds of OpenSSL lack these, so an import does not enable them. It reports them as unsupported if a file names them.
		{"DES-CBC3-SHA", "", "ERK", "3DES"},
		{"RC4-SHA", "", "ERK", "RC4"},
	} {
		for _, letter := range []byte(cipher.exchanges) {
			exchange := exchanges[letter]
			name := exchange.prefix + cipher.name
			words := strings.Fields(name + " " + exchange.words + " " + cipher.words)
			if isSelectedOnlyByName := !slices.Contains(words, "ALL"); isSelectedOnlyByName { // 3DES and RC4.
				words = []string{name, cipher.words}
			}
			all = append(all, cipherSuite{name, words, suiteID("TLS_" + exchange.iana + "_WITH_" + cipher.iana)})
		}
	}
	return all
}

// suiteID returns 0 if crypto/tls has no suite with this name.
func suiteID(name string) uint16 {
	for _, suite := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
		if suite.Name == name {
			return suite.ID
		}
	}
	return 0
}
