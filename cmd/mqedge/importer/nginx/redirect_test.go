package nginx

import "testing"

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

		"return 404; " + toHTTPS:                                      "!redirect",
		"location / { internal; " + toHTTPS + " }":                    "!redirect: https",
		"return 200 https://$host$request_uri;":                       staysInNginx,
		"if ($scheme = https) { " + toHTTPS + " }":                    staysInNginx,
		"if ($host ~ ^www) { " + toHTTPS + " } return 404;":           staysInNginx,
		"if ($request_method = POST) { return 405; } " + toHTTPS:      staysInNginx,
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
