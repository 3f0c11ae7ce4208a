package certs

import (
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"slices"
	"strings"
)

// chooser selects the certificate for a handshake. It is immutable.
type chooser struct {
	exact    map[string][]*tls.Certificate // by name in lower case
	wildcard map[string][]*tls.Certificate // by parent domain: *.example.com is under example.com
	fallback []*tls.Certificate            // the first certificate and those sharing its first name
}

// newChooser requires at least one certificate, each with its Leaf.
func newChooser(all []*tls.Certificate) *chooser {
	c := &chooser{exact: map[string][]*tls.Certificate{}, wildcard: map[string][]*tls.Certificate{}}
	for _, cert := range all {
		for _, name := range names(cert.Leaf) {
			group, key := c.mapFor(name)
			if !slices.Contains(group[key], cert) {
				group[key] = append(group[key], cert)
			}
		}
	}
	for _, groups := range []map[string][]*tls.Certificate{c.exact, c.wildcard} {
		for _, group := range groups {
			slices.SortStableFunc(group, ecdsaFirst)
		}
	}
	c.fallback = all[:1]
	if first := names(all[0].Leaf); len(first) > 0 {
		group, key := c.mapFor(first[0])
		c.fallback = group[key]
	}
	return c
}

// mapFor returns the map and the key under which a certificate with this name belongs.
func (c *chooser) mapFor(name string) (map[string][]*tls.Certificate, string) {
	name = strings.ToLower(name)
	if rest, ok := strings.CutPrefix(name, "*."); ok {
		return c.wildcard, rest
	}
	return c.exact, name
}

// names returns the DNS names among the SANs, or the common name if there are no SANs at all.
func names(leaf *x509.Certificate) []string {
	if len(leaf.DNSNames)+len(leaf.IPAddresses)+len(leaf.EmailAddresses)+len(leaf.URIs) == 0 && leaf.Subject.CommonName != "" {
		return []string{leaf.Subject.CommonName}
	}
	return leaf.DNSNames
}

func ecdsaFirst(a, b *tls.Certificate) int {
	rank := func(c *tls.Certificate) int {
		if _, ok := c.Leaf.PublicKey.(*ecdsa.PublicKey); ok {
			return 0
		}
		return 1
	}
	return rank(a) - rank(b)
}

// candidates returns the certificates for a server name in three groups, the best first: exact name, wildcard and fallback.
func (c *chooser) candidates(serverName string) [3][]*tls.Certificate {
	name := strings.ToLower(serverName)
	_, parent, _ := strings.Cut(name, ".")
	return [...][]*tls.Certificate{c.exact[name], c.wildcard[parent], c.fallback}
}

// hasName reports whether any certificate covers the server name, exactly or by a wildcard.
func (c *chooser) hasName(serverName string) bool {
	groups := c.candidates(serverName)
	exact, wildcard := groups[0], groups[1]
	return len(exact) > 0 || len(wildcard) > 0
}

// prefers reports whether a certificate is in the best group for a server name.
func (c *chooser) prefers(serverName string, cert *tls.Certificate) bool {
	for _, group := range c.candidates(serverName) {
		if len(group) > 0 {
			return slices.Contains(group, cert)
		}
	}
	return false
}

// choose implements tls.Config.GetCertificate.
func (c *chooser) choose(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	// Keep SupportsCertificate from checking the name: the maps have matched it already, and the fallback need not match.
	nameless := *hello
	nameless.ServerName = ""

	var best *tls.Certificate
	for _, group := range c.candidates(hello.ServerName) {
		for _, cert := range group {
			if nameless.SupportsCertificate(cert) == nil {
				return cert, nil
			}
			if best == nil {
				best = cert
			}
		}
	}
	return best, nil // the client supports none, and crypto/tls sends the proper alert
}

// Covers reports whether a certificate lists the server name exactly, and whether it has a wildcard that matches the name.
func Covers(leaf *x509.Certificate, serverName string) (exactly, byWildcard bool) {
	groups := newChooser([]*tls.Certificate{{Leaf: leaf}}).candidates(serverName)
	return len(groups[0]) > 0, len(groups[1]) > 0
}
