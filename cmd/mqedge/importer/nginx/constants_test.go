package nginx

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// wantImport looks for parts of the result and of its notes. Those that begin with ! must not be there.
func wantImport(t *testing.T, text string, parts ...string) {
	t.Helper()
	result, err := importText(t, text, convert.Options{})
	if result == nil {
		t.Fatalf("%s: %v", text, err)
	}
	got := strings.Join(strings.Fields(fmt.Sprintf("%s %v", result.YAML, result.Notes)), " ")
	for _, part := range parts {
		if words, absent := strings.CutPrefix(part, "!"); strings.Contains(got, words) == absent {
			t.Errorf("want %q for\n%s\ngot %s", part, text, got)
		}
	}
}

func TestAVariableWithOneValueIsThatValue(t *testing.T) {
	stream := func(outer, inner string) string {
		return "stream { " + outer + " server { listen 1883; " + inner + " } }"
	}
	site := func(server, location string) string {
		return "http { server { listen 80; location /mqtt { " + location + upgrade + " } " + server + " } }"
	}
	const broker = "{address: 10.0.0.1:8083}"
	for _, text := range []string{
		stream("", "proxy_pass $up; set $up 10.0.0.1:8083;"),
		stream("", "set $up 10.0.0.2:1; set $up 10.0.0.1:8083; proxy_pass $up;"),
		stream("upstream u { server 10.0.0.1:8083; }", "set $up u; proxy_pass $up;"),
		stream("map $time_iso8601 $up { default 10.0.0.1:8083; }", "proxy_pass $up;"),
		stream("geo $up { default 10.0.0.2:1; }", "set $up 10.0.0.1:8083; proxy_pass $up;"),
		stream("geo $n { default 10.0.0.; 10.0.0.0/8 10.0.1.; }", "set $last 1; set $up $n$last:8083; proxy_pass $up;"),
		site("set $h 10.0.0.1; set $p 1;", "set $p 8083; proxy_pass http://$h:${p};"),
		site("", "set $h 10.0.0.1; set $up http://$h:8083; set $h other; proxy_pass $up;"),
		"http { server { listen 80; location / { set $up 10.0.0.1:8083; grpc_pass grpc://$up; } } }",
	} {
		wantImport(t, text, broker, "!looser", "!left out", "!no imported server uses $up")
	}
	for _, text := range []string{
		site("", "set $up 10.0.0.1:8083; if ($arg_a) { set $up 10.0.0.2:8083; } proxy_pass http://$up;"),
		site("if ($arg_a) { set $up 10.0.0.1:8083; }", "proxy_pass http://$up;"),
		site("", "break; set $up 10.0.0.1:8083; proxy_pass http://$up;"),
		site("", "set $up 10.0.0.1:8083; location /mqtt/a { proxy_pass http://$up; }"),
		stream("map $time_iso8601 $up { a 10.0.0.1:8083; }", "proxy_pass $up;"),
	} {
		wantImport(t, text, "!"+broker)
	}
	wantImport(t, stream("resolver 127.0.0.11 valid=30s;", "set $up emqx:1883; proxy_pass $up;"),
		"name: emqx", "port: 1883", "resolver: 127.0.0.11:53", "interval: 30s", "!address:")
	wantImport(t, stream("", "set $up emqx:1883; proxy_pass $up;"), "{address: emqx:1883}", "no resolver")
	wantImport(t, "events {} "+stream("", "set $up emqx:1883; proxy_pass $up;"), "looser than before: there is no resolver")
}

func TestASiteDoesNotNeedTheFilesOfCertbotAndDebian(t *testing.T) {
	const site = `server { listen 443 ssl; ssl_certificate c.pem; ssl_certificate_key k.pem; include /nowhere/options-ssl-nginx.conf;
		ssl_dhparam /nowhere/ssl-dhparams.pem; location /mqtt { include proxy_params; ` + toBroker + " } }"
	for _, text := range []string{site, "http { " + site + " }"} {
		wantImport(t, text, "X-Real-IP: $remote_addr", "assumed (proxy_set_header Host $host;", "assumed (ssl_protocols", "!legacy", "!looser", "!TLSv1.1")
	}
}
