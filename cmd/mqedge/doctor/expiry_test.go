package doctor

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

func TestDoctorAndCheckReportTheSameExpiries(t *testing.T) {
	ending := func(name string, days int) x509.Certificate {
		return x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().AddDate(-1, 0, 0), NotAfter: time.Now().AddDate(0, 0, days)}
	}
	root, key := testcert.SignCA(t, nil, ending("root", 10)), testcert.NewKey(t)
	issuer := testcert.SignCA(t, root, ending("issuer", 1))
	dir := t.TempDir()
	for name, data := range map[string][]byte{
		"chain.pem":   slices.Concat(testcert.Encode(testcert.Sign(t, issuer, ending("edge", 300), key.Public())), issuer.PEM()),
		"key.pem":     testcert.EncodeKey(t, key),
		"clients.pem": root.PEM(),
		"nodes.pem":   root.PEM(),
		"crl.der":     testcert.SignCRL(t, root, x509.RevocationList{ThisUpdate: time.Now().AddDate(0, 0, -2), NextUpdate: time.Now().AddDate(0, 0, -1)}),
	} {
		must.Succeed(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
	config, warnings := configs.Parse(filepath.Join(dir, "mqedge.yaml"), []byte(`
listeners:
  mqtts:
    bind: 127.0.0.1:0
    upstream: emqx
    tls: {certificates: [{cert_file: chain.pem, key_file: key.pem}], client_auth: require, client_ca_file: clients.pem, client_crl_file: crl.der}
upstreams:
  emqx: {endpoints: [{address: 127.0.0.1:8883}], tls: {ca_file: nodes.pem}}
`))
	must.Succeed(t, warnings.Err())
	found := findings("files", config, Read(t.Context(), Options{Config: config, Root: t.TempDir(), Offline: true}))
	want := []Severity{Error, Warning, Warning, Warning}
	if len(found) != len(want) || len(warnings) != len(want) {
		t.Fatalf("doctor: %+v\ncheck: %v", found, warnings)
	}
	for i, f := range found {
		if f.Severity != want[i] || !strings.Contains(warnings[i].String(), f.What) {
			t.Errorf("doctor: %s: %s\ncheck: %s", f.Severity, f.What, warnings[i])
		}
	}
}
