package haproxy

import (
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/cmd/mqedge/importer/golden"
)

func TestInvalidUTF8InAnyWordGivesAFileThatLoads(t *testing.T) {
	const text = `global
 log /dev/log local0
 crt-base certs
listen web
 mode http
 bind :443 ssl crt a ca-file b crl-file c verify required
 http-request set-header Site web
 http-request deny if { hdr(host) -f names }
 server a 10.0.0.1:80
`
	golden.SweepInvalidUTF8(t, text, func(text string) (*convert.Result, error) { return importText(t, text, acceptingAll()) })
}

func TestAServerWhoseNameIsNotUTF8IsImportedWithoutThatName(t *testing.T) {
	wantImport(t, "listen a\n bind :1883\n server \xeb 10.0.0.1:1883\n", "{address: 10.0.0.1:1883}")
}

func TestARefusedClientIDThatIsNotUTF8BlocksTheFrontend(t *testing.T) {
	const rule = "tcp-request content reject if { req.payload(0,0),mqtt_field_value(connect,client_identifier) -m str zo\xeb }"
	wantImport(t, withBackends(rule, "", ""), "looser than before", "!client_id:")
}
