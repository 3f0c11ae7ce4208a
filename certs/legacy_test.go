//go:debug x509negativeserial=1

package certs

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

// special issues a certificate that package ca does not. edit may change the signed part, but not its length.
func special(t testing.TB, from *ca.CA, template x509.Certificate, edit func(tbs []byte)) KeyPair {
	t.Helper()
	pair := issue(t, from, ca.Leaf{})
	template.SerialNumber = big.NewInt(0x4142434445464748)
	der := testcert.Sign(t, from, template, pairOf(t, pair).Leaf.PublicKey).Raw
	if edit != nil {
		var cert struct {
			TBS       asn1.RawValue
			Algorithm pkix.AlgorithmIdentifier
			Signature asn1.BitString
		}
		if _, err := asn1.Unmarshal(der, &cert); err != nil {
			t.Fatal(err)
		}
		edit(cert.TBS.FullBytes)
		digest := sha256.Sum256(cert.TBS.FullBytes)
		cert.Signature.Bytes = must.Value(from.Key.Sign(rand.Reader, digest[:], crypto.SHA256))(t)
		cert.Signature.BitLength = 8 * len(cert.Signature.Bytes)
		der = must.Value(asn1.Marshal(cert))(t)
	}
	pair.CertPEM = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	return pair
}

func negativeSerial(tbs []byte) {
	copy(tbs[bytes.Index(tbs, []byte("ABCDEFGH")):], "\xc1")
}

var device = x509.Certificate{Subject: pkix.Name{CommonName: "device"}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}

// showing returns the configuration of a client with a certificate that crypto/tls cannot parse.
func showing(t testing.TB, trusted *ca.CA, pair KeyPair) *tls.Config {
	t.Helper()
	config := client(t, trusted, KeyPair{})
	block, _ := pem.Decode(pair.CertPEM)
	key, _ := pem.Decode(pair.KeyPEM)
	shown := &tls.Certificate{Certificate: [][]byte{block.Bytes}, PrivateKey: must.Value(x509.ParsePKCS8PrivateKey(key.Bytes))(t)}
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return shown, nil }
	return config
}

func TestLegacyAcceptsDeviceCertificatesThatOnlyOpenSSLAccepts(t *testing.T) {
	authority := testcert.NewCA(t)
	withSHA1 := device
	withSHA1.SignatureAlgorithm = x509.ECDSAWithSHA1
	forServers := withSHA1
	forServers.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	strangers := testcert.NewCA(t)
	strangers.Cert.RawSubject = authority.Cert.RawSubject // the same name with another key

	for name, test := range map[string]struct {
		pair   KeyPair
		strict string // part of the error without legacy; "" = accepted
		legacy string // likewise with legacy
	}{
		"ordinary":                 {special(t, authority, device, nil), "", ""},
		"SHA-1":                    {special(t, authority, withSHA1, nil), "insecure algorithm ECDSA-SHA1", ""},
		"SHA-1 of another CA":      {special(t, strangers, withSHA1, nil), "unknown authority", "unknown authority"},
		"SHA-1 for servers":        {special(t, authority, forServers, nil), "insecure algorithm ECDSA-SHA1", "incompatible key usage"},
		"a negative serial number": {special(t, authority, device, negativeSerial), "negative serial number", ""},
	} {
		t.Run(name, func(t *testing.T) {
			eachVersion(t, func(t *testing.T, version uint16) {
				for legacy, want := range map[bool]string{false: test.strict, true: test.legacy} {
					o := Options{
						Certificates: []KeyPair{issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}})},
						ClientAuth:   Require, ClientCAFile: newFolder(t).put("ca.pem", authority.PEM()), Legacy: legacy,
					}
					config := showing(t, authority, test.pair)
					config.MaxVersion, config.ClientSessionCache = version, tls.NewLRUClientSessionCache(1)
					server := open(t, o, nil).ServerConfig()
					c := connect(t, server, config)
					if want != "" {
						if c.serverErr == nil || !strings.Contains(c.serverErr.Error(), want) {
							t.Errorf("legacy %v: %v, want %q", legacy, c.serverErr, want)
						}
						continue
					}
					c.ok(t)
					if again := connect(t, server, config).ok(t); !again.resumed() {
						t.Errorf("legacy %v: the session was not resumed", legacy)
					} else if got := again.server.ConnectionState().PeerCertificates[0].Subject.CommonName; got != "device" {
						t.Errorf("legacy %v: the certificate of the resumed session is for %q", legacy, got)
					}
				}
			})
		})
	}
}

