package convert

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

func TestOnlyAutomaticallyRenewedCertificatesGetTheRenewalNote(t *testing.T) {
	t.Chdir(t.TempDir())
	const archived = "etc/letsencrypt/archive/a/fullchain1.pem"
	for file, organization := range map[string]string{"copy.pem": "Let's Encrypt", "own.pem": "Example", archived: "Example"} {
		issuer := testcert.SignCA(t, nil, x509.Certificate{Subject: pkix.Name{Organization: []string{organization}}})
		key := testcert.NewKey(t)
		leaf := testcert.Sign(t, issuer, x509.Certificate{}, key.Public())
		must.Succeed(t, os.MkdirAll(filepath.Dir(file), 0o755))
		must.Succeed(t, os.WriteFile(file, slices.Concat(testcert.Encode(leaf), testcert.EncodeKey(t, key)), 0o600))
	}
	must.Succeed(t, os.Symlink(archived, "link.pem"))

	for file, want := range map[string]bool{
		"/nowhere/letsencrypt/live/a/combined.pem": true,
		"/nowhere/ssl/live/a/fullchain.pem":        true,
		"link.pem":                                 true,
		"copy.pem":                                 true,
		"own.pem":                                  false,
		"/nowhere/ssl/fullchain.pem":               false,
	} {
		d := must.Value(NewDraft("proxy.conf", Options{}))(t)
		d.NoteRenewal(Place{}, file)
		if got := len(d.Notes()) > 0; got != want {
			t.Errorf("%s has a note = %t, want %t", file, got, want)
		}
	}
}
