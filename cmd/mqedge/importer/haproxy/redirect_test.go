package haproxy

import "testing"

func plainFrontend(rules string) string { return "frontend f\n mode http\n bind :80\n " + rules + "\n" }

func TestARedirectGetsOnlyTheRequestsThatHAProxyRedirects(t *testing.T) {
	const (
		redirect  = "redirect scheme https\n"
		denyAdmin = "http-request deny if { path_beg /admin }\n"
		both      = "routes: - {path: /admin*, refuse: true} - {redirect: https}"
	)
	for rules, want := range map[string]string{
		denyAdmin + "http-request " + redirect:                                      both,
		redirect + denyAdmin:                                                        both,
		"http-request " + redirect + denyAdmin:                                      "protocol: http redirect: https",
		"http-request " + redirect + "http-request deny if { src 10.0.0.1 }":        "!10.0.0.1/32",
		redirect + "tcp-request connection reject if { src 10.0.0.1 }":              "deny: [10.0.0.1/32]",
		redirect + "tcp-request connection expect-proxy layer4 if { src 10.0.0.1 }": "trust: [10.0.0.1/32]",
		redirect + "monitor-uri /up":                                                "health_path: /up",
		redirect + "http-request set-header X-A b":                                  "!X-A",
		"redirect location /login if { path /private }\n" + redirect:                "than before",
	} {
		wantImport(t, plainFrontend(rules), "redirect: https", want)
		wantImport(t, webWith(rules, ""), "redirect: https", want)
	}
}

func TestARedirectToAnotherURLGetsANote(t *testing.T) {
	for rule, want := range map[string]string{
		"redirect scheme https code 301":                                              "!is not imported",
		"redirect scheme https\n http-request set-path /a":                            "earlier rules have changed",
		"http-request set-header Host b.example\n http-request redirect scheme https": "earlier rules have changed",
		"http-request redirect scheme https\n http-request set-path /a":               "!earlier rules have changed",
		"redirect prefix https://%[hdr(host)]":                                        "stricter than before: mqedge cannot redirect in this way",
		"redirect scheme https drop-query":                                            "drop-query is not imported",
		"http-request redirect prefix https://%[hdr(host)] code 301 append-slash":     "append-slash is not imported",
		"http-request redirect scheme https set-cookie a=1 if { path_beg /a }":        "set-cookie is not imported",
		"http-request redirect location https://b.example/ if { src 10.0.0.1 }":       "stricter than before: mqedge cannot redirect in this way",
		"http-request redirect location https://%[hdr(host)]%[path]":                  "stricter than before: mqedge cannot redirect in this way",
	} {
		wantImport(t, webWith(rule, ""), want)
	}
}

func TestABackendThatAnswersWithoutServersGetsANote(t *testing.T) {
	const refused = "so its clients are refused"
	for rule, want := range map[string]string{
		"redirect scheme https":          refused,
		"http-request return status 200": refused,
		"stats uri /stats":               refused,
		"http-request return status 403": "!" + refused,
	} {
		wantImport(t, webWith("use_backend own if { path /a }", "")+"backend own\n "+rule+"\n", want)
	}
}
