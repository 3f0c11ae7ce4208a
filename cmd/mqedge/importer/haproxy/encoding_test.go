package haproxy

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/cmd/mqedge/importer/golden"
	"github.com/mqedge/mqedge/internal/textfile"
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

func TestAnImportIsRefusedOnlyForBytesThatItCannotUse(t *testing.T) {
	const text = "# Ger\xe4te in Latin-1\nlisten web # \xc9\xe8\xb1\xb8 in GBK\n description Ger\xe4te\n mode http\n bind :80\n" +
		" http-request set-header Site VALUE\n server a 10.0.0.1:80\n"
	site := func(value string) string { return strings.Replace(text, "VALUE", value, 1) }
	wantImport(t, site("Zürich"), "Zürich")
	for text, want := range map[string]string{
		site("Z\xfcrich"): `:6: "Z\xfcrich" is not valid UTF-8, which mqedge's configuration cannot hold: save the file as UTF-8`,
		strings.Join(strings.Split("# a\nb\n", ""), "\x00"): textfile.HasNUL,
	} {
		if _, err := importText(t, text, convert.Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error for %q = %v, want %q", text, err, want)
		}
	}
}

func TestACarriageReturnDoesNotEndAComment(t *testing.T) {
	const text = "listen a\n bind :1883\n # was:\r tcp-request connection accept\n tcp-request connection reject if !{ src 10.0.0.0/8 }\n" +
		" server a 10.0.0.1:1883\n"
	wantImport(t, text, "allow: [10.0.0.0/8]")
}