func TestLegacyVerifiesAChainWithSHA1InEveryLink(t *testing.T) {
	root := testcert.NewCA(t)
	below := subordinate(t, root)
	withSHA1 := device
	withSHA1.SignatureAlgorithm = x509.ECDSAWithSHA1
	intermediate := *below.Cert
	intermediate.SignatureAlgorithm = x509.ECDSAWithSHA1
	below.Cert = testcert.Sign(t, root, intermediate, below.Key.Public())
	files := newFolder(t)
	o := Options{
		Certificates: []KeyPair{issue(t, root, ca.Leaf{DNSNames: []string{"edge.example"}})},
		ClientAuth:   Request, ClientCAFile: files.put("ca.pem", root.PEM()), Legacy: true,
	}
	pair := special(t, below, withSHA1, nil)
	if c := connect(t, open(t, o, nil).ServerConfig(), showing(t, root, pair)); c.serverErr == nil {
		t.Error("a certificate without its intermediate was accepted")
	}
	pair.CertPEM = append(pair.CertPEM, below.PEM()...)
	connect(t, open(t, o, nil).ServerConfig(), client(t, root, pair)).ok(t)

	o.ClientCRLFile = files.put("crl.pem", must.Value(root.CRL(below.Cert.SerialNumber))(t))
	if c := connect(t, open(t, o, nil).ServerConfig(), client(t, root, pair)); !errors.Is(c.serverErr, ErrRevoked) {
		t.Errorf("with a revoked intermediate: %v", c.serverErr)
	}
	connect(t, open(t, o, nil).ServerConfig(), client(t, root, KeyPair{})).ok(t)
}

func TestACertificateWithANegativeSerialNumberCanBeRevoked(t *testing.T) {
	authority := testcert.NewCA(t)
	pair := special(t, authority, device, negativeSerial)
	files := newFolder(t)
	negative := pairOf(t, pair).Leaf.SerialNumber
	positive := new(big.Int).Add(negative, new(big.Int).Lsh(big.NewInt(1), 64)) // the same octets after a zero
	for name, test := range map[string]struct {
		listed  *big.Int
		revoked bool
	}{"itself": {negative, true}, "the same octets": {positive, false}, "the absolute value": {new(big.Int).Neg(negative), false}} {
		list := testcert.SignCRL(t, authority, x509.RevocationList{RevokedCertificateEntries: []x509.RevocationListEntry{
			{SerialNumber: test.listed, RevocationTime: time.Now()}, {SerialNumber: big.NewInt(7), RevocationTime: time.Now()},
		}})
		o := Options{
			Certificates: []KeyPair{issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}})}, Legacy: true,
			ClientAuth: Require, ClientCAFile: files.put("ca.pem", authority.PEM()), ClientCRLFile: files.put("crl.der", list),
		}
		if c := connect(t, open(t, o, nil).ServerConfig(), showing(t, authority, pair)); errors.Is(c.serverErr, ErrRevoked) != test.revoked {
			t.Errorf("%s is in the list: %v", name, c.serverErr)
		}
	}
}

