package nginx

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/cmd/mqedge/importer/golden"
	"github.com/mqedge/mqedge/internal/textfile"
)

func TestInvalidUTF8InAnyWordGivesAFileThatLoads(t *testing.T) {
	const text = `error_log syslog:server=unix:/log;
http {
  upstream u { resolver 10.0.0.53:53; server a:80 resolve; }
  server { listen 443 ssl; ssl_certificate a; ssl_certificate_key b; location / { proxy_pass http://u; proxy_set_header Site web; } }
}`
	golden.SweepInvalidUTF8(t, text, func(text string) (*convert.Result, error) {
		return importText(t, text, convert.Options{Accept: []string{convert.AcceptAll}})
	})
}

func TestAMapEntryThatIsNotUTF8BlocksTheServer(t *testing.T) {
	const text = "stream { map $mqtt_preread_clientid $to { zo\xeb 10.0.0.2:1883; default 10.0.0.1:1883; }\n" +
		"server { listen 1883; mqtt_preread on; proxy_pass $to; } }"
	wantImport(t, text, "looser than before", "is not valid UTF-8", "!client_id:")
}

func TestAnImportIsRefusedOnlyForBytesThatItCannotUse(t *testing.T) {
	const text = "# Ger\xe4te in Latin-1\nhttp { # \xc9\xe8\xb1\xb8 in GBK\n server { listen 81; root /srv/ger\xe4te; }\n" +
		" server { listen 80; location / { proxy_pass http://10.0.0.1; proxy_set_header Site VALUE; } } }\n"
	site := func(value string) string { return strings.Replace(text, "VALUE", value, 1) }
	wantImport(t, site("Zürich"), "Zürich")
	for text, want := range map[string]string{
		site("Z\xfcrich"): `:4: Z` + "\uFFFD" + `rich is not valid UTF-8, which mqedge's configuration cannot hold: save the file as UTF-8`,
		strings.Join(strings.Split("# a\nb\n", ""), "\x00"): textfile.HasNUL,
	} {
		if _, err := importText(t, text, convert.Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error for %q = %v, want %q", text, err, want)
		}
	}
}

func TestACarriageReturnDoesNotEndAComment(t *testing.T) {
	const text = "stream { server { listen 1883; proxy_pass 10.0.0.1:1883;\n# was:\rallow all;\nallow 10.0.0.0/8; deny all; } }\n"
	wantImport(t, text, "allow: [10.0.0.0/8]")
}
