package e2e

import (
	"bytes"
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// tlsDevice is a kind of device, as options of openssl s_client. If the import has a note with the excuse, mqedge may treat it differently.
type tlsDevice struct{ options, excuse string }

const lackingSuites = "stricter than before: devices that support only"

// generalLimits is in the line that names the suites which no listener has.
const generalLimits = "no cipher suites with DHE, CCM, CAMELLIA, ARIA, or AES-256 with CBC and SHA-2"

func tlsDevices() []tlsDevice {
	const (
		suites = "looser than before: the cipher suites of TLS 1.3"
		pinned = "stricter than before: if a name has an RSA and an ECDSA certificate"
	)
	all := []tlsDevice{
		{"-tls1_2", ""}, {"-tls1_3", ""},
		{"-tls1_2 -cipher ECDHE-RSA-AES128-GCM-SHA256:ECDHE-ECDSA-AES128-GCM-SHA256", pinned},
		{"-tls1_2 -cipher AES256-SHA256:ECDHE-RSA-AES256-SHA384", generalLimits}, {"-tls1_2 -cipher DHE", generalLimits}, {"-tls1_2 -cipher AESCCM", generalLimits},
		{"-tls1_3 -ciphersuites TLS_CHACHA20_POLY1305_SHA256", suites},
		{"-tls1_3 -groups X25519", ""}, {"-tls1_3 -groups P-256", ""}, {"-tls1_3 -groups P-384", ""},
		{"-tls1_2 -alpn mqtt", ""}, {"-tls1_2 -alpn x-vendor", ""},
	}
	for suite := range strings.FieldsSeq(`ECDHE-RSA-AES128-GCM-SHA256 ECDHE-RSA-AES256-GCM-SHA384 ECDHE-RSA-CHACHA20-POLY1305 ECDHE-RSA-AES128-SHA
		ECDHE-RSA-AES128-SHA256 AES128-GCM-SHA256 AES128-SHA AES256-SHA`) {
		all = append(all, tlsDevice{"-tls1_2 -cipher " + suite, ""})
	}
	return all
}

// tlsResult is what a device has got. It is zero if the device was refused.
type tlsResult struct {
	served        bool
	keyBits, alpn string
	ticket        bool // Only for TLS 1.2, because OpenSSL sends a session id as a ticket in TLS 1.3.
	smallRecords  bool
}

// tlsPayload is how much the endpoint sends. It fills records of every size that the cases set.
const tlsPayload = 6000

var (
	serverKeyBits = regexp.MustCompile(`Server public key is (\d+)`)
	confirmedALPN = regexp.MustCompile(`ALPN protocol: (\S+)`)
)

// connect returns what the device gets from the program that is listening on the host.
func (d tlsDevice) connect(t *testing.T, h *host, openssl string) (r tlsResult) {
	t.Helper()
	args := strings.Fields("s_client -msg -ign_eof -no-CAfile -no-CApath -no-CAstore -servername edge.example -connect 127.0.0.1:9883 " + d.options)
	out, _ := h.command(openssl, args...).Output() // It fails for a device that is refused.
	if r.served = bytes.Count(out, []byte{0}) == tlsPayload; !r.served {
		return r
	}
	largest := uint64(0)
	for _, header := range recordHeader.FindAllSubmatch(bytes.ReplaceAll(out[bytes.LastIndex(out, []byte("Verify return code")):], []byte{0}, nil), -1) {
		largest = max(largest, must.Value(strconv.ParseUint(string(header[2])+string(header[3]), 16, 16))(t))
	}
	const overhead = 85
	r.smallRecords = largest <= 1024+overhead
	r.keyBits, r.alpn = string(serverKeyBits.Find(out)), string(confirmedALPN.Find(out))
	r.ticket = strings.HasPrefix(d.options, "-tls1_2") && bytes.Contains(out, []byte("NewSessionTicket"))
	return r
}

// TestLongAnImportServesTheSameSimulatedTLSDevices compares mqedge with nginx and HAProxy, which are the only oracle. A difference needs its note.
func TestLongAnImportServesTheSameSimulatedTLSDevices(t *testing.T) {
	t.Parallel()
	const (
		nginx = `error_log stderr; events {}
			stream { server { listen 127.0.0.1:9883 ssl; proxy_pass 127.0.0.1:9884; ssl_protocols TLSv1.2 TLSv1.3;
			ssl_certificate RSA; ssl_certificate_key RSA; %s } }`
		haproxy = "global\n %s\ndefaults\n mode tcp\n timeout connect 1m\n timeout client 1m\n timeout server 1m\n" +
			"listen devices\n bind 127.0.0.1:9883 ssl crt RSA %s\n server one 127.0.0.1:9884\n"
	)
	cases := map[string][]string{"nginx": {
		fmt.Sprintf(nginx, ""),
		fmt.Sprintf(nginx, "ssl_ciphers ECDHE+AESGCM; ssl_session_tickets off; ssl_alpn mqtt; proxy_buffer_size 1k;"),
		fmt.Sprintf(nginx, "ssl_ciphers AES128-SHA:ECDHE-RSA-AES256-GCM-SHA384; ssl_ecdh_curve secp384r1:X25519;"),
		fmt.Sprintf(nginx, "ssl_ciphers AES256-SHA256; ssl_conf_command Ciphersuites TLS_AES_256_GCM_SHA384;"),
		fmt.Sprintf(nginx, "ssl_certificate ECDSA; ssl_certificate_key ECDSA; ssl_conf_command CipherString HIGH:!SHA1:!aNULL;"),
	}, "haproxy": {
		fmt.Sprintf(haproxy, "", ""),
		fmt.Sprintf(haproxy, "tune.ssl.maxrecord 1024\n ssl-default-bind-ciphers ECDHE+AESGCM\n ssl-default-bind-options no-tls-tickets", "alpn mqtt"),
		fmt.Sprintf(haproxy, "ssl-default-bind-ciphers ECDHE+AESGCM\n ssl-default-bind-curves P-384", "ciphers kRSA+AESGCM:ECDHE+CHACHA20"),
		fmt.Sprintf(haproxy, "ssl-default-bind-ciphersuites TLS_AES_128_GCM_SHA256", "ecdhe prime256v1"),
		fmt.Sprintf(haproxy, "", "crt ECDSA ssl-max-ver TLSv1.2"),
	}}
	for _, o := range originals() {
		t.Run(o.name, func(t *testing.T) {
			t.Parallel()
			c := newTLSComparison(t, o)
			for i, text := range cases[o.name] {
				if i == 1 || testneed.Long() { // That case has the most settings.
					t.Run(fmt.Sprint(i), func(t *testing.T) { c.run(t, text) })
				}
			}
		})
	}
}

// tlsComparison runs the cases of one program, one after the other.
type tlsComparison struct {
	original
	binary, openssl string
	host            *host
	files           *strings.Replacer // It puts in the paths of the certificates.
}

func newTLSComparison(t *testing.T, o original) *tlsComparison {
	t.Helper()
	pki := newAuthority(t)
	bundle := func(name string, rsa bool) string {
		pair := pki.issue(name, ca.Leaf{CommonName: "edge.example", DNSNames: []string{"edge.example"}, RSA: rsa})
		mustWrite(t, pair.cert, append(mustRead(t, pair.cert), mustRead(t, pair.key)...))
		return pair.cert
	}
	c := &tlsComparison{original: o, binary: testneed.Program(t, o.name), openssl: testneed.Program(t, "openssl")}
	rsa, ecdsa := bundle("rsa", true), bundle("ecdsa", false)
	c.files = strings.NewReplacer(" RSA;", " "+rsa+";", " ECDSA;", " "+ecdsa+";", "crt RSA", "crt "+rsa, "crt ECDSA", "crt "+ecdsa)
	c.host = newInternet(t, "differential-tls-"+o.name, 1).hosts[0]
	endpoint := c.host.listen("127.0.0.1:9884")
	go func() {
		for {
			conn, err := endpoint.Accept()
			if err != nil {
				return
			}
			conn.Write(make([]byte, tlsPayload))
			conn.Close()
		}
	}()
	return c
}

func (c *tlsComparison) run(t *testing.T, text string) {
	dir := t.TempDir()
	conf, pidFile := filepath.Join(dir, c.name+".conf"), filepath.Join(dir, "pid")
	if c.name == "nginx" {
		text = loadStream() + text
	}
	mustWrite(t, conf, []byte(c.files.Replace(text)))
	config, notes, status := run(t, "import", c.name, "--accept-looser", conf)
	if status != 0 {
		t.Fatalf("the import exits with %d:\n%s", status, notes)
	}
	e := newEdge(t, config)
	c.host.adopt(e)
	e.launch()
	e.awaitReady()
	var got []tlsResult
	for _, d := range tlsDevices() {
		got = append(got, d.connect(t, c.host, c.openssl))
	}
	e.end()

	runOther(t, c.host.command(c.binary, c.args(conf, pidFile)...), pidFile)
	served := 0
	for i, d := range tlsDevices() {
		want := d.connect(t, c.host, c.openssl)
		excuse := d.excuse
		if !got[i].served && strings.Contains(d.options, "-tls1_2") && !strings.Contains(d.options, "-cipher") { // The original may have chosen a suite that mqedge lacks.
			excuse = lackingSuites
		}
		excused := excuse != "" && strings.Contains(notes, excuse)
		if want.served {
			served++
		}
		if got[i] != want && !excused {
			t.Errorf("%s:\nmqedge: %+v\n%s: %+v", d.options, got[i], c.name, want)
		}
	}
	if served < 2 {
		t.Errorf("%s has served %d devices, which proves nothing", c.name, served)
	}
	if t.Failed() {
		t.Logf("%s\n%s\n%s", text, notes, config)
	}
}
