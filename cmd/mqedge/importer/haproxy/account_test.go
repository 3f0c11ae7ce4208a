package haproxy

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/cmd/mqedge/importer/golden"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestOnlyAFrontendThatLeadsToABrokerIsReportedAsLost(t *testing.T) {
	const (
		other    = "listen other; bind :2883; server a 10.0.0.1:1883;"
		rewrites = "frontend f; mode http; bind :80; http-request set-query a=1; default_backend w; backend w; mode http;"
	)
	for text, lost := range map[string]bool{
		rewrites + "server a mosquitto:9001":                        true,
		rewrites + "server a 10.0.0.1:3000":                         true,
		rewrites + "server a 10.0.0.1:9000 proto h2":                false,
		"listen l; bind abns@inner; server a 10.0.0.1:1883":         true,
		"listen l; bind :1883; server a /run/broker.sock":           true,
		"listen l; bind :5432; server a /run/database.sock":         false,
		"listen l; bind :1883; disabled; server a 10.0.0.1:1883":    false,
		"frontend f; bind :1883; default_backend in_another_file":   true,
		"listen stats; mode http; bind :8404; stats enable":         false,
		"listen l; mode http; bind :80; server a 10.0.0.1:3000":     false,
		"listen l; bind :1883; bind /run/a; server a 10.0.0.1:1883": false,
		"frontend f; bind :80; use_backend m if { req.payload(0,0),mqtt_is_valid }; default_backend w;" +
			"backend m; server a 10.0.0.1:1883; backend w; server a 10.0.0.1:8083": true,
	} {
		result := must.Value(importText(t, strings.ReplaceAll(other+text, ";", "\n"), acceptingAll()))(t)
		if got := slices.Equal(result.LostBrokers, []string{"haproxy.cfg:4"}); got != lost {
			t.Errorf("%s: lost %v, notes %v", text, result.LostBrokers, result.Notes)
		}
	}
}

func TestBrokersBehindAComputedOrUnknownBackendAreReportedAsLost(t *testing.T) {
	const (
		other    = "listen other; bind :2883; server a 10.0.0.1:1883; frontend f;"
		backends = "; backend site_a; server a 10.0.0.2:8883; backend site_b; server a 10.0.0.3:8883; backend web_a; server a 10.0.0.4:443;" +
			"backend ws_a; mode http; server a 10.0.0.2:8083; backend exhook_a; mode http; server a 10.0.0.5:9000 proto h2"
		toB = "use_backend site_b if { req.ssl_sni b };"
	)
	byALPN := "use_backend %[req.ssl_alpn,map(" + fileWith(t, "mqtt site_a\n") + ")]"
	for text, lost := range map[string]bool{
		"bind :8883; use_backend site_%[req.ssl_sni,lower]":              true,
		"bind :1883; use_backend elsewhere_%[src]":                       true,
		"bind :1883; use_backend elsewhere_%fp":                          true,
		"bind :1883; use_backend %[src,map_ip(missing.map)]":             true,
		"bind :1883; use_backend in_another_file if { src 10.0.0.0/8 }":  true,
		"bind :8080; use_backend site_%[req.ssl_sni]":                    true,
		"bind :8883;" + toB + "use_backend site_%[req.ssl_sni]":          true,
		"bind :8883;" + toB + byALPN:                                     true,
		"bind :80; mode http; use_backend ws_%[hdr(host)]":               true,
		"bind :8083; mode http; use_backend elsewhere_%[hdr(host)]":      true,
		"bind :9000 proto h2; mode http; use_backend exhook_%[hdr(x-a)]": true,
		"bind :5432; use_backend database_%[src]":                        false,
		"bind :80; mode http; use_backend elsewhere_%[hdr(host)]":        false,
		"bind :443;" + toB + "use_backend web_%[req.ssl_sni]":            false,
	} {
		result := must.Value(importText(t, strings.ReplaceAll(other+text+backends, ";", "\n"), convert.Options{}))(t)
		if got := slices.Equal(result.LostBrokers, []string{"haproxy.cfg:4"}); got != lost {
			t.Errorf("%s: lost = %v, want the frontend: %t; notes: %v", text, result.LostBrokers, lost, result.Notes)
		}
	}
}

