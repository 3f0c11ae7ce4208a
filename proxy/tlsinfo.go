package proxy

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/mqedge/mqedge/proxy/group"
)

// tlsVersion is the version of a client's own TLS connection, even if a load balancer terminates it. It is an index into tlsVersions.
type tlsVersion byte

// tlsVersions are the names of the versions. They are also the values of a metric label.
var tlsVersions = [...]string{group.NoTLS, "1.0", "1.1", "1.2", "1.3", "unknown"}

const (
	withoutTLS tlsVersion = 0
	unknownTLS            = tlsVersion(len(tlsVersions) - 1)
)

// String returns "" without TLS.
func (v tlsVersion) String() string {
	if v == withoutTLS {
		return ""
	}
	return tlsVersions[v]
}

func tlsVersionOf(number uint16) tlsVersion {
	switch {
	case number == 0:
		return withoutTLS
	case number < tls.VersionTLS10 || number > tls.VersionTLS13:
		return unknownTLS
	}
	return tlsVersion(number - tls.VersionTLS10 + 1)
}

// tlsVersionNamed parses a version's name in a PROXY header, such as TLSv1.2. OpenSSL writes TLSv1 for 1.0.
func tlsVersionNamed(name string) tlsVersion {
	name = strings.TrimPrefix(name, "TLSv")
	if name == "1" {
		name = "1.0"
	}
	if i := slices.Index(tlsVersions[:], name); i > 0 {
		return tlsVersion(i)
	}
	return unknownTLS
}

// tlsInfo is what is known of the client's TLS handshake.
type tlsInfo struct {
	version, cipher uint16
	verified        bool // the client sent a certificate, and it was verified
	stdRecords      bool // crypto/tls handles the records, so the connection can neither move live nor be handed over
	serverName      string
	alpn            string
	clientCN        string // the identity in a verified certificate
}

// complete reports whether the handshake has ended without an error.
func (t *tlsInfo) complete() bool { return t.cipher != 0 }

// versionName returns the TLS version as nginx and OpenSSL write it.
func (t *tlsInfo) versionName() string {
	if t.version >= tls.VersionTLS10 && t.version <= tls.VersionTLS13 {
		return [...]string{"TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"}[t.version-tls.VersionTLS10]
	}
	return fmt.Sprintf("%#04x", t.version)
}

// cipherName returns the IANA name of a cipher suite, or "" for 0.
func cipherName(id uint16) string {
	if id == 0 {
		return ""
	}
	if name, ok := cipherNames()[id]; ok {
		return name
	}
	return strings.ToUpper(tls.CipherSuiteName(id))
}

// cipherNames caches the names of all cipher suites. tls.CipherSuiteName builds a list for every lookup, which costs 0.7 KB per connection.
var cipherNames = sync.OnceValue(func() map[uint16]string {
	names := make(map[uint16]string)
	for _, s := range append(tls.CipherSuites(), tls.InsecureCipherSuites()...) {
		names[s.ID] = strings.ToUpper(s.Name)
	}
	return names
})
