package nginx

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/cmd/mqedge/importer/golden"
	"github.com/mqedge/mqedge/internal/test/must"
)

// withUpgrades replaces UPGRADE by the directive that passes WebSockets on.
func withUpgrades(text string) string {
	return strings.ReplaceAll(text, "UPGRADE", "proxy_set_header Upgrade $http_upgrade;")
}

func TestOnlyAServerThatLeadsToABrokerIsReportedAsLost(t *testing.T) {
	const other = "stream { server { listen 2883; proxy_pass 10.0.0.1:1883; } }\n"
	site := func(location string) string { return "http { server { root /srv; " + location + " } }" }
	for text, lost := range map[string]bool{
		site("location /mqtt { proxy_pass http://10.0.0.1:7000; UPGRADE }"):                      true,
		site("location /ws { proxy_pass http://mosquitto:8080; UPGRADE }"):                       true,
		site("location /ws { set $to 10.0.0.1:8083; proxy_pass http://$to$uri; UPGRADE }"):       true,
		site("location / { if ($http_upgrade) { proxy_pass http://emqx:8083; } UPGRADE }"):       true,
		site("location /mqtt-ws { proxy_pass http://10.0.0.1:8000; UPGRADE }"):                   true,
		site("location /app { proxy_pass http://10.0.0.1:3000; }"):                               false,
		site("location /app { proxy_pass http://10.0.0.1:3000; deny all; UPGRADE }"):             false,
		"http { server { location /app { proxy_pass http://10.0.0.1:3000; UPGRADE } } }":         false,
		"stream { server { listen 7000; proxy_pass unix:/run/a; } }":                             true,
		"stream { server { listen 2883; listen 2884; proxy_pass 10.0.0.2:1883; } }":              true,
		"stream { server { listen 8883 ssl; proxy_pass 10.0.0.2:1883; } }":                       true,
		"stream { server { listen 14567 udp; proxy_pass emqx:14567; } }":                         true,
		"stream { server { listen 1883; listen 1883 udp; proxy_pass 10.0.0.2:1883; } }":          false,
		"stream { server { listen 5432; proxy_pass unix:/run/a; } }":                             false,
		"stream { server { listen 514 udp; proxy_pass 10.0.0.2:514; } }":                         false,
		"stream { server { listen 1883; listen [::]:1883; proxy_pass 10.0.0.2:1883; } }":         false,
		"http { server { listen 80; location /mqtt { proxy_pass http://emqx:8083; UPGRADE } } }": false,
	} {
		for accept, want := range map[string]bool{"nginx.conf:1": lost, "nginx.conf:2": false, convert.AcceptAll: false} {
			options := convert.Options{Accept: []string{convert.AcceptAll}, AcceptLeftOut: []string{accept}}
			result := must.Value(importText(t, other+withUpgrades(text), options))(t)
			if got := slices.Equal(result.LostBrokers, []string{"nginx.conf:2"}); got != want {
				t.Errorf("%s, accepting %s: lost %v, notes %v", text, accept, result.LostBrokers, result.Notes)
			}
		}
	}
}

func TestASiteThatIsLeftOutNamesTheLine(t *testing.T) {
	for line, want := range map[string]string{
		"root /srv;":                                                  "root at nginx.conf:2",
		"location /files { alias /srv; }":                             "alias in location /files at nginx.conf:2",
		"location /empty { }":                                         "location /empty at nginx.conf:2",
		"location /old { return 301 /new; }":                          "return in location /old at nginx.conf:2",
		"location /a { proxy_pass http://unix:/run/a; }":              "proxy_pass in location /a at nginx.conf:2 (proxy_pass points to a Unix socket",
		"location /a { proxy_pass http://10.0.0.1:1; auth_basic a; }": "auth_basic in location /a at nginx.conf:2",
	} {
		result, _ := importText(t, "http { server { location /app { proxy_pass http://10.0.0.1:3000; }\n"+line+" } }", convert.Options{})
		if !slices.ContainsFunc(result.Notes, func(n convert.Note) bool { return strings.Contains(n.Text, "left out, because of "+want) }) {
			t.Errorf("%s: %v", line, result.Notes)
		}
	}
}

