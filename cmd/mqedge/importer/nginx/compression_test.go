package nginx

import (
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/cmd/mqedge/importer/golden"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestTheImportNamesTheListenersThatLoseCompression(t *testing.T) {
	const (
		upgrade = "proxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade;"
		strip   = `proxy_set_header sec-websocket-extensions "";`
		passOn  = "proxy_set_header Sec-WebSocket-Extensions $http_sec_websocket_extensions;"
		noHeads = "proxy_pass_request_headers off;"
		web     = "location / { proxy_pass http://10.0.0.1:80; " + upgrade + " }"
	)
	broker := func(directives string) string {
		return "location /mqtt { proxy_pass http://emqx:8083; " + directives + " }"
	}
	site := func(body string) string { return "http { server { listen 80; " + body + " } }" }
	for text, want := range map[string]string{
		"stream { server { listen 8083; proxy_pass emqx:8083; } }": "mqtt_ws",
		site(broker(upgrade)):                                      "mqtt_ws",
		site(broker(upgrade + noHeads + passOn)):                   "mqtt_ws",
		site(broker(upgrade) + web):                                "auto",
		site(broker(upgrade+strip) + web):                          "",
		site(broker(upgrade + strip)):                              "",
		site(upgrade + strip + broker("")):                         "",
		site(broker(upgrade + noHeads)):                            "",
		site(broker("")):                                           "",
		site(web):                                                  "",
		"stream { server { listen 8084; proxy_pass emqx:8084; } }": "",
		"stream { server { listen 1883; proxy_pass emqx:1883; } }": "",
	} {
		golden.Compression(t, text, must.Value(importText(t, text, convert.Options{Accept: []string{convert.AcceptAll}}))(t), want)
	}
}

func TestAListenerThatIsLeftOutOrGetsProtocolTCPLosesNoCompression(t *testing.T) {
	const ws, mqtt = "server { listen 8083; proxy_pass emqx:8083;", "server { listen 1883; proxy_pass emqx:1883;"
	for text, o := range map[string]convert.Options{
		"stream { " + ws + " frobnicate on; } " + mqtt + " } }": {},
		"stream { " + ws + " } }":                               {Protocol: "tcp"},
	} {
		golden.Compression(t, text, must.Value(importText(t, text, o))(t), "")
	}
}
