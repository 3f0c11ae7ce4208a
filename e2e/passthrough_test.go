package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os/exec"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

func TestTLSIsPassedThroughByServerName(t *testing.T) {
	t.Parallel()
	pki := newAuthority(t)
	e := start(t, fmt.Sprintf(`
listeners:
  tls:
    bind: 127.0.0.1:0
    protocol: tcp
    routes: [{sni: "*.one.example", upstream: one}, {sni: [two.example, two.test], upstream: two}]
    upstream: rest
upstreams:
  one: {endpoints: %s}
  two: {endpoints: %s}
  rest: {endpoints: %s}
`, endpoints(startTLSEndpoint(t, pki, "one")), endpoints(startTLSEndpoint(t, pki, "two")), endpoints(startTLSEndpoint(t, pki, "rest"))))
	wanted := map[string]string{"a.one.example": "one", "TWO.example": "two", "two.test": "two", "one.example": "rest", "": "rest"}

	t.Run("Go", func(t *testing.T) {
		for asked, want := range wanted {
			for name, config := range map[string]*tls.Config{
				"post-quantum": {CurvePreferences: []tls.CurveID{tls.X25519MLKEM768}},
				"TLS 1.2":      {MaxVersion: tls.VersionTLS12},
			} {
				config.ServerName = asked
				if got := shownCertificate(t, e.addr("tls"), config).Subject.CommonName; got != want {
					t.Errorf("%s: a client that requests %q reached %s, want %s", name, asked, got, want)
				}
			}
		}
	})
	t.Run("OpenSSL", func(t *testing.T) {
		openssl := testneed.Program(t, "openssl")
		for asked, want := range wanted {
			name := []string{"-servername", asked}
			if asked == "" {
				name = []string{"-noservername"}
			}
			for _, options := range [][]string{{"-tls1_3"}, {"-tls1_2"}, {"-tls1_3", "-max_send_frag", "512"}} {
				args := append(append([]string{"s_client", "-connect", e.addr("tls")}, name...), options...)
				out, _ := exec.Command(openssl, args...).Output() // it fails because it does not know the CA
				block, _ := pem.Decode(out)
				if block == nil {
					t.Errorf("%v: no certificate:\n%s", args, out)
					continue
				}
				leaf, err := x509.ParseCertificate(block.Bytes)
				must.Succeed(t, err)
				if got := leaf.Subject.CommonName; got != want {
					t.Errorf("%v: reached %s, want %s", args, got, want)
				}
			}
		}
	})
}
