package certs

import (
	"crypto/tls"
	"encoding/pem"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

func TestClientCertificatesAreIgnoredRequestedOrRequired(t *testing.T) {
	authority, stranger := testcert.NewCA(t), testcert.NewCA(t)
	pair := issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}})
	known := issue(t, authority, ca.Leaf{CommonName: "device", Client: true})
	unknown := issue(t, stranger, ca.Leaf{CommonName: "device", Client: true})
	cas := newFolder(t).put("ca.pem", authority.PEM())

	eachVersion(t, func(t *testing.T, version uint16) {
		for _, test := range []struct {
			name     string
			auth     ClientAuth
			pair     KeyPair
			verified bool
			alert    string // what the client is told, if anything
		}{
			{"none, and the client has one", None, known, false, ""},
			{"requested and none there", Request, KeyPair{}, false, ""},
			{"requested and good", Request, known, true, ""},
			{"requested and of another CA", Request, unknown, false, "unknown certificate authority"},
			{"required and none there", Require, KeyPair{}, false, map[uint16]string{
				tls.VersionTLS12: "handshake failure", tls.VersionTLS13: "certificate required"}[version]},
			{"required and good", Require, known, true, ""},
			{"required and of another CA", Require, unknown, false, "unknown certificate authority"},
		} {
			t.Run(test.name, func(t *testing.T) {
				store := open(t, Options{Certificates: []KeyPair{pair}, ClientAuth: test.auth, ClientCAFile: cas}, nil)
				config := client(t, authority, KeyPair{})
				config.MaxVersion = version
				if len(test.pair.CertPEM) > 0 { // shown even when the server names other CAs
					shown := pairOf(t, test.pair)
					config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &shown, nil }
				}
				c := connect(t, store.ServerConfig(), config)
				if test.alert != "" {
					if c.serverErr == nil || c.clientErr == nil || !strings.Contains(c.clientErr.Error(), test.alert) {
						t.Fatalf("server: %v, client: %v; want the alert %q", c.serverErr, c.clientErr, test.alert)
					}
					return
				}
				if got := len(c.ok(t).server.ConnectionState().VerifiedChains) > 0; got != test.verified {
					t.Errorf("verified: %v, want %v", got, test.verified)
				}
			})
		}
	})
}

func TestVersionsCipherSuitesAndALPNAreAsConfigured(t *testing.T) {
	authority := testcert.NewCA(t)
	pair := issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}})
	store := open(t, Options{
		Certificates: []KeyPair{pair},
		MinVersion:   tls.VersionTLS11,
		MaxVersion:   tls.VersionTLS12,
		CipherSuites: []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA},
		ALPN:         []string{"mqtt", "x-amzn-mqtt-ca"},
	}, nil)

	config := client(t, authority, KeyPair{})
	config.NextProtos = []string{"x-amzn-mqtt-ca", "mqtt"}
	state := connect(t, store.ServerConfig(), config).ok(t).client.ConnectionState()
	if state.Version != tls.VersionTLS12 || state.CipherSuite != tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384 || state.NegotiatedProtocol != "mqtt" {
		t.Errorf("got %s, %s, %q", tls.VersionName(state.Version), tls.CipherSuiteName(state.CipherSuite), state.NegotiatedProtocol)
	}

	config.MinVersion, config.MaxVersion = tls.VersionTLS11, tls.VersionTLS11
	if got := connect(t, store.ServerConfig(), config).ok(t).client.ConnectionState().Version; got != tls.VersionTLS11 {
		t.Errorf("an old device got %s", tls.VersionName(got))
	}

	config = client(t, authority, KeyPair{})
	config.MinVersion = tls.VersionTLS13
	if c := connect(t, store.ServerConfig(), config); c.clientErr == nil || !strings.Contains(c.clientErr.Error(), "protocol version") {
		t.Errorf("a version above the highest: %v", c.clientErr)
	}
}

func TestAClientThatOffersOnlyOtherProtocolsIsRefusedAndOneThatOffersNoneIsNot(t *testing.T) {
	authority := testcert.NewCA(t)
	pair := issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}})
	store := open(t, Options{Certificates: []KeyPair{pair}, ALPN: []string{"mqtt"}}, nil)
	eachVersion(t, func(t *testing.T, version uint16) {
		config := client(t, authority, KeyPair{})
		config.MaxVersion = version
		connect(t, store.ServerConfig(), config).ok(t)
		config.NextProtos = []string{"http/1.1"}
		c := connect(t, store.ServerConfig(), config)
		if c.clientErr == nil || !strings.Contains(c.clientErr.Error(), "no application protocol") {
			t.Errorf("client: %v, want the alert no_application_protocol", c.clientErr)
		}
	})
}

