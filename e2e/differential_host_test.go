package e2e

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

// TestLongAnImportSendsTheSameHost compares the Host or :authority that endpoints get. Each case is a server with its own port.
func TestLongAnImportSendsTheSameHost(t *testing.T) {
	t.Parallel()
	const (
		upgrade = "proxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade;"
		nginx   = `error_log stderr; events {} http { access_log off; upstream web_app { server 127.9.0.1:18083; }
			upstream brokers { server 127.9.0.1:8083; } upstream services { server 127.9.0.1:9001; } %s }`
		haproxy = "defaults\n mode http\n timeout connect 1m\n timeout client 1m\n timeout server 1m\n%s"
	)
	type server struct{ protocol, text string }
	cases := map[string][]server{"nginx": {
		{overHTTP, "location / { proxy_pass http://web_app; }"},
		{overHTTP, "location / { proxy_pass http://127.9.0.1:18083; }"},
		{overHTTP, "location / { proxy_pass http://127.9.0.1:80; }"},
		{overHTTP, "location / { proxy_pass http://127.9.0.1; proxy_set_header Host $proxy_host:$proxy_port; }"},
		{overHTTP, "location /mqtt { proxy_pass http://web_app; } location / { proxy_pass http://web_app; proxy_set_header Host other; }"},
		{overHTTP, "location /other { proxy_pass http://web_app; } location / { proxy_pass http://web_app; proxy_set_header Host $http_host; }"},
		{overHTTP, "proxy_set_header Host $host; location / { proxy_pass http://web_app; }"},
		{overHTTP, "proxy_set_header host $host:$server_port; location / { proxy_pass http://web_app; }"},
		{overHTTP, "server_name first.example edge.example; location / { proxy_pass http://web_app; proxy_set_header Host $server_name; }"},
		{overWebSocket, "location /mqtt { proxy_pass http://brokers; " + upgrade + " }"},
		{overWebSocket, "proxy_set_header Host $host; location /mqtt { proxy_pass http://127.9.0.1:8083; " + upgrade + " }"},
		{overWebSocket, "location /mqtt { proxy_pass http://brokers; proxy_set_header Host $http_host; " + upgrade + " }"},
		{overWebSocket, "location /mqtt { proxy_pass http://brokers; " + upgrade + " } location / { proxy_pass http://web_app; }"},
		{overGRPC, "location / { grpc_pass grpc://services; }"},
		{overGRPC, "location / { grpc_pass 127.9.0.1:9001; }"},
		{overGRPC, "location / { grpc_pass grpc://services; grpc_set_header Host inner.example; }"},
	}, "haproxy": {
		{overHTTP, "server one 127.9.0.1:18083"},
		{overHTTP, "http-request set-header Host inner.example\n server one 127.9.0.1:18083"},
		{overWebSocket, "server one 127.9.0.1:8083"},
	}}
	for _, o := range originals() {
		t.Run(o.name, func(t *testing.T) {
			t.Parallel()
			c := newComparison(t, o, "host")
			c.backends.serveWeb(t, c.host.listen("127.9.0.1:80"))
			file, form, servers := nginx, "server { listen %s%s; %s }\n", ""
			if o.name == "haproxy" {
				file, form = haproxy, "listen %[1]s\n bind %[1]s%s\n %s\n"
			}
			var probes []probe
			for i, s := range cases[o.name] {
				p := probe{protocol: s.protocol, source: "127.0.0.1", method: "GET", host: "Edge.example:8443", target: "/mqtt"}
				p.to = netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(9100+i))
				options := ""
				if s.protocol == overGRPC {
					p.method, p.target, options = "POST", "/some.Service/Call", " http2"
				}
				servers, probes = servers+fmt.Sprintf(form, p.to, options, s.text), append(probes, p)
			}
			notes, switchBack := c.importAndStart(t, fmt.Sprintf(file, servers))
			if strings.Contains(notes, "stricter than before") {
				t.Errorf("mqedge can express every case, but there is a note:\n%s", notes)
			}
			ids := c.prober.send(t, probes...)
			switchBack("")
			for i, p := range probes {
				if got, want := c.backends.delivery(ids[i]), c.deliver(t, p); got == nil || want == nil || got.host != want.host {
					t.Errorf("%s\nmqedge: %v\n%s: %v", cases[o.name][i].text, got, o.name, want)
				}
			}
		})
	}
}
