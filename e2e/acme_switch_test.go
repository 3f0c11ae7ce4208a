package e2e

import (
	"crypto/tls"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/certs/acme/pebble"
	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
)

// This test follows "Switch from files" in docs/guides/certificates.md with an imported file.
func TestLongDevicesAreServedInEveryStepFromImportedFilesToACME(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		file      ca.Leaf
		fileWins  bool // A modern client with SNI gets the file while both certificates exist.
		checkSays string
	}{
		"ECDSA":    {issued(hostOfEdges), true, "clients get this file"},
		"RSA":      {ca.Leaf{DNSNames: []string{hostOfEdges}, RSA: true}, false, "do not support ECDSA get this file"},
		"wildcard": {issued("*.example.com"), false, "(SNI) get this file"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pki, host := newAuthority(t), newCluster(t).net+"11"
			pair, port := pki.issue("old", test.file), freePortAt(t, host)
			bind := fmt.Sprintf("%s:%d", host, port)
			issuer := pebble.Start(t, pebble.Options{Addresses: []string{host}, TLSPort: port})
			device := &tls.Config{RootCAs: issuer.Roots(), ServerName: hostOfEdges}
			device.RootCAs.AppendCertsFromPEM(pki.ca.PEM())
			getsFile := func() bool { return shownCertificate(t, bind, device.Clone()).Equal(pair.leaf(t)) }

			imported := importTLSServer(t, bind, pair)
			e := start(t, imported)
			connected := mustConnect(t, bind, device, "before")

			acme := fmt.Sprintf("acme: {names: %s, accept_terms: true, directory: %q, ca_file: %q, challenge: tls-alpn-01, state_dir: %q}",
				hostOfEdges, issuer.Directory, issuer.CAFile, t.TempDir())
			both := replaceAll(t, imported, map[string]string{"certificates:": acme + "\n      certificates:"})
			e.reload(both)
			mustConnect(t, bind, device, "ordering")
			if out, warnings, code := run(t, "check", e.path("mqedge.yaml")); code != 0 || !strings.Contains(out+warnings, test.checkSays) {
				t.Errorf("check exits with %d, want 0 and %q:\n%s%s", code, test.checkSays, out, warnings)
			}
			e.awaitStatus("will be renewed")
			if got := getsFile(); got != test.fileWins {
				t.Errorf("with both certificates, a device gets the file = %t, want %t", got, test.fileWins)
			}

			e.reload(certificateFiles.ReplaceAllString(both, ""))
			if getsFile() {
				t.Error("a device gets the file after its removal")
			}
			mustConnect(t, bind, device, "after")
			must.Succeed(t, connected.ping())
		})
	}
}

// certificateFiles matches tls.certificates in an imported file.
var certificateFiles = regexp.MustCompile(`(?m)^.*(certificates|cert_file|key_file):.*\n`)

// importTLSServer returns the import of an nginx server that terminates TLS for a new broker.
func importTLSServer(t *testing.T, bind string, pair keyPair) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "nginx.conf")
	mustWrite(t, file, fmt.Appendf(nil, "stream { server { listen %s ssl; ssl_certificate %s; ssl_certificate_key %s; proxy_pass %s; } }",
		bind, pair.cert, pair.key, startFake(t, acknowledge).address()))
	config, notes, code := run(t, "import", "nginx", file, "--protocol", "mqtt")
	if code != 0 {
		t.Fatalf("import exits with %d:\n%s", code, notes)
	}
	return config
}
