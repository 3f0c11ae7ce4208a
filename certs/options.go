package certs

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"slices"
	"time"

	"github.com/mqedge/mqedge/internal/filecache"
)

// Options are the settings of a [Store]. At least one certificate is required. All other zero values are the defaults of crypto/tls.
type Options struct {
	// Certificates are selected by the server name that the client sends: the exact name, else a wildcard, else the first. If several match,
	// an ECDSA one is preferred if the client supports it.
	Certificates []KeyPair

	MinVersion, MaxVersion uint16        // zero: TLS 1.2 and the newest version
	CipherSuites           []uint16      // up to TLS 1.2; the TLS 1.3 suites are not configurable
	Curves                 []tls.CurveID // The groups for key exchange. Up to TLS 1.2, they are in order of preference.
	ALPN                   []string      // in order of preference; a client that only offers others is refused
	AcceptUnknownALPN      bool          // accept a client that only offers other protocols, as if it offered none

	// Challenge returns the certificate that answers an ACME tls-alpn-01 challenge for a server name (RFC 8737), or nil. It must not block.
	// If Challenge is nil, a CA's handshakes are treated like any others.
	Challenge func(serverName string) *tls.Certificate

	ClientAuth    ClientAuth
	ClientCAFile  string // PEM; required for Request and Require
	ClientCRLFile string // PEM or DER, one list or several, each signed by a CA of ClientCAFile

	// Identity is the certificate field that names a client. Session tickets store its value, so that it is known after a resumption.
	Identity Identity

	// ExpiryGrace is how long a client certificate is still accepted after it, or a CA in its chain, has expired.
	ExpiryGrace time.Duration

	// Legacy accepts what OpenSSL accepts and crypto/tls rejects:
	//   - cipher suites with CBC and SHA-256 or with RSA key exchange, unless CipherSuites is set
	//   - client certificates that are signed with SHA-1, or have a negative serial number (needs GODEBUG=x509negativeserial=1)
	//   - client certificates whose issuer name has another ASN.1 string type than in the CA's certificate
	//   - client certificates whose critical subject alternative name has only uncommon kinds of names, such as a hardware name
	Legacy bool

	// NoTickets turns session tickets off, and with them all resumption.
	NoTickets bool

	// TicketKeysFile lets sessions resume across stores and processes that share the file and have the same rules for client certificates.
	// It contains up to four secrets of 32 bytes, one per line in base64. The ticket keys are derived from them instead of being taken from
	// [Tickets]. The first secret encrypts tickets, and all decrypt them. Open creates the file if it does not exist.
	TicketKeysFile string

	// Files caches the parsed ClientCAFile and ClientCRLFile. It may be nil.
	Files *filecache.Cache
}

// KeyPair is a certificate chain, which begins with the leaf, and the leaf's private key. Both are either in files or in memory.
type KeyPair struct {
	CertFile, KeyFile string // PEM; watched
	CertPEM, KeyPEM   []byte // used when CertFile and KeyFile are empty

	// Awaited means that CertFile may not exist yet, because ACME has still to issue it. It is used as soon as it appears.
	Awaited bool
	// Interim is a file with a certificate and its key, which is used while CertFile is awaited; "": none.
	Interim string
}

// ClientAuth is whether clients need a certificate.
type ClientAuth int

const (
	None    ClientAuth = iota // none is requested
	Request                   // requested; if the client sends one, it must be valid
	Require                   // a valid one is required
)

func (a ClientAuth) mode() tls.ClientAuthType {
	switch a {
	case Request:
		return tls.VerifyClientCertIfGiven
	case Require:
		return tls.RequireAndVerifyClientCert
	default:
		return tls.NoClientCert
	}
}

// unverifiedMode is for stores that verify certificates themselves.
func (a ClientAuth) unverifiedMode() tls.ClientAuthType {
	if a == Require {
		return tls.RequireAnyClientCert
	}
	return tls.RequestClientCert
}

func (o Options) check() error {
	if len(o.Certificates) == 0 {
		return fmt.Errorf("no certificate: add at least one certificate with its key")
	}
	if o.ClientAuth < None || o.ClientAuth > Require {
		return fmt.Errorf("client authentication %d does not exist: use none, request or require", o.ClientAuth)
	}
	if o.ClientAuth != None && o.ClientCAFile == "" {
		return fmt.Errorf("client certificates are requested, but no client CA file is configured: add a file with the CAs that issue them")
	}
	if o.ClientCRLFile != "" && o.ClientCAFile == "" {
		return fmt.Errorf("client CRL %s: its signature cannot be verified without a client CA file: add one", o.ClientCRLFile)
	}
	lowest := cmp.Or(o.MinVersion, tls.VersionTLS12)
	if o.MaxVersion != 0 && o.MaxVersion < lowest {
		return fmt.Errorf("the maximum version %s is below the minimum version %s: raise the maximum or lower the minimum",
			tls.VersionName(o.MaxVersion), tls.VersionName(lowest))
	}
	return checkFIPS(o.Legacy || o.ExpiryGrace > 0)
}

// exceptions describes the insecure things that the options accept, for [Status].
func (o Options) exceptions() []string {
	var all []string
	if o.Legacy {
		all = append(all, legacyException)
	}
	if o.ExpiryGrace > 0 && o.ClientAuth != None {
		all = append(all, fmt.Sprintf("client certificates up to %v after they expired", o.ExpiryGrace))
	}
	return all
}

func (o Options) files() []string {
	var files []string
	for _, pair := range o.Certificates {
		files = append(files, pair.CertFile, pair.KeyFile)
	}
	return append(files, o.ClientCAFile, o.ClientCRLFile, o.TicketKeysFile)
}

func (o Options) offersOnlyUnknownALPN(offered []string) bool {
	return len(offered) > 0 && !slices.ContainsFunc(offered, func(name string) bool { return slices.Contains(o.ALPN, name) })
}
