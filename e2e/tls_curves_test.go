package e2e

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestLongRefusedNamesAP384CertificateThatOpenSSLCannotUse(t *testing.T) {
	openssl := testneed.Program(t, "openssl")
	t.Parallel()
	pki, names := newAuthority(t), []string{"edge.example"}
	key := must.Value(ecdsa.GenerateKey(elliptic.P384(), rand.Reader))(t)
	file := filepath.Join(t.TempDir(), "p384.pem")
	leaf := testcert.Sign(t, pki.ca, x509.Certificate{DNSNames: names}, key.Public())
	must.Succeed(t, os.WriteFile(file, append(testcert.Encode(leaf), testcert.EncodeKey(t, key)...), 0o600))
	p384 := keyPair{cert: file, key: file}.yaml()
	withRSA := p384 + ", " + pki.issue("rsa", ca.Leaf{DNSNames: names, RSA: true}).yaml()

	const (
		noGroup     = "-tls1_2 -groups P-256"
		noAlgorithm = "-tls1_3 -groups P-256:P-384 -sigalgs ECDSA+SHA256:RSA-PSS+SHA256"
		cannotUse   = "the client cannot use the server's ECDSA P-384 certificate"
	)
	for name, c := range map[string]struct {
		certificates, options string
		trusted               *authority
		want                  string // It is empty if the handshake must succeed.
	}{
		"TLS 1.2":                     {p384, noGroup, pki, cannotUse},
		"TLS 1.3":                     {p384, noAlgorithm, pki, cannotUse},
		"TLS 1.2 after the remedy":    {pki.server().yaml(), noGroup, pki, ""},
		"TLS 1.2 beside RSA":          {withRSA, noGroup, pki, ""},
		"TLS 1.3 beside RSA":          {withRSA, noAlgorithm, pki, ""},
		"only ECDSA beside RSA":       {withRSA, "-tls1_3 -sigalgs ECDSA+SHA256", pki, cannotUse},
		"only RSA":                    {p384, "-tls1_3 -groups P-256 -sigalgs RSA-PSS+SHA256", pki, "needs another type of certificate"},
		"TLS 1.3 with only one group": {p384, "-tls1_3 -groups P-256", pki, ""},
		"another CA":                  {p384, "-tls1_2 -groups P-256:P-384", newAuthority(t), "the client does not trust the server's certificate"},
		"another CA and no P-384":     {p384, noGroup, newAuthority(t), "that curve; give the client the CA"},
	} {
		t.Run(name, func(t *testing.T) {
			e := start(t, fmt.Sprintf(oneCertificate, c.certificates, endpoints(startBroker(t).Addr())))
			args := []string{"s_client", "-connect", e.addr("mqtts"), "-verify_return_error", "-CAfile", c.trusted.file()}
			out, err := exec.Command(openssl, append(args, strings.Fields(c.options)...)...).CombinedOutput()
			if connected := err == nil; connected != (c.want == "") {
				t.Fatalf("connected = %t, want %t:\n%s", connected, !connected, out)
			}
			if c.want == "" {
				return
			}
			var said string
			testwait.Until(t, "refused lists the client", func() bool {
				said = strings.Join(strings.Fields(e.command("refused")), " ")
				return strings.Contains(said, "127.0.0.1")
			})
			if !strings.Contains(said, c.want) {
				t.Errorf("mqedge refused prints %q, want %q", said, c.want)
			}
		})
	}
}
