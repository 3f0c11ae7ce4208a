package certs

import (
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// opensslPKI creates certificates that crypto/x509 cannot create. Each has the files NAME.pem and NAME.key.
type opensslPKI struct{ *folder }

const (
	newEC = "-newkey ec -pkeyopt ec_paramgen_curve:P-256"
	isCA  = " -addext basicConstraints=critical,CA:TRUE"
)

func newOpenSSLPKI(t *testing.T) opensslPKI {
	testneed.Program(t, "openssl")
	p := opensslPKI{newFolder(t)}
	p.issue("server", "", newEC)
	p.issue("root", "", newEC+isCA)
	return p
}

func (p opensslPKI) run(script string) {
	p.t.Helper()
	command := exec.Command("sh", "-ec", script)
	command.Dir = p.path
	if out, err := command.CombinedOutput(); err != nil {
		p.t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// runRemedy runs the openssl command of a message, in which KEY stands for the file key.
func (p opensslPKI) runRemedy(err error, key string) {
	p.t.Helper()
	command := regexp.MustCompile(`openssl [^,]+`).FindString(err.Error())
	if command == "" {
		p.t.Fatalf("no command in: %v", err)
	}
	p.run(strings.ReplaceAll(command, "KEY", key))
}

// issue creates a certificate, which is self-signed if issuer is empty. The options of openssl req override the defaults.
func (p opensslPKI) issue(name, issuer, options string) {
	p.t.Helper()
	if issuer != "" {
		options += fmt.Sprintf(" -CA %s.pem -CAkey %[1]s.key", issuer)
	}
	p.run(fmt.Sprintf("openssl req -x509 -config /dev/null -nodes -subj /CN=%s -keyout %[1]s.key -out %[1]s.pem %s", name, options))
}

// respell creates a certificate with the key of the root, and the subject in a PrintableString instead of a UTF8String.
func (p opensslPKI) respell(name, subject string) {
	p.t.Helper()
	p.put("printable.cnf", []byte("[req]\ndistinguished_name=n\nstring_mask=pkix\n[n]\n"))
	p.issue(name, "", fmt.Sprintf("-config printable.cnf -key root.key -subj '%s'%s", subject, isCA))
}

// crl writes a list of version 1 to crl.pem, as openssl ca does if its configuration has no crlnumber.
func (p opensslPKI) crl(issuer string, revoked ...string) {
	p.t.Helper()
	p.put("index", nil)
	p.put("ca.cnf", fmt.Appendf(nil, "[ca]\ndefault_ca=d\n[d]\ndatabase=index\ncertificate=%s.pem\nprivate_key=%[1]s.key\n"+
		"default_md=sha256\ndefault_crl_days=3\n", issuer))
	for _, name := range revoked {
		p.run("openssl ca -config ca.cnf -revoke " + name + ".pem")
	}
	p.run("openssl ca -config ca.cnf -gencrl -out crl.pem")
}

func (p opensslPKI) pair(name string) KeyPair {
	return KeyPair{CertFile: p.file(name + ".pem"), KeyFile: p.file(name + ".key")}
}

// options require a client certificate of the CAs in this file.
func (p opensslPKI) options(cas string) Options {
	return Options{Certificates: []KeyPair{p.pair("server")}, ClientAuth: Require, ClientCAFile: p.file(cas)}
}

// device returns the configuration of a client that always sends its certificate, and resumes sessions.
func (p opensslPKI) device(name string, version uint16) *tls.Config {
	p.t.Helper()
	cert := must.Value(p.pair(name).Load())(p.t)
	return &tls.Config{
		InsecureSkipVerify: true, ServerName: "server", MaxVersion: version, ClientSessionCache: tls.NewLRUClientSessionCache(1),
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return cert, nil },
	}
}

// handshake returns the server's explained error for openssl s_client with these arguments.
func (p opensslPKI) handshake(o Options, args string) error {
	p.t.Helper()
	config := open(p.t, o, nil).ServerConfig()
	listener := must.Value(net.Listen("tcp", "127.0.0.1:0"))(p.t)
	result := make(chan error, 1)
	go func() {
		raw, err := listener.Accept()
		if err == nil {
			defer raw.Close()
			raw.SetDeadline(time.Now().Add(time.Minute))
			err = tls.Server(raw, config).Handshake()
		}
		result <- err
	}()
	p.run(fmt.Sprintf("openssl s_client -ign_eof -connect %s %s || true", listener.Addr(), args))
	listener.Close()
	return Explain(<-result)
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Fatalf("got %v, want an error with %q", err, part)
		}
	}
}