func TestOpenNamesTheFileAndTheRemedy(t *testing.T) {
	authority, other := testcert.NewCA(t), testcert.NewCA(t)
	files := newFolder(t)
	good := files.putPair("good", issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}}))
	another := files.putPair("another", issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}}))
	garbage := files.put("garbage", []byte("garbage"))
	encrypted := files.put("encrypted.key", pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte("secret")}))
	damaged := files.put("damaged.pem", append(authority.PEM(), "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"...))
	cas := files.put("ca.pem", authority.PEM())
	foreign := files.put("foreign.crl", crlOf(t, other))
	one := []KeyPair{good}

	for name, test := range map[string]struct {
		o    Options
		want string // %D stands for the folder
	}{
		"no certificate":  {Options{}, "add at least one certificate"},
		"missing":         {Options{Certificates: []KeyPair{{CertFile: files.file("gone.pem"), KeyFile: good.KeyFile}}}, "cannot read %D/gone.pem: no such file or directory"},
		"a directory":     {Options{Certificates: []KeyPair{{CertFile: files.path, KeyFile: good.KeyFile}}}, "cannot read %D: it is not a regular file"},
		"no key":          {Options{Certificates: []KeyPair{{CertFile: good.CertFile}}}, "certificate %D/good.pem has no key file"},
		"garbage":         {Options{Certificates: []KeyPair{{CertFile: garbage, KeyFile: good.KeyFile}}}, "%D/garbage contains no certificate: expected -----BEGIN CERTIFICATE-----"},
		"garbage key":     {Options{Certificates: []KeyPair{{CertFile: good.CertFile, KeyFile: garbage}}}, "%D/garbage contains no private key: expected -----BEGIN PRIVATE KEY-----"},
		"encrypted key":   {Options{Certificates: []KeyPair{{CertFile: good.CertFile, KeyFile: encrypted}}}, "%D/encrypted.key is encrypted, and mqedge cannot ask for a passphrase: decrypt it with openssl pkey -in %D/encrypted.key -out %D/encrypted.key.new"},
		"wrong key":       {Options{Certificates: []KeyPair{{CertFile: good.CertFile, KeyFile: another.KeyFile}}}, "%D/another.key is not the key of %D/good.pem: configure a certificate and a key that belong together"},
		"versions":        {Options{Certificates: one, MaxVersion: tls.VersionTLS11}, "the maximum version TLS 1.1 is below the minimum version TLS 1.2"},
		"no CA file":      {Options{Certificates: one, ClientAuth: Request}, "add a file with the CAs"},
		"damaged CA":      {Options{Certificates: one, ClientAuth: Require, ClientCAFile: damaged}, "%D/damaged.pem line 12: block 2 (CERTIFICATE) cannot be parsed (malformed certificate): copy it again"},
		"CRL without CA":  {Options{Certificates: one, ClientCRLFile: foreign}, "client CRL %D/foreign.crl: its signature cannot be verified without a client CA file"},
		"CRL of a foe":    {Options{Certificates: one, ClientCAFile: cas, ClientCRLFile: foreign}, "%D/foreign.crl line 1: block 1 (X509 CRL), issued by CN=" + other.Cert.Subject.CommonName + ": the CRL's issuer is not in the client CA file: add that CA"},
		"CRL is garbage":  {Options{Certificates: one, ClientCAFile: cas, ClientCRLFile: garbage}, "%D/garbage contains no CRL: expected -----BEGIN X509 CRL-----"},
		"CRL is a CA":     {Options{Certificates: one, ClientCAFile: cas, ClientCRLFile: cas}, "%D/ca.pem contains a certificate but no CRL: configure a file that contains one"},
		"no such mode":    {Options{Certificates: one, ClientAuth: 7}, "use none, request or require"},
		"certificate gap": {Options{Certificates: []KeyPair{{KeyFile: good.KeyFile}}}, "key %D/good.key has no certificate file"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Open("mqtts", test.o, nil, quiet)
			want := "TLS of mqtts: "
			if err == nil || !strings.HasPrefix(err.Error(), want) || !strings.Contains(err.Error(), strings.ReplaceAll(test.want, "%D", files.path)) {
				t.Errorf("got  %v\nwant %s… %s", err, want, test.want)
			}
		})
	}
}