func TestLocationsGetMQTTOnlyWithClearEvidence(t *testing.T) {
	const app = "location /app { proxy_pass http://10.0.0.1:3000; } "
	for text, want := range map[string]string{
		"location /mqtt { proxy_pass http://10.0.0.1:7000; UPGRADE }":                                                                     "mqtt_ws",
		"location /ws { proxy_pass http://10.0.0.1:8083; UPGRADE }":                                                                       "mqtt_ws",
		"location / { rewrite ^ /mqtt break; proxy_pass http://10.0.0.1:7000; UPGRADE }":                                                  "mqtt_ws",
		"location / { proxy_pass http://emqx:8083; UPGRADE }":                                                                             "mqtt_ws",
		"location / { proxy_pass http://10.0.0.1:8083; UPGRADE }":                                                                         "http",
		"location /zigbee2mqtt/ { proxy_pass http://10.0.0.1:8080; UPGRADE }":                                                             "http",
		app + "location /mqtt { proxy_pass http://10.0.0.1:8083; UPGRADE } location /alive { return 200; } location /v { return 200 1; }": "auto",
	} {
		result := must.Value(importText(t, withUpgrades("http { server { "+text+" } }"), convert.Options{}))(t)
		for _, l := range result.Config.Listeners {
			if l.Protocol != want {
				t.Errorf("%s: the protocol is %s, want %s", text, l.Protocol, want)
			}
		}
	}
}

func TestABrokerThatIsImportedAsHTTPKeepsItsTimeout(t *testing.T) {
	text := withUpgrades("http { server { location /ws { proxy_pass http://mosquitto:9001; proxy_read_timeout 1h; UPGRADE } } }")
	result := must.Value(importText(t, text, convert.Options{}))(t)
	if l := result.Config.Listeners["http"]; l == nil || l.IdleTimeout != time.Hour {
		t.Errorf("%s%v", result.YAML, result.Notes)
	}
}

func TestAServerThatIsLeftOutGetsOneNote(t *testing.T) {
	text := withUpgrades("stream { server { listen 2883; proxy_pass 10.0.0.1:1883; } }\n" +
		"http {\nserver { root /srv; location /mqtt { proxy_pass http://broker:9001; UPGRADE } } }")
	notes := must.Value(importText(t, text, convert.Options{}))(t).Notes
	notes = slices.DeleteFunc(notes, func(n convert.Note) bool { return n.Line != 3 })
	if len(notes) != 1 || !strings.HasPrefix(notes[0].Text, "left out, because of root") ||
		!strings.HasSuffix(notes[0].Text, "--accept-left-out=nginx.conf:3") || strings.Contains(notes[0].Text, "EMQX") {
		t.Error(notes)
	}
}

func TestTheTableOfPortsSaysWhatDiffers(t *testing.T) {
	const text = `stream {
		server {
			listen 1883;
			listen 8883 ssl;
			ssl_certificate a.pem;
			ssl_certificate_key a.key;
			proxy_pass 10.0.0.1:1883;
		} }`
	const want = `PORT  SERVED     NOTES
1883  as before  -
8883  as before  -
`
	if got := convert.PortTable(must.Value(importText(t, text, convert.Options{}))(t).Ports); got != want {
		t.Error(got)
	}
}

func TestOnlyAPortThatLosesAFeatureIsServedDifferently(t *testing.T) {
	const transparent = "proxy_bind $remote_addr transparent;"
	for _, c := range []struct{ outer, first, want, remedy string }{
		{"", "proxy_upload_rate 1k;", "1 differently without proxy_upload_rate; 2 as before", "bytes_rate"},
		{"", "proxy_download_rate 1k;", "1 differently without proxy_download_rate; 2 as before", "receive faster"},
		{"", transparent, "1 differently without transparent proxy_bind; 2 as before", "send_proxy"},
		{"", "health_check;", "1 differently without health_check; 2 as before", "health.active"},
		{"proxy_upload_rate 1k;", "proxy_upload_rate 0;", "1 as before; 2 differently without proxy_upload_rate", "bytes_rate"},
		{transparent, "proxy_bind off;", "1 as before; 2 differently without transparent proxy_bind", "send_proxy"},
		{"ssl_stapling on;", "proxy_session_drop off; tcp_nodelay on;", "1 as before; 2 as before", ""},
	} {
		t.Run(c.outer+c.first, func(t *testing.T) {
			text := "stream { " + c.outer + " server { listen 1; proxy_pass a:1883; " + c.first + " } server { listen 2; proxy_pass a:1883; } }"
			golden.Ports(t, must.Value(importText(t, text, convert.Options{}))(t), c.want, c.remedy)
		})
	}
}
