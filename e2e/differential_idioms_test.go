package e2e

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// idiom is a part of a configuration, with the paths that must reach the same backend with the same path before and after the import.
// Paths below /.well-known and /app are requested by plain HTTP, and the others by WebSocket.
type idiom struct{ text, served string }

func nginxIdioms() (frame string, all []idiom) {
	const broker, challenge = "proxy_pass http://127.9.0.1:8083", "/.well-known/acme-challenge/"
	frame = `error_log stderr crit; events {} http { access_log off; server { listen 127.8.0.1:80; proxy_http_version 1.1;
		proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade; %s } }`
	return frame, []idiom{
		{"location /ws { " + broker + "/mqtt; }", "/ws /ws/ /ws/a"},
		{"location /ws/ { " + broker + "/mqtt; }", "/ws/"},
		{"location = / { " + broker + "/mqtt; }", "/"},
		{"location = /ws { " + broker + "/mqtt/; }", "/ws"},
		{"location / { " + broker + "/mqtt; }", "/"},
		{"location / { " + broker + "/mqtt/; }", "/ /ws"},
		{"location = /ws { " + broker + "/mqtt; } location / { proxy_pass http://127.9.0.2:18083; }", "/ws /app"},
		{"location /ws { rewrite ^/ws(.*)$ /mqtt$1 break; " + broker + "; }", "/ws /ws/a"},
		{"location /ws { rewrite /ws/(.*) /$1 break; " + broker + "; }", "/ws /ws/mqtt /wsx"},
		{"location /ws { rewrite ^/ws/?$ /mqtt break; " + broker + "/other; }", "/ws /ws/ /ws/a"},
		{"location / { rewrite ^ /mqtt break; " + broker + "; } location /ws/a { deny all; }", "/ /ws /mqtt"},
		{"location ~ ^/ws/?$ { rewrite ^/(.*)$ /mqtt break; " + broker + "; }", "/ws /ws/"},
		{"set $h 127.9.0.1; location /ws { set $p 8083; proxy_pass http://$h:$p; }", "/ws /ws/a"},
		{"location /ws { set $up 127.9.0.1:8083; proxy_pass http://$up/mqtt; }", "/ws /wsx /ws/a"},
		{"location /ws { set $up 127.9.0.1:8083; proxy_pass http://$up$request_uri; }", "/ws /ws/a"},
		{"location /app { set $up 127.9.0.2:18083; proxy_pass http://$up/inner$request_uri; }", "/app /app/a"},
		{"location ~ ^/ws(/.*)$ { set $up 127.9.0.1:8083; proxy_pass http://$up/mqtt$1; }", "/ws/ /ws/a"},
		{"location ^~ " + challenge + " { proxy_pass http://127.9.0.2:18083; } location / { return 301 https://$host$request_uri; }", challenge + "a"},
		{"server_name a.example.com; location " + challenge + " { proxy_pass http://127.9.0.2:18083; } location / { return 301 https://a.example.com$request_uri; }", challenge + "a"},
	}
}