func TestExpiredDeviceCertificatesAreAcceptedForTheGracePeriod(t *testing.T) {
	authority := testcert.NewCA(t)
	expired := issue(t, authority, ca.Leaf{CommonName: "device", Client: true, NotAfter: time.Now().Add(-48 * time.Hour)})
	withSHA1 := device
	withSHA1.NotBefore, withSHA1.NotAfter = time.Now().Add(-72*time.Hour), time.Now().Add(-48*time.Hour)
	withSHA1.SignatureAlgorithm = x509.ECDSAWithSHA1
	oldAndExpired := special(t, authority, withSHA1, nil)
	later := device
	later.NotBefore, later.NotAfter = time.Now().Add(time.Hour), time.Now().Add(2*time.Hour)
	o := Options{
		Certificates: []KeyPair{issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}})},
		ClientAuth:   Require, ClientCAFile: newFolder(t).put("ca.pem", authority.PEM()),
	}
	for _, test := range []struct {
		pair   KeyPair
		grace  time.Duration
		legacy bool
		want   string
	}{
		{expired, 0, false, "expired"},
		{expired, 0, true, "expired"},
		{expired, 24 * time.Hour, false, "device expired on " + time.Now().Add(-48*time.Hour).UTC().Format(time.DateOnly) + ", which is more than 24h0m0s ago"},
		{expired, 72 * time.Hour, false, ""},
		{oldAndExpired, 72 * time.Hour, false, "unknown authority"},
		{oldAndExpired, 72 * time.Hour, true, ""},
		{special(t, authority, later, nil), 72 * time.Hour, false, "is before"},
	} {
		o.ExpiryGrace, o.Legacy = test.grace, test.legacy
		c := connect(t, open(t, o, nil).ServerConfig(), client(t, authority, test.pair))
		if test.want == "" {
			c.ok(t)
		} else if c.serverErr == nil || !strings.Contains(c.serverErr.Error(), test.want) {
			t.Errorf("grace %v, legacy %v: %v, want %q", test.grace, test.legacy, c.serverErr, test.want)
		}
	}
}

func TestSessionsOfALegacyListenerDoNotResumeAfterItBecameStrict(t *testing.T) {
	authority := testcert.NewCA(t)
	withSHA1 := device
	withSHA1.SignatureAlgorithm = x509.ECDSAWithSHA1
	o := Options{
		Certificates: []KeyPair{issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}})},
		ClientAuth:   Require, ClientCAFile: newFolder(t).put("ca.pem", authority.PEM()), Legacy: true,
	}
	tickets := NewTickets(0)
	config := client(t, authority, special(t, authority, withSHA1, nil))
	config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	connect(t, open(t, o, tickets).ServerConfig(), config).ok(t)
	o.Legacy = false
	if c := connect(t, open(t, o, tickets).ServerConfig(), config); c.serverErr == nil {
		t.Error("the strict listener resumed the session")
	}
}

// endpointWith returns a server with this certificate.
func endpointWith(t testing.TB, pair KeyPair) *tls.Config {
	t.Helper()
	block, _ := pem.Decode(pair.CertPEM)
	key, _ := pem.Decode(pair.KeyPEM)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{block.Bytes}, PrivateKey: must.Value(x509.ParsePKCS8PrivateKey(key.Bytes))(t)}}}
}

