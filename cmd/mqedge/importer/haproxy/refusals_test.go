package haproxy

import "testing"

// webWith is [withBackends] for a web site.
func webWith(rules, ofOther string) string {
	return "defaults\n mode http\nfrontend f\n bind :80\n " + rules + "\n default_backend main\nbackend main\n server a 10.0.0.1:80\n" +
		"backend other\n " + ofOther + "\n server b 10.0.0.2:80\nbackend empty\nbackend socket\n server s /run/app.sock\n"
}

func TestRulesAboutRequestsBecomeRoutes(t *testing.T) {
	const toOther = "use_backend other if { path_beg /emqx/ }"
	for _, c := range [][3]string{
		{"http-request deny if { path_beg /api } !{ src 10.0.0.0/8 }", "", "- {source: 10.0.0.0/8, path: /api*, upstream: main} - {path: /api*, refuse: true}"},
		{"http-request deny unless { path /status }", "", "- {exact_path: /status, upstream: main}"},
		{"http-request allow if { path /a/open }\n http-request deny if { path_beg /a/ }", "", "- {exact_path: /a/open, upstream: main} - {path: /a/*, refuse: true}"},
		{"http-request deny if { hdr(host) -i a.example } || { path_end .php }", "", "- {host: a.example, refuse: true} - {exact_path: /*.php, refuse: true}"},
		{"use_backend empty if { path_beg /x }", "", "- {path: /x*, refuse: true}"},
		{"use_backend socket if { path_beg /x }", "", "- {path: /x*, refuse: true}"},
		{"use_backend other if { hdr(host) a.example } !{ path_beg /x }", "", "- {host: a.example, path: /x*, upstream: main} - {host: a.example, upstream: other}"},
		{toOther, "http-request deny if { path_beg /emqx/api }", "- {path: /emqx/api*, refuse: true} - {path: /emqx/*, upstream: other}"},
		{toOther, `http-request replace-path /emqx/(.*) /\1`, "path: /emqx, upstream: other, strip_path: true"},
		{"redirect scheme https unless { path_beg /.well-known/ }", "", "- {path: /.well-known/*, upstream: main} - {redirect: https}"},
		{"acl tls ssl_fc\n redirect scheme https if !tls", "", "protocol: http redirect: https"},
		{"http-request set-path /mqtt if { path_beg /ws }", "", "- {exact_path: /ws*, upstream: main, strip_path: true, add_path: /mqtt}"},
		{"http-request set-header X-Real-IP %[src]", "", "X-Real-IP: $remote_addr"},
		{"http-request del-header X-Admin", "", `X-Admin: ""`},
		{toOther, "http-request del-header X-Admin", `upstream: other, request_headers: {X-Admin: ""}`},
	} {
		wantImport(t, webWith(c[0], c[1]), c[2], "!looser")
	}
}

func TestPathChangesThatRoutesCannotExpressBlockTheFrontend(t *testing.T) {
	wantImport(t, webWith("http-request set-path /a if { method POST }", ""), "looser than before: mqedge cannot change the path")
	wantImport(t, webWith("http-request set-path /a%[path]\n http-request set-path /b%[path]", ""), "looser than before: mqedge cannot change a path a second")
}

func TestGRPCServicesAndUserNamesCanBeRefused(t *testing.T) {
	wantImport(t, "listen g\n mode http\n bind :9000 proto h2\n http-request deny if { path_beg /shop.Admin/ }\n server a 10.0.0.1:9000 proto h2\n",
		"protocol: grpc", "{path: /shop.Admin/*, refuse: true}", "!looser")
	wantImport(t, listenWith("tcp-request content reject unless { req.payload(0,0),mqtt_field_value(connect,username) -m str a }"),
		"- {username: a, upstream: mqtt} - {refuse: true}", "!looser")
}

func TestADashboardBehindAFrontendInModeTCPIsImported(t *testing.T) {
	wantImport(t, "frontend f\n mode tcp\n bind :18083\n default_backend b\nbackend b\n mode http\n server a 10.0.0.1:18083\n", "protocol: http", "!looser")
}

func TestTwoCommonNamesAreMentionedIfTheNameIsUsed(t *testing.T) {
	dir := folder(t) + "/certs"
	text := "listen a\n bind :8883 ssl crt " + dir + "/both.pem ca-file " + dir + "/ca.pem verify required\n server a 10.0.0.1:1883"
	wantImport(t, text+" send-proxy-v2-ssl-cn\n", "two common names")
	wantImport(t, text+"\n", "!two common names")
}

func TestARefusedPeerIsNotTrustedToNameAnotherClient(t *testing.T) {
	const trust = "\n http-request set-src hdr(x-forwarded-for) if { src 10.0.0.0/8 }"
	for _, stage := range []string{"connection", "session", "content"} {
		wantImport(t, webWith("tcp-request "+stage+" reject if { src 10.128.0.0/9 }"+trust, ""), "trust_forwarded: [10.0.0.0/9]", "!looser")
	}
	wantImport(t, webWith("tcp-request content reject unless { path /a }"+trust, ""), "trust_forwarded: [10.0.0.0/8]")
}

func TestAnExceptedPeerCannotChooseItsRouteWithAHeader(t *testing.T) {
	const except, trust = "option forwardfor except 192.0.2.1\n ", "trust_forwarded: [192.0.2.1/32]"
	const deny, toOther = "http-request deny if { path_beg /int } { src 192.0.2.1 }", "use_backend other if { path_beg /int }"
	for _, text := range []string{
		webWith(except+deny, ""), webWith(except+toOther, deny), webWith(except+"use_backend other if { src 10.0.0.0/8 }", ""),
	} {
		wantImport(t, text, "except is skipped", "!trust_forwarded", "!looser")
	}
	wantImport(t, webWith(except+toOther, ""), trust, "!except is skipped")
	const setSource = "http-request set-src hdr(x-forwarded-for) if { src 192.0.2.1 }\n "
	wantImport(t, webWith(except+setSource+deny, ""), trust, "!except is skipped", "!looser")
}

func TestARouteThatRefusesAPeerBeforeItNamesAClientIsLooser(t *testing.T) {
	const trust = "\n http-request set-src hdr(x-forwarded-for) if { src 10.0.0.1 }"
	wantImport(t, webWith("http-request deny if { path /a } { src 10.0.0.1 }"+trust, ""), "looser than before: earlier rules")
	wantImport(t, webWith("http-request deny if { path /a } { src 10.0.0.2 }"+trust, ""), "!looser")
	wantImport(t, webWith("http-request deny if { path /a }\n http-request deny if { src 10.0.0.2 }"+trust, ""), "!looser")
}

func TestAnImportIsLooserIfEndpointsWouldSeeALocalProxyInsteadOfItsClients(t *testing.T) {
	const route = "\n use_backend other if { path_beg /api } { src 10.0.0.0/8 }"
	const except, remedy = "option forwardfor except 127.0.0.0/8\n ", "http-request set-src hdr(x-forwarded-for) if { src 127.0.0.1 }"
	wantImport(t, webWith(except+route, ""), "looser", remedy)
	wantImport(t, webWith(except+remedy+route, ""), "trust_forwarded: [127.0.0.1/32]", "!looser")
	wantImport(t, webWith("option forwardfor"+route, ""), "!looser")
	wantImport(t, webWith(except, ""), "trust_forwarded: [127.0.0.0/8]", "!looser")
}
