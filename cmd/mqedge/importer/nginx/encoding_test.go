package nginx

import (
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/cmd/mqedge/importer/golden"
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
