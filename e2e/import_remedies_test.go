package e2e

import (
	"crypto/tls"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
)

// importAdvising imports a configuration, and fails unless the notes contain each part of the advice that the test goes on to follow.
func importAdvising(t *testing.T, program, original string, advice ...string) (config string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "original.conf")
	mustWrite(t, file, []byte(original))
	config, notes, _ := run(t, "import", program, file)
	if !containsAll(notes, advice) {
		t.Fatalf("the notes do not advise %q:\n%s", advice, notes)
	}
	return config
}

func TestTheAdvisedRouteForARefusedPathKeepsTheAccessRules(t *testing.T) {
	t.Parallel()
	const route = "exact_path: /mqttx, strip_path: true, add_path: /wsx, upstream: app"
	for rules, added := range map[string][]string{
		"allow 127.0.0.1; deny all;": {"{source: 127.0.0.1, " + route + "}"},
		"deny 127.0.0.2;":            {"{source: 127.0.0.2, exact_path: /mqttx, refuse: true}", "{" + route + "}"},
	} {
		address := deadAddress(t)
		config := importAdvising(t, "nginx", fmt.Sprintf(`http {
			upstream app { server %s; }
			server { listen %[2]s; location /mqtt { %[3]s proxy_pass http://app/ws; } location /public { proxy_pass http://app; } }
			server { listen %[2]s; server_name closed.example; return 403; }
		}`, startSite(t, "app"), address, rules), "directly above the one that refuses it", "source, host, client_cn and routes with refuse")
		const refusal = "{refuse: true}"
		start(t, replaceAll(t, config, map[string]string{refusal: strings.Join(append(added, refusal), "\n      - ")}))

		for _, c := range []struct{ from, host, want string }{
			{"127.0.0.1", "edge.example", "app: GET /wsx "},
			{"127.0.0.2", "edge.example", "refused"},
			{"127.0.0.1", "closed.example", "refused"},
		} {
			if got := gets(t, c.from, "http://"+address+"/mqttx", c.host); got != c.want {
				t.Errorf("with %q, %s gets %q from %s, want %q", rules, c.from, got, c.host, c.want)
			}
		}
	}
}

// The note refers to a section of the manual, which advises an access log.
func TestTheAdvisedAccessLogShowsTheWeakSuiteOfASleepingDevice(t *testing.T) {
	t.Parallel()
	pki, address := newAuthority(t), deadAddress(t)
	pair := pki.issue("rsa", ca.Leaf{DNSNames: []string{"edge.example"}, RSA: true})
	original := fmt.Sprintf("stream { server { listen %s ssl; ssl_certificate %s; ssl_certificate_key %s; proxy_pass %s; } }",
		address, pair.cert, pair.key, startBrokerWith(t, broker.Options{}).Addr())
	config := importAdvising(t, "nginx", original, `"Weak cipher suites" in docs/start/migrate.md`)
	e := start(t, replaceAll(t, config, map[string]string{`path: ""`: `path: "-"`}))

	modem := pki.trusting()
	modem.MaxVersion = tls.VersionTLS12
	modem.CipherSuites = []uint16{tls.TLS_RSA_WITH_AES_128_CBC_SHA}
	must.Succeed(t, mustConnect(t, address, modem, "modem").leave())
	e.awaitAccess("ssl_cipher", "TLS_RSA_WITH_AES_128_CBC_SHA")
}
