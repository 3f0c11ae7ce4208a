package convert

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/configs"
)

// The default cipher strings of nginx and HAProxy.
const (
	NginxCiphers   = "HIGH:!aNULL:!MD5"
	OpenSSLCiphers = "DEFAULT"
)

// weakSuitesGuide is the section of the manual that explains how to find the devices that still use a weak cipher suite.
const weakSuitesGuide = `"Weak cipher suites" in docs/start/migrate.md`

// Setting is a value in the imported configuration. Text is "" if it is not set.
type Setting struct {
	Text string
	At   Place
}

// OpenSSL has the settings that nginx and HAProxy pass to their TLS library, in its syntax.
type OpenSSL struct {
	Ciphers    Setting // For TLS 1.2 and older. It is always set, if only to the program's default.
	Suites     Setting // For TLS 1.3.
	Groups     Setting
	Signatures Setting
	NoTickets  Setting // Any text turns session tickets off.
	DHE        bool    // The program has parameters for Diffie-Hellman, without which it skips those suites.

	// ClientOrder means that in TLS 1.2 the client's order of preference decides, and not the order of Groups.
	ClientOrder bool

	MaxRecord int64 // 0 means no limit.
	Pairs     Place // The line that names the certificate/key pairs.
}

// ApplyOpenSSL makes t accept the same clients as the imported proxy does with o, and adds a note for each difference. t's certificates
// and versions must already be set. It adds YAML comments for t's listener to comments.
func (d *Draft) ApplyOpenSSL(o OpenSSL, t *configs.TLS, comments map[string]string) {
	if t.MinVersion != "1.3" {
		d.applyCiphers(o, t)
		if t.CipherSuites != nil {
			comments[".tls.cipher_suites"] = d.Origin(o.Ciphers.At)
		}
	}
	if allowsTLS13(t) && o.Suites.Text != "" {
		d.noteTLS13Suites(o.Suites)
	}
	if o.Groups.Text != "" {
		d.applyGroups(o.Groups, t)
		d.orderGroups(o, t)
	}
	if o.Signatures.Text != "" {
		d.Looser(o.Signatures.At, "mqedge cannot restrict signature algorithms, so clients that support only other ones are accepted")
	}
	if o.MaxRecord > 0 {
		const minRecord = 64
		t.MaxRecordSize = min(t.MaxRecordSize, max(o.MaxRecord, minRecord))
	}
	if o.NoTickets.Text != "" {
		t.SessionTickets = false
		d.Note(o.NoTickets.At, "session tickets are off, and mqedge has no session cache, so every connection needs a full handshake: "+
			"remove session_tickets unless devices fail on tickets, since mqedge rotates their keys")
	}
	if mayMixKeyTypes(t.Certificates) {
		d.Stricter(o.Pairs.About("ECDSA certificate preferred"), "if a name has an RSA and an ECDSA certificate, mqedge sends the ECDSA one to every client that supports it, "+
			"so devices that have pinned the RSA one or trust only its CA may fail: for them, remove the ECDSA one from tls.certificates, "+
			"unless other devices accept only that one")
	}
}

// Importers set MaxVersion only to exclude TLS 1.3.
func allowsTLS13(t *configs.TLS) bool { return t.MaxVersion == "" }

func (d *Draft) applyCiphers(o OpenSSL, t *configs.TLS) {
	var ids []uint16
	var lacking []string
	for _, suite := range selectSuites(o.Ciphers.Text) {
		mqedgeSupportsIt := suite.id != 0
		oldProxyOffersIt := o.DHE || !suite.in("DHE")
		switch {
		case mqedgeSupportsIt:
			ids = append(ids, suite.id)
		case oldProxyOffersIt:
			lacking = append(lacking, suite.name)
		}
	}
	at := o.Ciphers.At
	const refused = "devices that support only %s are refused; the log of the original can show which suites your devices use"
	switch isDefault := o.Ciphers.Text == NginxCiphers || o.Ciphers.Text == OpenSSLCiphers; {
	case lacking == nil:
	case isDefault: // The general warning [TLSLimits] already names the missing suites.
		d.Detail(at, refused, describeSuites(lacking))
	default:
		d.Stricter(at.About("fewer cipher suites"), refused, describeSuites(lacking))
	}
	if !SetCipherSuites(t, ids) {
		d.Looser(at, "mqedge supports none of these cipher suites, so it accepts its default ones")
	}
	legacy := certs.CipherSuites(certs.LegacySuites)
	weak := slices.DeleteFunc(slices.Clone(t.CipherSuites), func(item string) bool {
		return item != certs.LegacySuites && !slices.ContainsFunc(legacy, func(id uint16) bool { return tls.CipherSuiteName(id) == item })
	})
	if len(weak) > 0 {
		d.Note(at, "weak cipher suites stay enabled: remove %s from cipher_suites if no device needs them; see %s",
			strings.Join(weak, ", "), weakSuitesGuide)
	}
}

