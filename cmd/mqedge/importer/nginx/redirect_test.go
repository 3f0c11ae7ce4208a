package nginx

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/cmd/mqedge/importer/golden"
	"github.com/mqedge/mqedge/internal/test/must"
)

const (
	toHTTPS      = "return 301 https://$host$request_uri;"
	redirectsAll = "protocol: http redirect: https"
	staysInNginx = "stricter than before: left out, because of"
	lostTarget   = "is not imported: mqedge redirects"
)

func plainSite(directives string) string { return "http { server { listen 80; " + directives + " } }" }

func TestARedirectGetsOnlyTheRequestsThatNginxRedirects(t *testing.T) {
	const (
		root    = "location / { " + toHTTPS + " }"
		certbot = "if ($host = a.example) { " + toHTTPS + " }"
	)
	for directives, want := range map[string]string{
		toHTTPS: redirectsAll,
		root:    redirectsAll,
		"location ^~ / { return https://$host$request_uri; }": redirectsAll,
		"if ($scheme != https) { " + toHTTPS + " }":           redirectsAll,
		toHTTPS + " location /mqtt { " + toBroker + " }":      redirectsAll,

		"location = / { " + toHTTPS + " }":                     "routes: - {exact_path: /, redirect: https} - {refuse: true}",
		"location /old { " + toHTTPS + " }":                    "routes: - {path: /old*, redirect: https} - {refuse: true}",
		"location ~ ^/$ { " + toHTTPS + " }":                   "routes: - {exact_path: /, redirect: https} - {refuse: true}",
		root + " location /admin { return 403; }":              "routes: - {path: /admin*, refuse: true} - {redirect: https}",
		certbot + " return 404;":                               "routes: - {host: a.example, redirect: https} - {refuse: true}",
		"if ($host != a.example) { return 444; } " + root:      "routes: - {host: a.example, redirect: https} - {refuse: true}",
		"if ($remote_addr = 10.0.0.1) { return 403; } " + root: "deny: [10.0.0.1/32]",

		"if ($host != a.example) { return 444; } " + toHTTPS:      "routes: - {host: a.example, redirect: https} - {refuse: true}",
		"if ($host = b.example) { return 444; } " + toHTTPS:       "routes: - {host: b.example, refuse: true} - {redirect: https}",
		"if ($remote_addr = 10.0.0.1) { return 403; } " + toHTTPS: "deny: [10.0.0.1/32]",
		toHTTPS + " if ($host != a.example) { return 444; }":      redirectsAll,

		"server_name a.example b.example; root /srv; " + certbot:      staysInNginx,
		"server_name a.example; location / { root /srv; } " + certbot: staysInNginx,
		"return 404; " + toHTTPS:                                      "!redirect",
		"location / { internal; " + toHTTPS + " }":                    "!redirect: https",
		"return 200 https://$host$request_uri;":                       staysInNginx,
		"if ($scheme = https) { " + toHTTPS + " }":                    staysInNginx,
		"if ($host ~ ^www) { " + toHTTPS + " } return 404;":           staysInNginx,
		"rewrite ^/old https://b.example/ permanent; " + toHTTPS:      staysInNginx,
		"rewrite ^ https://$host$request_uri? permanent; return 404;": staysInNginx,
		"location / { if ($arg_a) { return 403; } " + toHTTPS + " }":  staysInNginx,
		certbot + " root /srv;":                                       staysInNginx,
	} {
		wantImport(t, plainSite(directives), want, "!"+lostTarget)
	}
}

func TestARedirectIsNotSubjectToAllowAndDeny(t *testing.T) {
	const rules = "deny 10.0.0.1; "
	wantImport(t, plainSite(rules+toHTTPS), redirectsAll, "!10.0.0.1")
	wantImport(t, plainSite(rules+"location /app { proxy_pass http://a; } location / { "+toHTTPS+" }"),
		"routes: - {source: 10.0.0.1/32, path: /app*, refuse: true}")
}

