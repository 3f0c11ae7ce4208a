package configs

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestADamagedFileIsReportedAtEachKeyThatCanNameIt(t *testing.T) {
	dir := t.TempDir()
	ca := newAuthority(t, "CA", time.Now().AddDate(1, 0, 0))
	cert, key := ca.pair(year2020, time.Now().AddDate(1, 0, 0))
	crl := ca.crl(time.Now().AddDate(1, 0, 0))
	for name, data := range map[string][]byte{
		"ca": ca.PEM(), "cert": cert, "key": key, "crl": crl, "wrong-order": slices.Concat(ca.PEM(), cert),
		"cut-ca": slices.Concat(ca.PEM(), ca.PEM()[:99]), "cut-cert": slices.Concat(cert, ca.PEM()[:99]),
		"cut-key": key[:99], "cut-crl": slices.Concat(crl, crl[:99]), "keys": []byte("\xff\xfeA\x00\n\x00"),
	} {
		write(t, filepath.Join(dir, name), data)
	}
	const good = "certificates: [{cert_file: cert, key_file: key}]"
	for _, test := range []struct{ listener, upstream, want string }{
		{"certificates: [{cert_file: cut-cert, key_file: key}]", "", "listeners.a.tls.certificates[0].cert_file: DIR/cut-cert line "},
		{"certificates: [{cert_file: wrong-order, key_file: key}]", "", `listeners.a.tls.certificates[0].cert_file: DIR/wrong-order begins with the certificate of "CN=CA"`},
		{"certificates: [{cert_file: cert, key_file: cut-key}]", "", "listeners.a.tls.certificates[0].key_file: DIR/cut-key line 1: block 1 "},
		{good + ", client_auth: require, client_ca_file: cut-ca", "", "listeners.a.tls.client_ca_file: DIR/cut-ca line "},
		{good + ", client_auth: require, client_ca_file: ca, client_crl_file: cut-crl", "", "listeners.a.tls.client_crl_file: DIR/cut-crl line "},
		{good + ", ticket_keys_file: keys", "", "listeners.a.tls.ticket_keys_file: DIR/keys line 1 is not base64"},
		{good, "ca_file: cut-ca", "upstreams.b.tls.ca_file: DIR/cut-ca line "},
		{good, "cert_file: cut-cert, key_file: key", "upstreams.b.tls.cert_file: DIR/cut-cert line "},
		{good, "cert_file: cert, key_file: cut-key", "upstreams.b.tls.key_file: DIR/cut-key line 1: block 1 "},
	} {
		_, problems := parseText(dir, `
listeners: {a: {bind: "0.0.0.0:8884", upstream: b, tls: {`+test.listener+`}}}
upstreams: {b: {endpoints: [{address: "10.0.0.1:8883"}], tls: {`+test.upstream+`}}}
`)
		want := strings.Replace(test.want, "DIR", dir, 1)
		if len(problems) != 1 || problems[0].Warning || !strings.Contains(problems[0].String(), want) {
			t.Errorf("got  %v\nwant %s", problems, want)
		}
	}
}