// SetCipherSuites makes t accept only these suites below TLS 1.3. It writes a complete group of suites as its keyword, default or legacy.
// If ids is empty, t accepts only TLS 1.3. If that would leave no version, SetCipherSuites returns false and changes nothing.
func SetCipherSuites(t *configs.TLS, ids []uint16) bool {
	if len(ids) == 0 && !allowsTLS13(t) {
		return false
	}
	if t.CipherSuites = nil; len(ids) == 0 {
		t.MinVersion = "1.3"
	}
	rest := slices.Clone(ids)
	for _, word := range []string{certs.DefaultSuites, certs.LegacySuites} {
		group := certs.CipherSuites(word)
		others := slices.DeleteFunc(slices.Clone(rest), func(id uint16) bool { return slices.Contains(group, id) })
		if hasWholeGroup := len(others)+len(group) == len(rest); hasWholeGroup {
			t.CipherSuites, rest = append(t.CipherSuites, word), others
		}
	}
	for _, id := range rest {
		t.CipherSuites = append(t.CipherSuites, tls.CipherSuiteName(id))
	}
	if slices.Equal(t.CipherSuites, []string{certs.DefaultSuites}) {
		t.CipherSuites = nil
	}
	return true
}

// describeSuites names a few suites, or else their families.
func describeSuites(names []string) string {
	const maxNames = 3
	if len(names) <= maxNames {
		return strings.Join(names, " or ")
	}
	var families []string
	for _, name := range names {
		family := "AES-256 with CBC and SHA-2"
		for _, word := range []string{"CCM", "CAMELLIA", "ARIA", "DES-CBC3", "RC4"} {
			if strings.Contains(name, word) {
				family = word
			}
		}
		if strings.HasPrefix(name, "DHE-") {
			family = "DHE"
		}
		if !slices.Contains(families, family) {
			families = append(families, family)
		}
	}
	return "cipher suites that mqedge lacks (" + strings.Join(families, ", ") + ")"
}

// noteTLS13Suites notes how a list differs from the suites of TLS 1.3, which crypto/tls does not let a program choose.
func (d *Draft) noteTLS13Suites(s Setting) {
	listed := strings.Split(s.Text, ":")
	own := []string{"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"}
	if others := slices.DeleteFunc(own, func(name string) bool { return slices.Contains(listed, name) }); len(others) > 0 {
		d.Looser(s.At, "the cipher suites of TLS 1.3 cannot be turned off in mqedge, so it also accepts %s", strings.Join(others, " and "))
	}
	if strings.Contains(s.Text, "_CCM_") {
		d.Stricter(s.At, "mqedge does not support AES-CCM, so devices that support nothing else are refused")
	}
}

// mayMixKeyTypes reports whether an RSA and an ECDSA certificate have a name in common, or whether that is unknown because files are missing.
func mayMixKeyTypes(pairs []configs.Certificate) bool {
	types := map[string]x509.PublicKeyAlgorithm{}
	for _, pair := range pairs {
		chain, err := certs.ReadCertificates(pair.CertFile)
		if err != nil {
			return len(pairs) > 1
		}
		for _, name := range slices.Concat(chain[0].DNSNames, []string{chain[0].Subject.CommonName}) {
			if other, seen := types[name]; seen && other != chain[0].PublicKeyAlgorithm {
				return true
			}
			types[name] = chain[0].PublicKeyAlgorithm
		}
	}
	return false
}