func TestARedirectToAnotherURLGetsANote(t *testing.T) {
	for url, differs := range map[string]bool{
		"https://$host$request_uri":            false,
		`"https://${host}:8443${request_uri}"`: false,
		"https://$http_host$uri$is_args$args":  false,
		"https://$host$uri":                    true,
		"https://$host$document_uri":           true,
		"https://$host$request_uri/":           true,
		"https://$host$uri?from=http":          true,
		"https://$server_name$request_uri":     true, // The default server also gets other hosts.
		"https://a.example$request_uri":        true,
	} {
		want := lostTarget
		if !differs {
			want = "!" + want
		}
		redirect := "return 301 " + url + ";"
		for _, directives := range []string{
			redirect,
			"location / { " + redirect + " }",
			"location /old { " + redirect + " } location / { proxy_pass http://a; }",
		} {
			wantImport(t, plainSite("server_name a.example; "+directives), "redirect: https", want)
		}
	}
}

func TestARedirectToTheOnlyHostOfAServerNeedsNoNote(t *testing.T) {
	second := func(names string) string {
		return plainSite(toHTTPS + " } server { listen 80; server_name " + names + "; return 301 https://$server_name$request_uri;")
	}
	wantImport(t, second("a.example"), "!"+lostTarget)
	wantImport(t, second("a.example b.example"), lostTarget)
}

const certbotWildcard = `if ($host ~ ^[^.]+\.b\.example$) { ` + toHTTPS + " } "

func certbotIf(name string) string { return "if ($host = " + name + ") { " + toHTTPS + " } " }

func TestAnOrdinaryRedirectServerIsImportedWithItsDifferences(t *testing.T) {
	const (
		root   = "location / { " + toHTTPS + " } "
		acme   = "location /.well-known/acme-challenge/ { root /srv; } "
		health = "location /health { return 200 ok; } "
		onlyA  = "routes: - {host: a.example, redirect: https} - {refuse: true}"
	)
	certbot := "server_name a.example; " + certbotIf("a.example")
	for _, c := range []struct{ directives, yaml, port, note string }{
		{certbot + "location / { return 404; }", onlyA, "as before", ""},
		{certbot + "root /srv; location / { return 404; }", onlyA, "as before", ""},
		{certbot + "root /srv;", onlyA, "differently server", "hosts that server_name does not list"},
		{certbot + acme, onlyA, "differently server", "hosts that server_name does not list"},
		{certbotWildcard + "return 404;", `*.b.example`, "differently without the exact condition", "several labels"},
		{"if ($request_method = POST) { return 405; } " + toHTTPS, redirectsAll, "differently without this condition", "instead of refusing"},
		{health + root, "health_path: /health", "differently location", "longer ones are redirected"},
		{acme + health + root, "health_path: /health", "differently location location", "certificate renewal will fail"},
		{"location = /health { return 200; } " + root, "health_path: /health", "as before", ""},
		{certbot + "location = /up { return 200; } " + root, "health_path: /up", "differently without conditions for this path", "no if applies"},
	} {
		t.Run(c.directives, func(t *testing.T) {
			text := "http {\nserver { listen 80;\n" + strings.ReplaceAll(c.directives, "} ", "}\n") + " } }"
			wantImport(t, text, "redirect: https", c.yaml)
			golden.Ports(t, must.Value(importText(t, text, convert.Options{}))(t), "80 "+c.port, c.note)
		})
	}
}

func TestAServerThatRedirectsAllItsNamesGetsNoFurtherRoute(t *testing.T) {
	for _, second := range []string{
		"server_name b.example; " + certbotIf("b.example") + "return 404;",
		"server_name b.example; " + certbotIf("b.example") + toHTTPS,
		"server_name b.example; root /srv; " + certbotIf("b.example"),
		"server_name b.example *.b.example; " + certbotWildcard + certbotIf("b.example") + "return 404;",
		"server_name www.b.example; " + certbotWildcard + "return 404;",
	} {
		text := plainSite("server_name a.example; " + certbotIf("a.example") + "return 404; } server { listen 80; " + second)
		wantImport(t, text, "b.example, redirect: https}", "!b.example, refuse", "!serves no files")
		if result := must.Value(importText(t, text, convert.Options{}))(t); result.Problems != nil {
			t.Errorf("%s: the check finds %v", second, result.Problems)
		}
	}
}
