package nginx

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/test/must"
)

const (
	upgrade    = "proxy_set_header Upgrade $http_upgrade;"
	toBroker   = "proxy_pass http://10.0.0.1:8083; " + upgrade
	withTLS    = "ssl_certificate c.pem; ssl_certificate_key k.pem; ssl_client_certificate ca.pem;"
	mqttServer = "listen 1883; proxy_pass 10.0.0.1:1883;"
)

// TestAnUnknownDirectiveBlocksItsServerInEveryPosition puts one at each @ in turn.
func TestAnUnknownDirectiveBlocksItsServerInEveryPosition(t *testing.T) {
	const inHTTP = "@ events { @ } http { @ upstream u { @ server 10.0.0.1:8083; } server { @ listen 80; %s } @ }"
	for kind, text := range map[string]string{
		"stream":    "@ stream { @ upstream u { server 10.0.0.1:1883; @ } server { @ listen 1883; proxy_pass u; @ } @ } @",
		"variable":  "stream { upstream u { @ server 10.0.0.1:1883; } geo $v { default u; } server { listen 1883; proxy_pass $v; } }",
		"gRPC":      fmt.Sprintf(inHTTP, "location / { @ grpc_pass u; location /a { @ grpc_pass u; } } location /b { @ root /srv; }"),
		"WebSocket": fmt.Sprintf(inHTTP, "location /mqtt { @ proxy_pass http://u; "+upgrade+" } location = /health { @ return 200; }"),
		"HTTP":      fmt.Sprintf(inHTTP, "location / { @ proxy_pass http://u; } location /a { @ deny all; }"),
		"two sites": "http { server { listen 80; @ location / { proxy_pass http://a; } } server { listen 80; server_name b; location / { @ proxy_pass http://b; } } }",
		"redirect":  "http { @ server { listen 80; @ return 301 https://$host$request_uri; } }",
		"fragment":  "@ server { listen 80; location /mqtt { @ " + toBroker + " } }",
	} {
		parts := strings.Split(text, "@")
		for i := 1; i < len(parts); i++ {
			for _, unknown := range []string{"gatekeeper on;", "gatekeeper { strict; }"} {
				text := strings.Join(parts[:i], "") + "\n" + unknown + "\n" + strings.Join(parts[i:], "")
				result, err := importText(t, text, convert.Options{})
				must.Succeed(t, err)
				named := slices.ContainsFunc(result.Notes, func(n convert.Note) bool {
					return n.Severity == convert.Looser && n.Line == 2 && strings.Contains(n.Text, "--accept-looser=nginx.conf:2")
				})
				if !named || len(result.Config.Listeners) > 0 || result.LeftOut == nil {
					t.Errorf("%s: %s\n%s%v", kind, text, result.YAML, result.Notes)
				}
				result, err = importText(t, text, convert.Options{Accept: []string{"nginx.conf:2"}})
				must.Succeed(t, err)
				if len(result.Config.Listeners) != 1 || result.LeftOut != nil {
					t.Errorf("%s, accepted: %s\n%v", kind, text, result.Notes)
				}
			}
		}
	}
}

