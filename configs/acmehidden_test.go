package configs

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

func TestAFileThatHidesAnACMENameCausesAWarning(t *testing.T) {
	dir, root := t.TempDir(), testcert.NewCA(t)
	for file, leaf := range map[string]ca.Leaf{
		"ecdsa":    {DNSNames: []string{"www.example.com", "MQTT.example.com"}},
		"rsa":      {DNSNames: []string{"mqtt.example.com"}, RSA: true},
		"cn":       {CommonName: "mqtt.example.com"},
		"wildcard": {DNSNames: []string{"*.example.com"}},
		"other":    {CommonName: "mqtt.example.com", DNSNames: []string{"example.com", "*.mqtt.example.com"}},
	} {
		leaf.NotAfter = time.Now().AddDate(1, 0, 0)
		write(t, filepath.Join(dir, file), slices.Concat(testcert.PEM(t, root, leaf)))
	}
	for _, test := range []struct{ files, keyType, want string }{
		{files: "ecdsa", want: "clients get"},
		{files: "ecdsa", keyType: "rsa_2048", want: "clients get"},
		{files: "other cn", want: "clients get"},
		{files: "rsa", keyType: "rsa_2048", want: "clients get"},
		{files: "rsa", want: "clients that do not support ECDSA get"},
		{files: "wildcard", want: "clients that send no server name (SNI) get"},
		{files: "other wildcard"},
	} {
		var pairs []string
		for file := range strings.FieldsSeq(test.files) {
			pairs = append(pairs, fmt.Sprintf("{cert_file: %s, key_file: %[1]s}", file))
		}
		_, problems := parseText(dir, fmt.Sprintf(`
listeners:
  a:
    bind: 0.0.0.0:443
    upstream: b
    tls: {certificates: [%s], acme: {names: [example.org, mqtt.example.com], accept_terms: true, key_type: %s}}
upstreams: {b: {endpoints: [{address: "10.0.0.1:1883"}]}}
`, strings.Join(pairs, ", "), cmp.Or(test.keyType, "ecdsa_p256")))
		if test.want == "" {
			if len(problems) > 0 {
				t.Errorf("%s: problems = %v, want none", test.files, problems)
			}
			continue
		}
		want := test.want + " this file instead of the certificate of tls.acme for mqtt.example.com"
		if len(problems) != 1 || !problems[0].Warning || !strings.Contains(problems[0].String(), want) {
			t.Errorf("%s: problems = %v, want one warning with %q", test.files, problems, want)
		}
	}
}