func TestTheProtocolFollowsFromWhatRulesEvaluate(t *testing.T) {
	const field = "req.payload(0,0),mqtt_field_value(connect,username)"
	for text, want := range map[string]string{
		"server a 10.0.0.1:7000; description mqtt_is_valid":                                                "tcp",
		"server a 10.0.0.1:7000; log-format %[" + field + "]":                                              "tcp",
		"server a 10.0.0.1:7000; stick on " + field:                                                        "mqtt",
		"server a 10.0.0.1:9001; stick on " + field:                                                        "tcp",
		"server a 10.0.0.1:9001; acl ok req.payload(0,0),mqtt_is_valid":                                    "tcp",
		"server a 10.0.0.1:9001; acl ok req.payload(0,0),mqtt_is_valid; tcp-request content reject if !ok": "mqtt",
		"server ssl 10.0.0.1:8883":                                                                         "tcp",
		"mode http; server a emqx:8084 ssl verify none alpn h2,http/1.1":                                   "mqtt_ws",
		"mode http; server a 10.0.0.1:9000 ssl verify none alpn h2":                                        "grpc",
	} {
		options := convert.Options{Accept: []string{convert.AcceptAll}}
		result := must.Value(importText(t, strings.ReplaceAll("listen l; bind :7000;"+text, ";", "\n"), options))(t)
		for _, l := range result.Config.Listeners {
			if l.Protocol != want {
				t.Errorf("%s: the protocol is %s, want %s", text, l.Protocol, want)
			}
		}
	}
}

func TestABrokerThatIsImportedAsHTTPKeepsItsTimeout(t *testing.T) {
	text := strings.ReplaceAll("defaults; mode http; timeout client 30s; frontend f; bind :80; use_backend b if { path_beg /ws }; default_backend w;"+
		"backend w; server a 10.0.0.1:3000; backend b; timeout tunnel 1h; server a mosquitto:9001", ";", "\n")
	result := must.Value(importText(t, text, convert.Options{}))(t)
	if l := result.Config.Listeners["http"]; l == nil || l.IdleTimeout != time.Hour {
		t.Errorf("%s%v", result.YAML, result.Notes)
	}
}

func TestAPortThatIsNotServedNamesItsFrontend(t *testing.T) {
	text := strings.ReplaceAll("defaults; maxconn 9; listen l; bind :1883; server a 10.0.0.1:1883;"+
		"listen stats; mode http; bind :8404; stats enable", ";", "\n")
	result := must.Value(importText(t, text, convert.Options{}))(t)
	if table := convert.PortTable(result.Ports); !strings.Contains(table, "8404  not at all   haproxy.cfg:6: listen\n") {
		t.Error(table)
	}
}

func TestOnlyAPortThatLosesAFeatureIsServedDifferently(t *testing.T) {
	for _, c := range []struct{ global, server, want, remedy string }{
		{"maxconnrate 9", "", "1 differently without maxconnrate; 2 differently without maxconnrate", "connect_rate"},
		{"maxsessrate 9", "", "1 differently without maxsessrate; 2 differently without maxsessrate", "connect_rate"},
		{"maxsslrate 9", "", "1 as before; 2 differently without maxsslrate", "tls.full_handshakes"},
		{"", "slowstart 9s", "1 differently without slowstart; 2 as before", "slow_start"},
		{"maxconnrate 0; nbthread 4", "slowstart 0", "1 as before; 2 as before", ""},
	} {
		t.Run(c.global+c.server, func(t *testing.T) {
			text := "global;" + c.global + "; listen a; bind :1; server a a:1883 " + c.server + "; listen b; bind :2 ssl crt a.pem; server a a:1883"
			golden.Ports(t, must.Value(importText(t, strings.ReplaceAll(text, ";", "\n"), convert.Options{}))(t), c.want, c.remedy)
		})
	}
}

func TestAComputedNameInModeHTTPHidesNoBrokerInModeTCP(t *testing.T) {
	text := strings.ReplaceAll("frontend m; bind :1883; default_backend emqx; backend emqx; server a 10.0.0.1:1883;"+
		"frontend w; mode http; bind :80; use_backend web if { path_beg /a }; use_backend %[req.hdr(host),lower];"+
		"backend web; mode http; server a 10.0.0.1:3000", ";", "\n")
	result := must.Value(importText(t, text, acceptingAll()))(t)
	if strings.Contains(strings.Join(result.Messages(true), " "), "reach a broker") {
		t.Error(result.Notes)
	}
}