func TestCRLsOfVersion1AreEnforcedInAnySpellingOfTheIssuer(t *testing.T) {
	p := newOpenSSLPKI(t)
	p.respell("printable", "/CN= ROOT")
	p.issue("good", "root", newEC)
	p.issue("stolen", "root", newEC)
	p.issue("stolen-too", "printable", newEC)
	o := p.options("root.pem")
	o.ClientCRLFile, o.Legacy = p.file("crl.pem"), true
	for _, issuer := range []string{"root", "printable"} {
		p.crl(issuer)
		connect(t, open(t, o, nil).ServerConfig(), p.device("stolen", 0)).ok(t)

		p.crl(issuer, "stolen", "stolen-too")
		server := open(t, o, nil).ServerConfig()
		connect(t, server, p.device("good", 0)).ok(t)
		for _, name := range []string{"stolen", "stolen-too"} {
			if err := connect(t, server, p.device(name, 0)).serverErr; !errors.Is(err, ErrRevoked) {
				t.Errorf("%s with the list of %s: %v, want %v", name, issuer, err, ErrRevoked)
			}
		}
	}

	list, _ := pem.Decode(must.Value(os.ReadFile(o.ClientCRLFile))(t))
	parsed, _, _ := parseCRL(list.Bytes)
	parsed.entries[6] ^= 1 // a serial number in list.Bytes
	_, err := Open("mqtts", Options{
		Certificates: o.Certificates, ClientCAFile: o.ClientCAFile, ClientCRLFile: p.put("changed.der", list.Bytes),
	}, nil, quiet)
	wantError(t, err, "signature")
}

func TestARevokedCAAtAnyLevelRevokesEverythingBelowIt(t *testing.T) {
	p := newOpenSSLPKI(t)
	p.issue("vendor", "root", newEC+isCA)
	p.issue("factory", "vendor", newEC+isCA)
	p.issue("line", "factory", newEC+isCA)
	p.issue("leaf", "line", newEC)
	p.issue("good", "root", newEC)
	p.issue("reissued", "root", "-key vendor.key -subj /CN=vendor"+isCA)
	p.crl("root")
	p.run("mv crl.pem empty.pem; cp leaf.key device.key")
	p.crl("root", "vendor")

	for _, test := range []struct {
		trusted, sent string
		want          error
	}{
		{"root", "line factory vendor", ErrRevoked},
		{"root vendor factory line", "", ErrRevoked},
		{"line factory vendor root", "line factory vendor", ErrRevoked},
		{"root vendor factory", "line", ErrRevoked},
		{"root line", "line factory vendor", ErrRevoked},
		{"root vendor reissued factory line", "", nil},
	} {
		t.Run(fmt.Sprintf("trusted %s, sent %s", test.trusted, test.sent), func(t *testing.T) {
			p := opensslPKI{&folder{t, p.path, p.next}}
			p.run(fmt.Sprintf("for n in %s; do cat $n.pem; done > cas.pem; for n in leaf %s; do cat $n.pem; done > device.pem", test.trusted, test.sent))
			for _, legacy := range []bool{false, true} {
				o, tickets := p.options("cas.pem"), NewTickets(0)
				o.Legacy, o.ClientCRLFile = legacy, p.file("empty.pem")
				before := open(t, o, tickets).ServerConfig()
				o.ClientCRLFile = p.file("crl.pem")
				after := open(t, o, tickets).ServerConfig()
				for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
					connect(t, after, p.device("good", version)).ok(t)
					returning := p.device("device", version)
					connect(t, before, returning).ok(t)
					if !connect(t, before, returning).ok(t).resumed() {
						t.Fatal("the session was not resumed")
					}
					full, resumed := connect(t, after, p.device("device", version)), connect(t, after, returning)
					if !errors.Is(full.serverErr, test.want) || !errors.Is(resumed.serverErr, test.want) {
						t.Errorf("legacy %v, version %x: full: %v, resumed: %v, want %v", legacy, version, full.serverErr, resumed.serverErr, test.want)
					}
				}
			}
		})
	}
}