func TestAnEndpointsCommonNameIsAcceptedIfTheServerNameIsConfigured(t *testing.T) {
	authority, stranger := testcert.NewCA(t), testcert.NewCA(t)
	constrained := *authority.Cert
	constrained.PermittedDNSDomains = []string{"example"}
	limited := &ca.CA{Key: authority.Key, Cert: testcert.Sign(t, authority, constrained, authority.Key.Public())}
	files := newFolder(t)
	for name, test := range map[string]struct {
		from, trusted  *ca.CA
		leaf           ca.Leaf
		configured, to string
		want           string
	}{
		"configured":               {authority, authority, ca.Leaf{CommonName: "broker.internal"}, "broker.internal", "10.0.0.1", ""},
		"configured with a dot":    {authority, authority, ca.Leaf{CommonName: "broker.internal"}, "broker.internal.", "10.0.0.1", ""},
		"a wildcard":               {authority, authority, ca.Leaf{CommonName: "*.internal"}, "broker.internal", "10.0.0.1", ""},
		"an address":               {authority, authority, ca.Leaf{CommonName: "10.0.0.1"}, "10.0.0.1", "10.0.0.1", ""},
		"beside an address":        {authority, authority, ca.Leaf{CommonName: "broker.internal", IPs: []net.IP{{10, 0, 0, 1}}}, "broker.internal", "", ""},
		"an address beside others": {authority, authority, ca.Leaf{CommonName: "10.0.0.1", IPs: []net.IP{{10, 0, 0, 2}}}, "10.0.0.1", "", "valid for 10.0.0.2, not 10.0.0.1"},
		"beside, not permitted":    {limited, limited, ca.Leaf{CommonName: "broker.internal", IPs: []net.IP{{10, 0, 0, 1}}}, "broker.internal", "", "not permitted"},
		"not configured":           {authority, authority, ca.Leaf{CommonName: "broker.internal"}, "", "broker.internal", "legacy Common Name"},
		"another name":             {authority, authority, ca.Leaf{CommonName: "other.internal"}, "broker.internal", "", "valid for other.internal, not broker.internal"},
		"another alternative name": {authority, authority, ca.Leaf{CommonName: "broker.internal", DNSNames: []string{"other.internal"}}, "broker.internal", "", "valid for other.internal"},
		"another CA":               {stranger, authority, ca.Leaf{CommonName: "broker.internal"}, "broker.internal", "", "unknown authority"},
		"for clients":              {authority, authority, ca.Leaf{CommonName: "broker.internal", Client: true}, "broker.internal", "", "incompatible key usage"},
		"expired":                  {authority, authority, ca.Leaf{CommonName: "broker.internal", NotAfter: time.Now().Add(-time.Hour)}, "broker.internal", "", "expired"},
		"outside the constraints":  {limited, limited, ca.Leaf{CommonName: "broker.internal"}, "broker.internal", "", "not permitted"},
		"inside the constraints":   {limited, limited, ca.Leaf{CommonName: "broker.example"}, "broker.example", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			dial := openClient(t, ClientOptions{CAFile: files.put("ca.pem", test.trusted.PEM()), ServerName: test.configured})
			server := endpointWith(t, issue(t, test.from, test.leaf))
			eachVersion(t, func(t *testing.T, version uint16) {
				server.MaxVersion = version
				c := connect(t, server, dial.ClientConfig(test.to))
				if test.want != "" {
					if c.clientErr == nil || !strings.Contains(c.clientErr.Error(), test.want) {
						t.Errorf("%v, want %q", c.clientErr, test.want)
					}
					return
				}
				c.ok(t)
				if !connect(t, server, dial.ClientConfig(test.to)).ok(t).resumed() {
					t.Error("the session was not resumed")
				}
			})
		})
	}
}

func TestLegacyAcceptsEndpointCertificatesThatOnlyOpenSSLAccepts(t *testing.T) {
	authority := testcert.NewCA(t)
	cas := newFolder(t).put("ca.pem", authority.PEM())
	node := x509.Certificate{DNSNames: []string{"node.example"}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	withSHA1 := node
	withSHA1.SignatureAlgorithm = x509.ECDSAWithSHA1
	for want, pair := range map[string]KeyPair{
		"insecure algorithm ECDSA-SHA1": special(t, authority, withSHA1, nil),
		"negative serial number":        special(t, authority, node, negativeSerial),
	} {
		server := endpointWith(t, pair)
		for _, name := range []string{"", "node.example"} {
			strict := openClient(t, ClientOptions{CAFile: cas, ServerName: name})
			if c := connect(t, server, strict.ClientConfig("node.example")); c.clientErr == nil || !strings.Contains(c.clientErr.Error(), want) {
				t.Errorf("server name %q: %v, want %q", name, c.clientErr, want)
			}
			legacy := openClient(t, ClientOptions{CAFile: cas, ServerName: name, Legacy: true})
			connect(t, server, legacy.ClientConfig("node.example")).ok(t)
			if c := connect(t, server, legacy.ClientConfig("")); (c.clientErr == nil) != (name != "") {
				t.Errorf("server name %q, and none asked for: %v", name, c.clientErr)
			}
		}
	}
}

func TestLegacyAddsCipherSuitesForBothSides(t *testing.T) {
	authority := testcert.NewCA(t)
	asRSA := issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}, RSA: true})
	cas := newFolder(t).put("ca.pem", authority.PEM())
	for _, suite := range []uint16{tls.TLS_RSA_WITH_AES_128_CBC_SHA, tls.TLS_RSA_WITH_AES_128_CBC_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256} {
		only := &tls.Config{CipherSuites: []uint16{suite}, MaxVersion: tls.VersionTLS12}
		for _, legacy := range []bool{false, true} {
			config := client(t, authority, KeyPair{})
			config.CipherSuites, config.MaxVersion = only.CipherSuites, only.MaxVersion
			o := Options{Certificates: []KeyPair{asRSA}, Legacy: legacy}
			if c := connect(t, open(t, o, nil).ServerConfig(), config); (c.serverErr == nil) != legacy {
				t.Errorf("a listener with legacy %v and %s: %v", legacy, tls.CipherSuiteName(suite), c.serverErr)
			}
			server := only.Clone()
			server.Certificates = []tls.Certificate{pairOf(t, asRSA)}
			dial := openClient(t, ClientOptions{CAFile: cas, Legacy: legacy})
			if c := connect(t, server, dial.ClientConfig("edge.example")); (c.clientErr == nil) != legacy {
				t.Errorf("an upstream with legacy %v and %s: %v", legacy, tls.CipherSuiteName(suite), c.clientErr)
			}
		}
	}
}

