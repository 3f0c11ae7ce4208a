package configs

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testcert"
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

func TestAnUpstreamsCertificateWithoutClientAuthCausesAWarning(t *testing.T) {
	type usages = []x509.ExtKeyUsage
	const server, client = x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth
	far := time.Now().AddDate(10, 0, 0)
	unrelated := testcert.SignCA(t, nil, x509.Certificate{Subject: pkix.Name{CommonName: "other"}, NotAfter: far, ExtKeyUsage: usages{server}})
	for name, test := range map[string]struct {
		leaf, issuer usages
		unknown      []asn1.ObjectIdentifier
		warns        bool
	}{
		"no usage":         {},
		"any usage":        {leaf: usages{x509.ExtKeyUsageAny}},
		"both":             {leaf: usages{server, client}},
		"only for servers": {leaf: usages{server}, warns: true},
		"a private usage":  {unknown: []asn1.ObjectIdentifier{{1, 2, 3}}, warns: true},
		"a CA for servers": {leaf: usages{client}, issuer: usages{server}, warns: true},
	} {
		dir, key := t.TempDir(), testcert.NewKey(t)
		issuer := testcert.SignCA(t, nil, x509.Certificate{Subject: pkix.Name{CommonName: "CA"}, NotAfter: far, ExtKeyUsage: test.issuer})
		leaf := testcert.Sign(t, issuer, x509.Certificate{NotAfter: far, ExtKeyUsage: test.leaf, UnknownExtKeyUsage: test.unknown}, key.Public())
		write(t, filepath.Join(dir, "pair"), slices.Concat(testcert.Encode(leaf), issuer.PEM(), unrelated.PEM(), testcert.EncodeKey(t, key)))
		_, problems := parseText(dir, `
listeners: {a: {bind: "0.0.0.0:8884", upstream: b, tls: {certificates: [{cert_file: pair, key_file: pair}]}}}
upstreams: {b: {endpoints: [{address: "10.0.0.1:8883"}], tls: {cert_file: pair, key_file: pair}}}
`)
		if (len(problems) > 0) != test.warns {
			t.Errorf("%s: got %v", name, problems)
		}
		for _, p := range problems {
			explains := strings.Contains(p.String(), dir+"/pair lacks the extended key usage clientAuth")
			if !p.Warning || p.Path != "upstreams.b.tls.cert_file" || !explains {
				t.Errorf("%s: got %v", name, p)
			}
		}
	}
}

func TestACertificateWithoutTheIssuerThatItPointsToCausesAWarning(t *testing.T) {
	far, urls := time.Now().AddDate(10, 0, 0), []string{"http://ca.invalid/issuer.der"}
	root := testcert.SignCA(t, nil, x509.Certificate{Subject: pkix.Name{CommonName: "root"}, NotAfter: far})
	intermediate := testcert.SignCA(t, root, x509.Certificate{Subject: pkix.Name{CommonName: "intermediate"}, NotAfter: far, IssuingCertificateURL: urls})
	key := testcert.NewKey(t)
	pointing := x509.Certificate{NotAfter: far, IssuingCertificateURL: urls}
	leaf := testcert.Encode(testcert.Sign(t, intermediate, pointing, key.Public()))
	leafOfRoot := testcert.Encode(testcert.Sign(t, root, pointing, key.Public()))
	for name, test := range map[string]struct {
		chain, clientCAs []byte
		warns            bool
	}{
		"the full chain":                   {chain: slices.Concat(leaf, intermediate.PEM())},
		"only the leaf":                    {chain: leaf, warns: true},
		"the leaf and the root":            {chain: slices.Concat(leaf, root.PEM()), warns: true},
		"the intermediate is a client CA":  {chain: leaf, clientCAs: intermediate.PEM(), warns: true},
		"a leaf without a URL":             {chain: testcert.Encode(testcert.Sign(t, intermediate, x509.Certificate{NotAfter: far}, key.Public()))},
		"the issuing root is in the chain": {chain: slices.Concat(leafOfRoot, root.PEM())},
		"the issuing root is a client CA":  {chain: leafOfRoot, clientCAs: root.PEM()},
	} {
		dir, clients := t.TempDir(), ""
		write(t, filepath.Join(dir, "pair"), slices.Concat(test.chain, testcert.EncodeKey(t, key)))
		if test.clientCAs != nil {
			write(t, filepath.Join(dir, "ca"), test.clientCAs)
			clients = ", client_auth: require, client_ca_file: ca"
		}
		_, problems := parseText(dir, `
listeners: {a: {bind: "0.0.0.0:8884", upstream: b, tls: {certificates: [{cert_file: pair, key_file: pair}]`+clients+`}}}
upstreams: {b: {endpoints: [{address: "10.0.0.1:8883"}]}}
`)
		if (len(problems) > 0) != test.warns {
			t.Errorf("%s: got %v", name, problems)
		}
		for _, p := range problems {
			if !p.Warning || p.Path != "listeners.a.tls.certificates[0].cert_file" || !strings.Contains(p.String(), urls[0]) {
				t.Errorf("%s: got %v", name, p)
			}
		}
	}
}
