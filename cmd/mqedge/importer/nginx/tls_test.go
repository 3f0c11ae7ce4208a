package nginx

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func tlsServerWith(directives string) string {
	return "stream { server { listen 8883 ssl; ssl_certificate c.pem; ssl_certificate_key k.pem; proxy_pass 10.0.0.1:1883; " + directives + " } }"
}

func TestCurvesKeepTheirOrderOnlyIfNginxEnforcedIt(t *testing.T) {
	const curves = "ssl_ecdh_curve secp521r1:prime256v1:X25519;"
	wantImport(t, tlsServerWith(curves+"ssl_prefer_server_ciphers on;"), "curves: [secp521r1, secp256r1, x25519]", "!the device's order")
	wantImport(t, tlsServerWith(curves), "curves: [x25519, secp256r1, secp521r1]", "the device's order")
}

func TestImportSaysWhenTLS13DevicesGetAnotherGroup(t *testing.T) {
	const nothing = "!in TLS 1.3"
	for directives, want := range map[string]string{
		"prime256v1:secp384r1;":                        "proposes x25519 gets secp384r1 instead of secp256r1",
		"X25519:secp521r1;":                            "proposes secp256r1 gets secp521r1 instead of x25519",
		"X25519:prime256v1:X25519MLKEM768;":            "support X25519MLKEM768 may get it instead of x25519",
		"X25519MLKEM768:X25519:prime256v1:secp384r1;":  nothing,
		"secp384r1:prime256v1;":                        nothing,
		"prime256v1;":                                  nothing,
		"auto;":                                        nothing,
		"prime256v1:secp384r1; ssl_protocols TLSv1.2;": nothing,
	} {
		wantImport(t, tlsServerWith("ssl_ecdh_curve "+directives), want)
	}
}

func TestSkippedVerifyDepthIsLooser(t *testing.T) {
	const depth = "ssl_client_certificate ca.pem; ssl_verify_depth 2;"
	wantImport(t, tlsServerWith(depth+"ssl_verify_client on;"), "more intermediate CAs. The listener is left out", "!client_auth")
	wantImport(t, tlsServerWith(depth), "!more intermediate CAs", "0.0.0.0:8883")
}

func TestTheVerifyDepthOfEndpointsIsLooserIfTheyAreVerified(t *testing.T) {
	const server = "stream { server { listen 1883; proxy_pass a.example:8883; proxy_ssl on; proxy_ssl_verify_depth 2; proxy_ssl_verify "
	wantImport(t, server+"on; } }", "endpoints with more intermediate CAs")
	wantImport(t, server+"off; } }", "!more intermediate CAs")
}

func TestAKeyAboveTheLimitGetsANote(t *testing.T) {
	huge := filepath.Join(t.TempDir(), "key.pem")
	must.Succeed(t, os.WriteFile(huge, nil, 0o600))
	must.Succeed(t, os.Truncate(huge, 257<<20)) // The file is sparse.
	wantImport(t, "stream { server { listen 8883 ssl; ssl_certificate c.pem; ssl_certificate_key "+huge+"; proxy_pass a:1883; } }",
		"ssl_certificate: stricter than before: "+huge+" exceeds the maximum of 256 MiB")
}
