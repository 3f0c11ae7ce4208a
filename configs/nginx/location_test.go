package nginx

import (
	"fmt"
	"testing"

	"github.com/mqedge/mqedge/configs/convert"
	"github.com/mqedge/mqedge/internal/must"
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
	for location, want := range map[string]string{
		"/ws/ { proxy_pass http://10.0.0.1:4000/mqtt;":             "exact_path: /ws/,",
		"/ { proxy_pass http://10.0.0.1:4000/mqtt;":                "exact_path: /,",
		"/ws { set $up 10.0.0.1:4000; proxy_pass http://$up/mqtt;": "exact_path: /ws*,",
	} {
		wantImport(t, "server { listen 80; location "+location+upgrade+" } }", want, "strip_path: true, add_path: /mqtt}", "!stricter")
	}
}
