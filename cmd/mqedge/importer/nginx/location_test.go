package nginx

import (
	"fmt"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestALongerLocationComesBeforeOneThatSkipsExpressions(t *testing.T) {
	result, err := importText(t, `http { server { listen 80; location ^~ /a/ { proxy_pass http://10.0.0.1:81; }
		location /a/private/ { deny all; } location ~ ^/b { deny all; } location / { proxy_pass http://10.0.0.1:82; } } }`, convert.Options{})
	must.Succeed(t, err)
	var paths []string
	for _, r := range result.Config.Listeners["http"].Routes {
		paths = append(paths, r.Path...)
	}
	if fmt.Sprint(paths) != "[/a/private/* /a/* /a /b*]" {
		t.Errorf("%s", result.YAML)
	}
}

func TestAServerNameThatConflictsWithAnEarlierOneIsIgnored(t *testing.T) {
	result, err := importText(t, `http { server { listen 80; server_name a.example; location / { proxy_pass http://10.0.0.1:81; } }
		server { listen 80; server_name .a.example b.example; location / { proxy_pass http://10.0.0.1:82; } } }`, convert.Options{})
	must.Succeed(t, err)
	if routes := result.Config.Listeners["http"].Routes; len(routes) != 2 || fmt.Sprint(routes[0].Host, routes[1].Host) != "[b.example] []" {
		t.Errorf("%s", result.YAML)
	}
}

func TestAWebSocketLocationGetsThePathOfABrokerOnAnyPort(t *testing.T) {
	const lost = "stricter than before: paths such as %s, which the original turns into /mqttx, are refused"
	for location, want := range map[string][2]string{
		"/ws/ { proxy_pass http://10.0.0.1:4000/mqtt;":             {"exact_path: /ws/,", fmt.Sprintf(lost, "/ws/x")},
		"/ { proxy_pass http://10.0.0.1:4000/mqtt;":                {"exact_path: /,", fmt.Sprintf(lost, "/x")},
		"/ws { set $up 10.0.0.1:4000; proxy_pass http://$up/mqtt;": {"exact_path: /ws*,", "!stricter"},
	} {
		wantImport(t, "server { listen 80; location "+location+upgrade+" } }", want[0], want[1], "strip_path: true, add_path: /mqtt}")
	}
}

func TestAStrippedPrefixLosesOnlyThePathsThatContinueItsSegment(t *testing.T) {
	wantImport(t, "server { listen 80; location /mqtt { proxy_pass http://10.0.0.1:9001/;"+upgrade+" } }",
		"routes: - {path: /mqtt, upstream: ", "paths such as /mqttx, which the original turns into /x, are refused", "!add_path:")
}

func TestAWebSiteWithHTTP2GetsANote(t *testing.T) {
	wantImport(t, proxyingSite("proxy_http_version 2;"), "stricter than before: mqedge sends only gRPC calls over HTTP/2")
	wantImport(t, proxyingSite("proxy_http_version 1.1;"), "!HTTP/2")
}