func haproxyIdioms() (frame string, all []idiom) {
	const (
		challenge = "/.well-known/acme-challenge/"
		certbot   = "acl acme path_beg " + challenge + "\n use_backend web if acme\n default_backend emqx_ws\n "
		broker    = "default_backend emqx_ws\n "
		own       = "\nbackend own_ws\n server a 127.9.0.1:8083\n "
	)
	frame = "global\n nbthread 1\n maxconn 100\ndefaults\n mode http\n timeout connect 1m\n timeout client 1m\n timeout server 1m\n" +
		"backend web\n server a 127.9.0.2:18083\nbackend emqx_ws\n server a 127.9.0.1:8083\nfrontend f\n bind 127.8.0.1:80\n %s\n"
	return frame, []idiom{
		{certbot + "redirect scheme https code 301 if !acme", challenge + "a"},
		{certbot + "http-request redirect scheme https if !{ ssl_fc } !acme", challenge + "a"},
		{certbot + "http-request redirect scheme https unless { ssl_fc } || { path_beg -i " + challenge + " }", challenge + "a"},
		{certbot + "http-request allow if acme\n http-request redirect scheme https", challenge + "a"},
		{certbot + "http-request redirect location https://%[hdr(host)]%[capture.req.uri] unless { url_beg /.well-known/ }", challenge + "a"},
		{certbot + "redirect scheme https if ! { path_dir acme-challenge }", challenge + "a"},
		{"use_backend web if { path_beg " + challenge + " }\n default_backend own_ws" + own + "redirect scheme https if !{ ssl_fc }", challenge + "a"},
		{broker + "http-request set-path /mqtt", "/ /ws /mqtt"},
		{broker + "http-request set-path /mqtt if { path /ws }\n http-request set-path /mqtt if { path / }", "/ /ws /ws/a /mqtt"},
		{broker + "http-request set-path /mqtt%[path]", "/ /ws"},
		{broker + `http-request replace-path ^/ws(/.*)?$ /mqtt\1` + "\n http-request deny if { path_beg /mqtt/a }", "/ws /ws/ /wsx /mqtt"},
		{"http-request set-path /mqtt if { path_beg /ws }\n use_backend emqx_ws if { path /mqtt }\n default_backend web", "/ws /ws/a /mqtt /app"},
		{"use_backend own_ws if { path_beg /ws }\n default_backend web" + own + "http-request set-path %[path,regsub(^/ws,/mqtt)]", "/ws /ws/a /app"},
		{"use_backend own_ws if { path_beg /ws/ }\n default_backend web" + own + `http-request replace-path ^/ws/(.*) /\1`, "/ws /ws/mqtt"},
		{"use_backend own_ws if { path /ws }" + own + "http-request set-path /mqtt", "/ws"},
	}
}

func TestLongImportedIdiomsServeSimulatedClientsTheSamePathsAsTheOriginal(t *testing.T) {
	t.Parallel()
	for _, o := range originals() {
		t.Run(o.name, func(t *testing.T) {
			t.Parallel()
			frame, idioms := map[string]func() (string, []idiom){"nginx": nginxIdioms, "haproxy": haproxyIdioms}[o.name]()
			c := newComparison(t, o, "idioms")
			for i, each := range idioms {
				if isSampled(i, 7) {
					t.Run(fmt.Sprint(i), func(t *testing.T) { c.runIdiom(t, fmt.Sprintf(frame, each.text), strings.Fields(each.served)) })
				}
			}
		})
	}
}

func (c *comparison) runIdiom(t *testing.T, text string, served []string) {
	dir := t.TempDir()
	conf, pidFile := filepath.Join(dir, c.name+".conf"), filepath.Join(dir, "pid")
	mustWrite(t, conf, []byte(text))
	config, notes, status := run(t, "import", c.name, conf)
	if status != 0 {
		t.Fatalf("%s\nimport exits with %d:\n%s", text, status, notes)
	}
	var probes []probe
	for path := range strings.FieldsSeq("/ /ws /ws/ /wsx /ws/a /ws/mqtt /wsx/ws/a /mqtt /mqtt/a /app /app/a /.well-known/acme-challenge/a") {
		p := probe{protocol: overWebSocket, source: "127.0.0.1", to: netip.MustParseAddrPort("127.8.0.1:80"), method: "GET", host: "a.example.com", target: path}
		if strings.HasPrefix(path, "/.well-known") || strings.HasPrefix(path, "/app") {
			p.protocol = overHTTP
		}
		probes = append(probes, p)
	}
	e := newEdge(t, config)
	c.host.adopt(e)
	e.launch()
	e.awaitReady()
	ids := c.prober.send(t, probes...)
	e.end()

	runOther(t, c.host.command(c.binary, c.args(conf, pidFile)...), pidFile)
	for i, id := range c.prober.send(t, probes...) {
		p, got, want := probes[i], c.backends.delivery(ids[i]), c.backends.delivery(id)
		gains := looser(p, got, want) != "" && looser(p, got, c.deliver(t, c.correct(p, got, want))) != ""
		if gains || slices.Contains(served, p.target) && (got == nil || got.target != want.target) {
			t.Errorf("%v\nmqedge: %v\n%s: %v", p, got, c.name, want)
		}
	}
	if t.Failed() {
		t.Logf("%s\n%s\n%s", text, notes, config)
	}
}
