package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestAnImportIsLooserUntilEveryClientCAHasACRL(t *testing.T) {
	t.Parallel()
	current, retired, dir := newAuthority(t), newAuthority(t), t.TempDir()
	cas, crl, conf := filepath.Join(dir, "cas.pem"), filepath.Join(dir, "crl.pem"), filepath.Join(dir, "conf")
	pair, both := current.server(), filepath.Join(dir, "both.pem")
	mustWrite(t, both, slices.Concat(mustRead(t, pair.cert), mustRead(t, pair.key)))
	current.crl(crl)
	for program, text := range map[string]string{
		"haproxy": "listen mqtts\n bind :8883 ssl crt %s verify required ca-file %s crl-file %s\n server a 10.0.0.1:1883\n",
		"nginx": `stream { server { listen 8883 ssl; proxy_pass 10.0.0.1:1883; ssl_certificate %[1]s; ssl_certificate_key %[1]s;
			ssl_verify_client on; ssl_client_certificate %s; ssl_crl %s; } }`,
	} {
		mustWrite(t, conf, fmt.Appendf(nil, text, both, cas, crl))
		mustWrite(t, cas, slices.Concat(current.ca.PEM(), retired.ca.PEM()))
		if _, notes, code := run(t, "import", program, conf); code != 1 || !strings.Contains(notes, "has no CRL") {
			t.Errorf("%s: import exits with %d, want 1 and a note about the retired CA:\n%s", program, code, notes)
		}
		mustWrite(t, cas, current.ca.PEM())
		if _, notes, code := run(t, "import", program, conf); code != 0 {
			t.Errorf("%s: without the retired CA, import exits with %d:\n%s", program, code, notes)
		}
	}
}