func TestLegacyAcceptsRespelledIssuersAndHardwareNames(t *testing.T) {
	const hardwareName = " -subj / -addext 'subjectAltName=critical,otherName:1.3.6.1.4.1.32473.1;UTF8:unit-17'"
	p := newOpenSSLPKI(t)
	p.respell("printable", "/CN=root")
	p.issue("respelled", "printable", newEC)
	p.issue("vendor", "printable", newEC+isCA)
	p.issue("below", "vendor", newEC)
	p.run("cat vendor.pem >> below.pem")
	p.issue("hardware", "root", newEC+hardwareName)
	p.issue("namesake", "", newEC+" -config printable.cnf -subj /CN=root"+isCA)
	p.issue("forged", "namesake", newEC+hardwareName)
	p.issue("critical", "root", newEC+hardwareName+" -addext 1.2.3.4=critical,ASN1:NULL")

	o := p.options("root.pem")
	wantError(t, Explain(connect(t, open(t, o, nil).ServerConfig(), p.device("hardware", 0)).serverErr), "hardware name", "tls.legacy")
	o.Legacy = true
	server := open(t, o, nil).ServerConfig()
	for _, name := range []string{"respelled", "below", "hardware"} {
		device := p.device(name, 0)
		connect(t, server, device).ok(t)
		if !connect(t, server, device).ok(t).resumed() {
			t.Errorf("%s does not resume its session", name)
		}
	}
	wantError(t, connect(t, server, p.device("forged", 0)).serverErr, "unknown authority")
	wantError(t, connect(t, server, p.device("critical", 0)).serverErr, "critical extension")
}

func TestHundredsOfClientCAsAreTrustedWithoutBeingNamed(t *testing.T) {
	p := newOpenSSLPKI(t)
	p.issue("device", "root", newEC)
	cas := must.Value(os.ReadFile(p.file("root.pem")))(t)
	root := testcert.NewCA(t)
	for i := range 600 {
		cas = append(cas, subordinateNamed(t, root, fmt.Sprintf("%0120d", i)).PEM()...)
	}
	p.put("cas.pem", cas)
	server := open(t, p.options("cas.pem"), nil).ServerConfig()
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		device := p.device("device", version)
		connect(t, server, device).ok(t)
		if !connect(t, server, device).ok(t).resumed() {
			t.Error("the session was not resumed")
		}
		wantError(t, connect(t, server, p.device("server", version)).serverErr, "unknown authority")
		device = p.device("device", version)
		device.GetClientCertificate = nil
		wantError(t, connect(t, server, device).serverErr, "didn't provide a certificate")
	}
}

