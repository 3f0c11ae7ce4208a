package haproxy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// withBackends returns a frontend that leads to main, unless its rule chooses other.
func withBackends(rule, ofMain, ofOther string) string {
	return fmt.Sprintf("frontend f\n bind :1883\n %s\n default_backend main\nbackend main\n %s\n server a 10.0.0.1:1883\n"+
		"backend other\n %s\n server b 10.0.0.2:1883\n", rule, ofMain, ofOther)
}

// wantImport imports a text, and looks for parts of the result and of its notes. Those that begin with ! must not be there.
func wantImport(t *testing.T, text string, parts ...string) {
	t.Helper()
	result, err := importText(t, text, acceptingAll())
	must.Succeed(t, err)
	got := strings.Join(strings.Fields(fmt.Sprintf("%s %v", result.YAML, result.Notes)), " ")
	for _, part := range parts {
		if words, absent := strings.CutPrefix(part, "!"); strings.Contains(got, words) == absent {
			t.Errorf("want %q for\n%s\ngot %s", part, text, got)
		}
	}
}

func TestACanaryDoesNotGetAllClients(t *testing.T) {
	for _, condition := range []string{"rand(100) lt 10", "rand(10) eq 0", "src,crc32,mod(100) lt 5"} {
		wantImport(t, withBackends("use_backend other if { "+condition+" }", "", ""), "upstream: main", "!upstream: other", "a route with share")
	}
}

func TestTheRulesOfABackendApplyToItsClientsAlone(t *testing.T) {
	const (
		gateways = "use_backend other if { req.payload(0,0),mqtt_field_value(connect,client_identifier) -m beg gw- }"
		reject   = "tcp-request content reject if { src 192.0.2.0/24 }"
	)
	wantImport(t, withBackends(gateways, "", reject), "!deny",
		"- {source: 192.0.2.0/24, client_id: gw-*, refuse: true} - {client_id: gw-*, upstream: other}")
	wantImport(t, withBackends(gateways, reject, ""), "!deny",
		"- {client_id: gw-*, upstream: other} - {source: 192.0.2.0/24, refuse: true}")
	wantImport(t, withBackends("", reject, ""), "deny: [192.0.2.0/24]")
	wantImport(t, withBackends(gateways, "", "tcp-request content reject if { src_conn_rate gt 9 }"), "so it serves them")
	wantImport(t, withBackends(gateways, "", "tcp-request content reject unless { var(sess.ok) -m found }"),
		"looser than before: HAProxy accepts only some clients")
	wantImport(t, withBackends(gateways, "", "tcp-request content reject if { src_conn_cur gt 9 }"), "set max_connections_per_ip")
}

func TestAWebSocketListenerDoesNotOfferHTTP2(t *testing.T) {
	wantImport(t, "listen ws\n mode http\n bind :8084 ssl crt "+folder(t)+"/certs/both.pem alpn h2,http/1.1\n server a emqx_ws:8083\n",
		"protocol: mqtt_ws", "alpn: [http/1.1, any]")
}

func TestAHostMayAlsoBeListedWithItsPort(t *testing.T) {
	wantImport(t, "defaults\n mode http\nfrontend f\n bind :80\n use_backend b if { hdr(host) -i a.example a.example:80 }\n"+
		" default_backend c\nbackend b\n server b 10.0.0.1:18083\nbackend c\n server c 10.0.0.1:80\n", "{host: a.example, upstream: b}")
}

func TestAStrippedPrefixLosesOnlyThePathsThatContinueItsSegment(t *testing.T) {
	wantImport(t, "listen l\n mode http\n bind :80\n http-request replace-path ^/mqtt(.*) /\\1\n server a 10.0.0.1:9001\n",
		"{path: /mqtt, upstream: l, strip_path: true}", "paths such as /mqttx, which the original turns into /x, are refused", "!add_path:")
}

func TestASkippedRuleGetsANoteOnlyIfItsClientsCanGoElsewhere(t *testing.T) {
	const (
		skipped = "use_backend main if { req.ssl_alpn mqtt }\n "
		noNote  = "!sends to main"
	)
	for rules, want := range map[string][]string{
		skipped:                                 {noNote, "!than before"},
		"use_backend main if { rand(10) eq 0 }": {noNote, "!than before"},
		skipped + "use_backend main if { src 10.0.0.0/8 }":    {noNote, "!than before"},
		"use_backend other if { src 10.0.0.0/8 }\n" + skipped: {noNote, "!than before"},
		skipped + "use_backend other if { rand(10) eq 0 }":    {noNote, "sends to other go to main"},
		skipped + "use_backend other if { src 10.0.0.0/8 }":   {"looser than before", "sends to main are routed by the later rules"},
		skipped + "use_backend other":                         {"looser than before", "sends to main go to other"},
		skipped + "use_backend missing if { src 10.0.0.0/8 }": {noNote, "cfg:3: use_backend: stricter than before"},
	} {
		wantImport(t, withBackends(rules, "", ""), want...)
	}
	wantImport(t, strings.Replace(withBackends(skipped, "", ""), "default_backend main", "use_backend main if { src 10.0.0.0/8 }", 1),
		"stricter than before", "sends to main are routed by the later rules")
}