func TestWhatGoDoesNotSupportIsExplained(t *testing.T) {
	authority := testcert.NewCA(t)
	named := x509.Certificate{Subject: pkix.Name{CommonName: "device-7"}}
	underscore := special(t, authority, named, func(tbs []byte) { copy(tbs[bytes.Index(tbs, []byte("device-7")):], "device_7") })
	asRSA := issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}, RSA: true})
	files := newFolder(t)
	server := open(t, Options{Certificates: []KeyPair{asRSA}, ClientAuth: Require, ClientCAFile: files.put("ca.pem", authority.PEM()), Legacy: true}, nil)
	c := connect(t, server.ServerConfig(), showing(t, authority, underscore))
	if err := Explain(c.serverErr); err == nil || !errors.Is(err, c.serverErr) || !strings.Contains(err.Error(), "issue the certificate again with UTF8String") {
		t.Errorf("a device certificate: %v", err)
	}
	if _, err := ReadCertificates(files.put("device.pem", underscore.CertPEM)); err == nil || !strings.HasSuffix(err.Error(), "issue the certificate again with UTF8String") {
		t.Errorf("a file: %v", err)
	}
	dial := openClient(t, ClientOptions{CAFile: files.file("ca.pem"), Legacy: true})
	c = connect(t, endpointWith(t, underscore), dial.ClientConfig("edge.example"))
	if err := Explain(c.clientErr); err == nil || !strings.Contains(err.Error(), "issue the certificate again with UTF8String") {
		t.Errorf("the certificate of an endpoint: %v", err)
	}
	if err := errors.New("connection reset"); Explain(err) != err || Explain(nil) != nil {
		t.Error("another error was changed")
	}
}

func TestTheRemedyDependsOnTheCipherSuitesOfTheClient(t *testing.T) {
	ecdsa := issue(t, testcert.NewCA(t), ca.Leaf{DNSNames: []string{"edge.example"}})
	server := open(t, Options{Certificates: []KeyPair{ecdsa}}, nil)
	for want, suite := range map[string]uint16{
		"the client needs another type of certificate": tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
		"outdated cipher suites: enable tls.legacy":    tls.TLS_RSA_WITH_AES_128_CBC_SHA,
	} {
		c := connect(t, server.ServerConfig(), &tls.Config{InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{suite}})
		if err := Explain(c.serverErr); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", tls.CipherSuiteName(suite), err, want)
		}
	}
	tooNew := errors.New("tls: no cipher suite supported by both client and server; client offered: [1302 1303 1301 2f ff]") // with max_version 1.2
	if err := Explain(tooNew); !strings.Contains(err.Error(), "outdated cipher suites: enable tls.legacy") {
		t.Error(err)
	}
	dhe := errors.New("tls: no cipher suite supported by both client and server; client offered: [33 ff]") // Go has no client for it
	if err := Explain(dhe); !strings.Contains(err.Error(), "Go supports none of the client's cipher suites") {
		t.Error(err)
	}
}
