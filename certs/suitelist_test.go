package certs

import (
	"crypto/tls"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

// remedyAfterHandshake returns the remedy for a client that fails, or "" if the client connects.
func remedyAfterHandshake(t *testing.T, o Options, client *tls.Config) string {
	t.Helper()
	store := open(t, o, nil)
	var hello *tls.ClientHelloInfo
	server := &tls.Config{GetConfigForClient: func(h *tls.ClientHelloInfo) (*tls.Config, error) {
		hello = h
		return store.ServerConfig().GetConfigForClient(h)
	}}
	if err := connect(t, server, client).serverErr; err != nil {
		return Remedy(store.WithSuiteList(err, hello, client.MaxVersion))
	}
	return ""
}

func TestASuiteIsAdvisedExactlyIfListingItAdmitsTheClient(t *testing.T) {
	authority, names := testcert.NewCA(t), []string{"edge.example"}
	withECDSA, withRSA := issue(t, authority, ca.Leaf{DNSNames: names}), issue(t, authority, ca.Leaf{DNSNames: names, RSA: true})
	listed := []uint16{tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384}
	for name, o := range map[string]Options{
		"RSA":             {Certificates: []KeyPair{withRSA}},
		"ECDSA":           {Certificates: []KeyPair{withECDSA}},
		"both":            {Certificates: []KeyPair{withECDSA, withRSA}},
		"legacy":          {Certificates: []KeyPair{withRSA}, Legacy: true},
		"no common curve": {Certificates: []KeyPair{withECDSA, withRSA}, Curves: []tls.CurveID{tls.CurveP384}},
	} {
		for _, suite := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
			for _, version := range suite.SupportedVersions {
				if version == tls.VersionTLS13 || slices.Contains(listed, suite.ID) {
					continue
				}
				client := &tls.Config{
					InsecureSkipVerify: true, MinVersion: version, MaxVersion: version,
					CipherSuites: []uint16{suite.ID}, CurvePreferences: []tls.CurveID{tls.CurveP256},
				}
				o.MinVersion, o.CipherSuites = tls.VersionTLS10, listed
				remedy := remedyAfterHandshake(t, o, client)
				o.CipherSuites = append(slices.Clone(listed), suite.ID)
				helps := remedyAfterHandshake(t, o, client) == ""

				advised := strings.Contains(remedy, suite.Name+" to tls.cipher_suites")
				if advised != helps || !strings.Contains(remedy, "tls.cipher_suites") || advised && strings.Contains(remedy, "tls.legacy") {
					t.Errorf("%s, %s, %s: listing the suite helps: %t; the remedy is %q",
						name, suite.Name, tls.VersionName(version), helps, remedy)
				}
			}
		}
	}
}

func TestTheListOfSuitesIsNotBlamedOnAListenerWithoutOne(t *testing.T) {
	o := Options{Certificates: []KeyPair{issue(t, testcert.NewCA(t), ca.Leaf{DNSNames: []string{"edge.example"}})}}
	client := &tls.Config{
		InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256},
	}
	if remedy := remedyAfterHandshake(t, o, client); remedy == "" || strings.Contains(remedy, "tls.cipher_suites") {
		t.Errorf("the remedy is %q, want one about the certificate", remedy)
	}
}
