package haproxy

import (
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/cmd/mqedge/importer/golden"
	"github.com/mqedge/mqedge/internal/test/must"
)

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
		"redirect location /login if { path /private }\n" + redirect:                "may redirect requests",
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

func TestAnInexactRuleDoesNotLeaveOutAListenerThatOnlyRedirects(t *testing.T) {
	for _, rule := range []string{
		"redirect prefix https://a.example code 301 if { hdr(host) -i www.a.example }",
		"http-request deny if { hdr_sub(user-agent) -i bot }",
		"http-request track-sc0 src\n http-request deny if { sc_http_req_rate(0) gt 200 }",
		"http-request deny if { src -f " + fileWith(t, "192.0.2.1\n") + " } { path_beg /admin }",
		"http-request lua.check",
	} {
		t.Run(rule, func(t *testing.T) {
			text := plainFrontend(rule + "\n redirect scheme https")
			golden.Ports(t, must.Value(importText(t, text, convert.Options{}))(t), "80 differently without this rule", "may redirect requests")
			wantImport(t, text, "redirect: https", "!HAProxy refuses some")
			wantImport(t, text+"listen next\n mode http\n bind :81\n server a a:80\n "+rule+"\n", "looser than before")
			wantImport(t, webWith("bind :443 ssl crt c.pem\n "+rule+"\n redirect scheme https if !{ ssl_fc }", ""), "looser than before")
		})
	}
}

func TestAReturnRuleIsNotLostWithoutANote(t *testing.T) {
	const ok = "http-request return status 200 "
	for rules, want := range map[string][]string{
		ok + "lf-string %[path].KEY if { path_beg /.well-known/acme-challenge/ }": {"!health_path", ownAnswerNote},
		ok + "if { path /a }\n " + ok + "if { path /b }":                          {"health_path: /a", "{exact_path: /b, refuse: true}", ownAnswerNote},
		ok + "if { path_beg /up }":                                                {"health_path: /up", "{path: /up*, refuse: true}", "longer ones are refused", "!" + ownAnswerNote},
		ok + "file robots.txt if { path /robots.txt }":                            {"sends its own response"},
		ok + "string hello if { path /a }":                                        {"sends its own response"},
		ok + "string OK if { path /up }":                                          {"health_path: /up", "!sends its own response", "!refuse"},
		ok + "if { src 10.0.0.1 }":                                                {ownAnswerNote},
		"http-request return status 403 if { src 10.0.0.1 }":                      {"!" + ownAnswerNote},
	} {
		wantImport(t, plainFrontend(rules+"\n redirect scheme https"), want...)
		wantImport(t, webWith(rules, ""), want...)
	}
}
