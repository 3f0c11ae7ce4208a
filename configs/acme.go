package configs

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// ACME obtains a certificate from a CA, and renews it.
type ACME struct {
	Names           []string         `yaml:"names" kind:"certificate_name" single:"yes" required:"write the host names that clients connect to, such as mqtt.example.com"`
	AcceptTerms     bool             `yaml:"accept_terms" required:"read the CA's terms of service, and write true if you agree"`
	Email           string           `yaml:"email" kind:"email"`
	Directory       string           `yaml:"directory" default:"https://acme-v02.api.letsencrypt.org/directory" kind:"https"`
	CAFile          string           `yaml:"ca_file" kind:"file"` // "": the system's roots
	Challenge       string           `yaml:"challenge" default:"auto" one_of:"auto tls-alpn-01 http-01"`
	KeyType         string           `yaml:"key_type" default:"ecdsa_p256" one_of:"ecdsa_p256 ecdsa_p384 rsa_2048 rsa_4096"`
	ExternalAccount *ExternalAccount `yaml:"external_account"` // nil: the CA wants none
	StateDir        string           `yaml:"state_dir" default:"/var/lib/mqedge/acme" kind:"file"`
}

// ExternalAccount proves to the CA that its customer has made the ACME account.
type ExternalAccount struct {
	KeyID  string `yaml:"key_id" required:"write the key id that the CA gave you"`
	MACKey string `yaml:"mac_key" kind:"secret" required:"write the MAC key that the CA gave you, in base64url"`
}

// The challenges by which a CA finds out who controls a name.
const (
	TLSALPN01 = "tls-alpn-01"
	HTTP01    = "http-01"
)

// Challenges returns the challenge types that the listeners can answer on ports 443 and 80, where CAs validate. A container or a router
// may forward these ports to others, so a type that is not listed may still work.
func (c *Config) Challenges() []string {
	var all []string
	for _, name := range sorted(c.Listeners) {
		l := c.Listeners[name]
		for _, text := range l.Bind {
			address, err := splitAddress(text)
			switch {
			case err != nil || len(l.Allow) > 0 || l.AllowFile != "": // A CA may connect from any address.
			case address.port == 443 && l.TLS != nil:
				all = append(all, TLSALPN01)
			case address.port == 80 && (l.Protocol == "auto" || l.Protocol == "http" && l.TLS == nil):
				all = append(all, HTTP01)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (c *checker) checkACME(a *ACME, path string) {
	if a.CAFile != "" {
		c.checkServerCAs(a.CAFile, path+".ca_file")
	}
	if x := a.ExternalAccount; x != nil && !c.failed(path+".external_account.mac_key") {
		if _, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(x.MACKey, "=")); err != nil {
			c.errorf(path+".external_account.mac_key", "is not valid base64url: copy the key from your CA account again")
		}
	}
	if a.StateDir == "" {
		c.errorf(path+".state_dir", "is empty: write a directory that is writable by mqedge's user")
	}
	served := c.cfg.Challenges()
	switch at := path + ".challenge"; {
	case c.failed(at):
	case a.Challenge == TLSALPN01 && !slices.Contains(served, TLSALPN01):
		c.warnf(at, "the CA validates on port 443, but no listener with tls is open to all clients there: "+
			"add one, unless port 443 is forwarded to another port")
	case a.Challenge == HTTP01 && !slices.Contains(served, HTTP01):
		c.warnf(at, "the CA validates on port 80, but no listener with protocol http or auto is open to all clients there: "+
			"add one, unless port 80 is forwarded to another port")
	case a.Challenge == "auto" && len(served) == 0:
		c.warnf(path, "the CA validates on port 443 or 80, but no suitable listener is open to all clients there: add one with tls on "+
			"443, or one with protocol http and redirect: https on 80, unless one of these ports is forwarded to another port")
	}
}

// checkCertificateName accepts only a fully qualified host name, and returns it in lower case.
func checkCertificateName(text string) (string, error) {
	name := strings.ToLower(text)
	_, notIP := netip.ParseAddr(text)
	switch {
	case strings.Contains(text, "*"):
		return "", fmt.Errorf("%s is a wildcard, which needs the dns-01 challenge, and mqedge does not support dns-01: "+
			"list each name, or let certbot or lego renew the files in tls.certificates", quote(text))
	case notIP == nil:
		return "", fmt.Errorf("%s is an IP address: write the host name that clients connect to", quote(text))
	case checkHost(text) != nil || !strings.Contains(text, ".") || strings.HasSuffix(text, "."):
		return "", fmt.Errorf("%s is not a fully qualified host name: "+
			"write one such as mqtt.example.com, and international names in Punycode (xn--)", quote(text))
	}
	return name, nil
}

func checkHTTPS(text string) error {
	if u, err := url.Parse(text); err != nil || u.Scheme != "https" || u.Host == "" || hasBracket(u.Hostname()) {
		return fmt.Errorf("%s is not an https URL: write one such as https://acme.example.com/directory", quote(text))
	}
	return nil
}

func checkEmail(text string) error {
	before, after, _ := strings.Cut(text, "@")
	if before == "" || after == "" || strings.ContainsAny(text, " ,<>:") {
		return errors.New(quote(text) + " is not a single e-mail address: write one such as ops@example.com")
	}
	return nil
}
