package haproxy

import (
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/test/must"
)

// callsWith returns a listen section for gRPC with some lines, and with options for its server.
func callsWith(lines, options string) string {
	return "listen g\n mode http\n bind :9000 proto h2\n " + lines + "\n server a 10.0.0.1:9000 proto h2 " + options + "\n"
}

func TestGRPCKeepsWhatOtherRequestsKeepOrHasANote(t *testing.T) {
	for _, c := range [][3]string{
		{"option forwardfor", "", "X-Forwarded-For: $proxy_add_x_forwarded_for"},
		{"option forwardfor except 10.1.0.0/16", "", "trust_forwarded: [10.1.0.0/16]"},
		{"http-request set-src hdr(x-forwarded-for) if { src 10.1.0.0/16 }", "", "trust_forwarded: [10.1.0.0/16]"},
		{"monitor-uri /up", "", "stricter than before: skipped, because a listener with protocol grpc has no health check path"},
		{"", "send-proxy", "stricter than before: mqedge sends no PROXY header"},
		{"timeout server 3s", "", "only times out at the deadline"},
		{"timeout server 3s # ExHook", "", "timeout: 3s"},
		{"server b 10.0.0.2:9000 proto h2 backup", "maxconn 2", "first gives them to a backup"},
		{"option httpchk GET /status", "check port 8080", "type: http"},
		{"", "check port 8080", "type: tcp"},
		{"option httpchk", "check port 9000", "a check of type grpc instead"},
	} {
		wantImport(t, callsWith(c[0], c[1]), c[2], "!looser")
	}
}

func sharedWith(rules string) string {
	return "defaults\n mode http\nfrontend f\n bind :80\n " + rules + "\n default_backend site\n" +
		"backend site\n server a 10.0.0.1:80\nbackend exhook\n server b 10.0.0.2:9000 proto h2\n"
}

func TestGRPCSharesAFrontendWithASite(t *testing.T) {
	const byType = "acl call req.hdr(content-type) -m beg application/grpc\n use_backend exhook if call"
	for rules, want := range map[string]string{
		"use_backend exhook if { path_beg /emqx. }": "- {protocol: grpc, path: /emqx.*, upstream: exhook} - {path: /emqx.*, refuse: true} " +
			"- {protocol: http, upstream: site}",
		byType: "- {protocol: grpc, path: /*, upstream: exhook} - {protocol: http, upstream: site}",
		byType + "\n http-request deny if call { src 128.0.0.0/1 }": "- {protocol: grpc, source: 128.0.0.0/1, refuse: true} - {protocol: grpc,",
		byType + "\n option forwardfor":                             "X-Forwarded-For: $proxy_add_x_forwarded_for",
	} {
		wantImport(t, sharedWith(rules), "protocol: auto", want, "!looser", "!has no servers")
	}
}

func TestHookServersThatAreLeftOutFailTheImport(t *testing.T) {
	text := "listen mqtt\n bind :1883\n server a 10.0.0.1:1883\nlisten exhook\n mode http\n bind :9000 proto h2\n server a /run/hooks.sock proto h2\n"
	result, err := importText(t, text, convert.Options{})
	must.Succeed(t, err)
	if len(result.LostBrokers) != 1 {
		t.Errorf("lost: %v; notes: %v", result.LostBrokers, result.Notes)
	}
}

func TestABackendOfAHookFrontendAndAnotherBecomesTwoUpstreams(t *testing.T) {
	const (
		api   = "frontend api\n bind :9100 proto h2\n default_backend workers\n"
		hooks = "frontend exhook\n bind :9000 proto h2\n default_backend workers\n"
	)
	for _, frontends := range []string{api + hooks, hooks + api} {
		text := "defaults\n mode http\n" + frontends + "backend workers\n server a 10.0.0.1:5001 proto h2\n"
		config := must.Value(importText(t, text, convert.Options{}))(t).Config
		for _, l := range config.Listeners {
			if got, want := config.Upstreams[l.Upstream].ExHook != nil, l.Bind[0] == "0.0.0.0:9000"; got != want {
				t.Errorf("the upstream for %s has exhook: %t, want %t, for\n%s", l.Bind[0], got, want, text)
			}
		}
		wantImport(t, text, "exhook: {} for port 9000", "!for port 9100")
	}
}

func TestAWebSiteWithHTTP2BesideGRPCIsReportedAsLost(t *testing.T) {
	const (
		isCall   = "{ req.hdr(content-type) -m beg application/grpc }"
		noRoute  = "stricter than before: no imported route leads to backend portal"
		backends = "\nbackend portal\n server a 10.0.0.1:8081 proto h2\nbackend calls\n server a 10.0.0.1:5001 proto h2\n" +
			"backend site\n server a 10.0.0.1:80\n"
	)
	for rules, want := range map[string]string{
		"use_backend calls if " + isCall + "\n default_backend portal":                                         noRoute,
		"use_backend portal unless " + isCall + "\n default_backend calls":                                     noRoute,
		"use_backend calls if " + isCall + "\n use_backend portal if { path_beg /app }\n default_backend site": noRoute,
		"use_backend portal if { hdr(upgrade) -i websocket }\n default_backend calls":                          noRoute,
		"use_backend calls if { path_beg /shop. }\n default_backend portal":                                    "If backend portal serves a web site",
	} {
		wantImport(t, "defaults\n mode http\nfrontend f\n bind :8080\n "+rules+backends, want, "!leads to backend calls")
	}
}