func TestWhatMayKeepClientsOutBlocksOnlyItsServer(t *testing.T) {
	stream := func(outer, inner string) string { return "stream { " + outer + " server { " + inner + " } }" }
	webSocket := func(server, location string) string {
		return "http { server { listen 80; " + server + " location /mqtt { " + location + " " + toBroker + " } } }"
	}
	for _, text := range []string{
		stream("", mqttServer+" proxy_timeout 1m deny all;"),
		stream("", mqttServer+" access_log off deny all;"),
		stream("", mqttServer+" deny example.com;"),
		stream("", mqttServer+" js_access check.it;"),
		stream("", mqttServer+" mqtt_set_connect username fixed;"),
		stream("", mqttServer+" include acl/*.conf;"),
		stream("", "listen 1883 deny all; proxy_pass 10.0.0.1:1883;"),
		stream("", "listen 1883; proxy_pass 10.0.0.1:1883 deny all;"),
		stream("", "listen 1883 ssl; proxy_pass 10.0.0.1:1883; ssl_verify_client $mode; "+withTLS),
		stream("upstream u { server 10.0.0.1:1883 only=staff; }", "listen 1883; proxy_pass u;"),
		stream("upstream u { server 10.0.0.1:1883; deny all; }", "listen 1883; proxy_pass u;"),
		stream(`geo $v { 10.0.0.0/8 "" default 10.0.0.1:1883; default 10.0.0.2:1883; }`, "listen 1883; proxy_pass $v;"),
		stream(`map $ssl_preread_server_name $v { ~^(?!a) ""; default 10.0.0.1:8883; }`, "listen 443; ssl_preread on; proxy_pass $v;"),
		stream("server { listen 10.0.0.9:1883; return no; }", mqttServer),
		webSocket("auth_basic devices;", ""),
		webSocket("server_name a.example.com deny all;", ""),
		webSocket("", "auth_request /auth;"),
		webSocket("", "ssl_verify_client on;"),
		webSocket("", "if ($arg_token != abc) { return 403; }"),
		webSocket("", "limit_except GET { deny all; }"),
		webSocket("", "proxy_set_header X-User $remote_user;"),
		webSocket("location ~* ^/mqtt/admin { deny all; }", ""),
		webSocket("set_real_ip_from 10.0.0.1; deny 192.0.2.1;", ""),
		"http { server { listen 80; include rules.conf; location / { proxy_pass http://a; } } }",
	} {
		result, err := importText(t, text+" stream { server { listen 2883; proxy_pass 10.0.0.1:1883; } }", convert.Options{})
		must.Succeed(t, err)
		if len(result.Config.Listeners) != 1 || len(result.LeftOut) != 1 {
			t.Errorf("%s\n%s%v", text, result.YAML, result.Notes)
		}
	}
}

func TestRulesBecomeRoutesAndKeys(t *testing.T) {
	server := func(text string) string { return "http { server { listen 80; " + text + " } }" }
	for text, want := range map[string][]string{
		server("location = /mqtt { " + toBroker + " }"):                                          {"exact_path: /mqtt,", "{refuse: true}"},
		server("auth_basic x; location /mqtt { auth_basic off; " + toBroker + " }"):              {"path: /mqtt*"},
		server("location / { grpc_pass a:1; } location /shop.Admin/ { return 403; }"):            {"{path: /shop.Admin/*, refuse: true}"},
		server("location / { grpc_pass a:1; } location /b { deny 10.0.0.1; grpc_pass a:1; }"):    {"{source: 10.0.0.1/32, path: /b*, refuse: true}"},
		server("return 444; } server { listen 80; server_name b; location / { grpc_pass a:1; }"): {"{host: b, upstream: a}", "{refuse: true}"},
		server("if ($host != a.example) { return 444; } location / { proxy_pass http://a; }"):    {"{host: a.example, upstream: a}", "{refuse: true}"},
		server("if ($remote_addr = 10.0.0.1) { return 403; } location / { " + toBroker + " }"):   {"deny: [10.0.0.1/32]"},
		server(`location / { proxy_pass http://a; proxy_set_header X-Admin ""; }`):               {`X-Admin: ""`},
		server("location / { grpc_pass a:1; grpc_set_header X-Real-IP $remote_addr; }"):          {"X-Real-IP: $remote_addr"},
		server("location / { proxy_pass http://a; } location /mqtt { " + toBroker + " }"):        {"{path: /mqtt*, refuse: true}"},
		server("location /emqx/ { proxy_pass http://a:18083/; }"):                                {"path: /emqx,", "strip_path: true"},
		"server { listen 443 ssl; ssl_verify_client optional; " + withTLS +
			" location /mqtt { if ($ssl_client_verify != SUCCESS) { return 403; } " + toBroker + " } }": {"client_cn: '*'"},
		"stream { server { listen [::]:1883; proxy_pass a:1883; } }": {"deny: [0.0.0.0/0]"},
		"stream { server { listen 8883 ssl; ssl_verify_client on; " + withTLS +
			" mqtt_set_connect clientid $ssl_client_serial; proxy_pass a:1883; } }": {"identity: serial", "send_proxy: v2"},
	} {
		result, err := importText(t, text, convert.Options{})
		must.Succeed(t, err)
		for _, part := range want {
			if !strings.Contains(string(result.YAML), part) {
				t.Errorf("%s: %s is missing in\n%s%v", text, part, result.YAML, result.Notes)
			}
		}
	}
}

func TestNoDirectiveHasTwoRowsForOneSection(t *testing.T) {
	for name, rows := range rowsByName() {
		var covered section
		for _, r := range rows {
			if covered&r.in != 0 {
				t.Errorf("%s has two rows", name)
			}
			covered |= r.in
		}
	}
}