func TestUnsupportedKeysAreNamedWithARemedyThatWorks(t *testing.T) {
	const ecKey = "openssl ecparam -genkey -name prime256v1 | openssl ec -out original.key "
	for _, test := range []struct{ cause, create, converted string }{
		{"explicit curve parameters", ecKey + "-param_enc explicit", "odd.key.new"},
		{"compressed points", ecKey + "-conv_form compressed", "odd.key.new"},
		{"RSA-PSS", "openssl genpkey -algorithm RSA-PSS -out original.key", "new-key.pem"},
	} {
		t.Run(test.cause, func(t *testing.T) {
			p := newOpenSSLPKI(t)
			p.run(test.create)
			p.issue("odd", "root", "-key original.key"+isCA)
			p.issue("below", "odd", newEC)

			asDevice := p.handshake(p.options("root.pem"), "-cert odd.pem -key odd.key")
			asSentCA := p.handshake(p.options("root.pem"), "-cert below.pem -key below.key -cert_chain odd.pem")
			_, asCA := Open("mqtts", p.options("odd.pem"), nil, quiet)
			if asCA == nil { // Other CAs of the file still work, so configurations only get a warning.
				wantError(t, CheckPublicKey(must.Value(ReadCertificates(p.file("odd.pem")))(t)[0]), test.cause)
				asCA = p.handshake(p.options("odd.pem"), "-cert below.pem -key below.key")
			}
			_, asServer := p.pair("odd").Load()
			for _, err := range []error{asDevice, asSentCA, asCA, asServer} {
				wantError(t, err, test.cause)
			}

			p.runRemedy(asServer, "odd.key")
			p.issue("fixed", "root", "-key "+test.converted)
			o := p.options("root.pem")
			o.Certificates = []KeyPair{p.pair("fixed")}
			if err := p.handshake(o, "-cert fixed.pem -key fixed.key"); err != nil {
				t.Errorf("after the remedy: %v", err)
			}
		})
	}
}

func TestAnRSAPSSSignatureWithALongSaltIsNamedWithARemedyThatWorks(t *testing.T) {
	const pss = newEC + " -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:"
	p := newOpenSSLPKI(t)
	p.issue("rsa", "", "-newkey rsa:2048"+isCA)
	p.issue("long", "rsa", pss+"64")
	p.issue("fixed", "rsa", pss+"-1")
	for _, legacy := range []bool{false, true} {
		o := p.options("rsa.pem")
		o.Legacy = legacy
		server := open(t, o, nil).ServerConfig()
		wantError(t, Explain(connect(t, server, p.device("long", 0)).serverErr), "rsa_pss_saltlen:-1")
		connect(t, server, p.device("fixed", 0)).ok(t)
	}
}

func TestAKeyWithExplicitParametersIsConvertedByTheCommandInTheError(t *testing.T) {
	for _, format := range []string{"cat", "openssl pkey"} { // SEC 1 and PKCS#8
		p := newOpenSSLPKI(t)
		p.run("openssl ec -in root.key -param_enc explicit | " + format + " > server.key")
		err := ReadKey(p.file("server.key"))
		wantError(t, err, "explicit curve parameters")
		p.runRemedy(err, "")
		must.Value(KeyPair{CertFile: p.file("root.pem"), KeyFile: p.file("server.key.new")}.Load())(t)
	}
}

func TestClientsWithAESCCMOrPreSharedKeysAreNamed(t *testing.T) {
	p := newOpenSSLPKI(t)
	for args, cause := range map[string]string{
		"-tls1_2 -cipher ECDHE-ECDSA-AES128-CCM8":         "AES-CCM",
		"-tls1_3 -ciphersuites TLS_AES_128_CCM_SHA256":    "AES-CCM",
		"-tls1_2 -psk 0123 -cipher PSK-AES128-CCM8":       "TLS-PSK",
		"-tls1_2 -psk 0123 -cipher PSK-AES128-CBC-SHA256": "TLS-PSK",
	} {
		wantError(t, p.handshake(Options{Certificates: []KeyPair{p.pair("server")}}, args), cause, "protocol: tcp")
	}
}

func TestTheTwoCommandsForPKCS12GiveAKeyPair(t *testing.T) {
	p := newOpenSSLPKI(t)
	p.run("openssl pkcs12 -export -in server.pem -inkey server.key -passout pass:secret -out both.p12")
	both := p.file("both.p12")
	_, certErr := ReadCertificates(both)
	for _, err := range []error{certErr, ReadKey(both)} {
		p.runRemedy(fmt.Errorf("%w -passin pass:secret", err), "")
	}
	must.Value(KeyPair{CertFile: both + ".cert.pem", KeyFile: both + ".key.pem"}.Load())(t)
}
