package nginx

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestGRPCKeepsItsHeadersAndSharesItsAddress(t *testing.T) {
	const (
		site  = "location / { proxy_pass http://site; proxy_set_header Host $http_host; } "
		hooks = "location /emqx.exhook { grpc_pass hooks:9000; } "
	)
	for servers, want := range map[string]string{
		"location / { grpc_pass a:1; grpc_set_header X-Forwarded-For $proxy_add_x_forwarded_for; }": "X-Forwarded-For: $proxy_add_x_forwarded_for",
		"location / { grpc_pass a:1; grpc_set_header X-Forwarded-Proto $scheme; }":                  "X-Forwarded-Proto: $scheme",
		"location / { grpc_pass a:1; grpc_set_header X-Forwarded-For $http_x_forwarded_for; }":      "stricter than before: mqedge cannot compute",

		site + hooks: "- {protocol: grpc, path: /emqx.exhook*, upstream: hooks} - {path: /emqx.exhook*, refuse: true} - {protocol: http, upstream: site}",
		site + "} server { listen 80; server_name b; " + hooks:              "- {protocol: grpc, host: b, path: /emqx.exhook*, upstream: hooks} - {host: b, refuse: true}",
		hooks + "location / { proxy_pass http://site; auth_basic closed; }": "protocol: grpc routes: - {path: /emqx.exhook*, upstream: hooks}",
	} {
		result, err := importText(t, "http { server { listen 80; "+servers+" } }", convert.Options{})
		must.Succeed(t, err)
		got := strings.Join(strings.Fields(fmt.Sprintf("%s %v", result.YAML, result.Notes)), " ")
		if !strings.Contains(got, want) || result.LeftOut != nil || result.LostBrokers != nil {
			t.Errorf("want %q for\n%s\ngot %s", want, servers, got)
		}
	}
}

func TestHookServersThatAreLeftOutFailTheImport(t *testing.T) {
	result, err := importText(t, "http { server { listen 80; location / { proxy_pass http://site; } } "+
		"server { listen 9000 http2; location /emqx.exhook { grpc_pass $unknown; } } }", convert.Options{})
	must.Succeed(t, err)
	if len(result.LostBrokers) != 1 {
		t.Errorf("lost: %v; notes: %v", result.LostBrokers, result.Notes)
	}
}
