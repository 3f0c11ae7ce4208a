package acme

import (
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

// Each testdata/COMMIT is the state directory that the program of that commit left after one order at Pebble. Placeholders stand for the
// content of the PEM blocks. 155e789 first wrote the directory, and 14d0f7ea added the order time and the file .orders.
func TestStoredStateDirectoriesOpenWhole(t *testing.T) {
	ordered := time.Date(2027, time.January, 9, 18, 56, 25, 958498619, time.UTC)
	counted := time.Date(2027, time.January, 9, 18, 56, 25, 959142460, time.UTC)
	for commit, want := range map[string]struct {
		account string
		ordered time.Time // Without it, the start of validity counts.
		series  Series
	}{
		"155e789":  {account: "6e2de8752d664407"},
		"14d0f7ea": {"733d7795deeb5023", ordered, Series{Count: 1, First: counted, Last: counted}},
	} {
		t.Run(commit, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				synctest.Sleep(time.Until(ordered.Add(time.Minute)))
				o := Options{ // The names of the files are derived from these.
					Names: []string{"mqtt.example.com", "broker.example.com"}, Email: "ops@example.com", KeyType: ECDSA256,
					Directory: "https://127.0.0.1:14000/dir", StateDir: t.TempDir(),
				}
				issuer, accountKey, key := testcert.NewCA(t), testcert.NewKey(t), testcert.NewKey(t)
				leaf := testcert.Sign(t, issuer, x509.Certificate{DNSNames: o.Names}, key.Public())
				for _, file := range must.Value(filepath.Glob("testdata/" + commit + "/*"))(t) {
					name, keyOfFile := filepath.Base(file), key
					if strings.HasPrefix(name, "account-") {
						keyOfFile = accountKey
					}
					content := strings.NewReplacer(
						"KEY_OF_THE_TEST", base64.StdEncoding.EncodeToString(must.Value(x509.MarshalPKCS8PrivateKey(keyOfFile))(t)),
						"LEAF_OF_THE_TEST", base64.StdEncoding.EncodeToString(leaf.Raw),
						"ISSUER_OF_THE_TEST", base64.StdEncoding.EncodeToString(issuer.Cert.Raw),
					).Replace(string(must.Value(os.ReadFile(file))(t)))
					must.Succeed(t, os.WriteFile(filepath.Join(o.StateDir, name), []byte(content), 0o600))
				}

				c := idle(t, o)
				c.refresh()
				b := c.bundle()
				if s := c.Status(); b == nil || s.State != Issued || !s.Expires.Equal(leaf.NotAfter) {
					t.Fatalf("the certificate is not in use: %+v", s)
				}
				pair := must.Value(tls.X509KeyPair(b.data, b.data))(t)
				if !reflect.DeepEqual(pair.Certificate, [][]byte{leaf.Raw, issuer.Cert.Raw}) {
					t.Errorf("the chain has %d certificates, want the leaf and its issuer", len(pair.Certificate))
				}
				if want := "https://127.0.0.1:14000/my-account/" + want.account; b.account() != want {
					t.Errorf("ordered by %q, want %q", b.account(), want)
				}
				if want := cmp.Or(want.ordered, leaf.NotBefore); !b.ordered.Equal(want) {
					t.Errorf("ordered at %v, want %v", b.ordered, want)
				}
				if got := c.series(); got != want.series {
					t.Errorf("the recent orders are %+v, want %+v", got, want.series)
				}
				encoded := func(k crypto.Signer) []byte { return testcert.EncodeKey(t, k) }
				if got := must.Value(newOrder(c).accountKey())(t); !slices.Equal(encoded(got), encoded(accountKey)) {
					t.Error("an order would use another account")
				}
			})
		})
	}
}
