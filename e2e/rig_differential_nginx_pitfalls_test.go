package e2e

import (
	"fmt"
	"slices"
	"strings"
)

// nginxPitfalls has generators for rules that nginx reads differently from how they look. Each writes small files of one kind, because
// among all the features of generateNginx few probes would meet such a rule.
func nginxPitfalls() map[string]func(nginxGenerator) {
	return map[string]func(nginxGenerator){
		"letter case":     nginxGenerator.letterCase,
		"families":        nginxGenerator.families,
		"mixed families":  nginxGenerator.mixedFamilies,
		"literal keys":    nginxGenerator.literalKeys,
		"empty variables": nginxGenerator.emptyVariables,
		"geo order":       nginxGenerator.geoOrder,
		"recursion":       nginxGenerator.recursion,
		"included lists":  nginxGenerator.includedLists,
	}
}

func (g nginxGenerator) letterCase() {
	g.paths = []string{"/admin", "/Admin", "/ADMIN", "/api", "/Api", "/aPi"}
	g.plainHTTP(func() {
		g.line(" server { listen 80; location / { proxy_pass http://web0; }")
		g.line("  location %s { %s; } }", g.pick("~ ^/[Aa]dmin", "~ ^/[Aa][Pp]i", "~ [Aa]dmin$", "~ (?si)^/api", "~ (?i)^/api", "~* ^/admin"),
			g.pick("deny all", "proxy_pass http://web1"))
		for _, action := range []string{"return 403", "proxy_pass http://web1"} {
			g.line(" server { listen 80; server_name %s; location / { %s; } }",
				g.pick("A.example.com", "a.example.com", ".A.Example.com", "*.EXAMPLE.com", `~^[Bb]\.Example\.com$`), action)
		}
	})
}

func (g nginxGenerator) families() {
	g.ipv6 = true
	g.plainHTTP(func() {
		if g.chance(25) {
			g.line(" set_real_ip_from %s; real_ip_header X-Forwarded-For; real_ip_recursive on;", g.pick("127.1.0.0/16", "::1"))
		}
		addresses, defaults := []string{"80", "[::]:80"}, []int{g.IntN(5), g.IntN(5)}
		for server := range 3 {
			g.line(" server {")
			omitted := g.IntN(4)
			for i, address := range addresses {
				if defaults[i] == server {
					g.listen(address, false, " default_server")
				} else if i != omitted {
					g.listen(address, false, "")
				}
			}
			g.line("  server_name %s; %s", g.pick("a.example.com", "b.example.com", "*.example.com", "_"),
				g.pick("", "", "allow 127.1.0.0/16; deny 0.0.0.0/0;", "deny ::/0;", "allow ::1; deny all;", "return 444;"))
			g.line("  location / { proxy_pass http://%s; } }", g.upstream("web"))
		}
	})
}

// mixedFamilies gives IPv6 to some of the servers of a file with several protocols.
func (g nginxGenerator) mixedFamilies() {
	g.ipv6, g.tls = true, g.chance(40)
	g.features["several servers"], g.features["several addresses"] = true, false
	if g.tls {
		g.http(overWebSocket, overHTTP, overGRPC)
	} else {
		g.http(overWebSocket, overHTTP)
	}
}

func (g nginxGenerator) literalKeys() {
	g.streamBy("map $remote_addr", g.entries("127.1.0.0/16", "127.2.0.1/32", "127.0.0.1", "::ffff:127.1.0.2", "0::1"))
}

func (g nginxGenerator) emptyVariables() {
	if g.tls = g.chance(50); g.tls {
		g.streamBy("map $ssl_preread_server_name", g.entries("a.example.com", `~^b\.`, g.pick(`""`, "~.*")))
		return
	}
	switch g.IntN(3) {
	case 0:
		g.streamBy("geo $proxy_protocol_addr", g.entries("127.1.0.0/16", g.pick("127.0.0.0/8", "128.0.0.0/1", "0.0.0.0/0")))
	case 1:
		g.streamBy("map $proxy_protocol_addr", g.entries(probeSources...))
	default:
		g.streamBy("split_clients "+g.pick("$ssl_server_name", "$proxy_protocol_addr"), "10% broker0; * broker1;")
	}
}

func (g nginxGenerator) geoOrder() {
	g.streamBy("geo", g.entries("127.1.0.0/16", "127.1.0.9/16", "0.0.0.0/0", "::/0", "127.2.0.1", "127.2.0.1/32", "::ffff:127.0.0.1"))
}

func (g nginxGenerator) recursion() {
	g.plainHTTP(func() {
		g.line(" set_real_ip_from 127.1.0.0/16; real_ip_header X-Forwarded-For; %s",
			g.pick("", "real_ip_recursive off;", "real_ip_recursive on;"))
		g.line(" server { listen 80; %s location / { proxy_pass http://web0; } }",
			g.pick("allow 198.51.100.9; deny all;", "deny 127.1.0.9;", "deny 198.51.100.9;", ""))
	})
	g.lastHop = "127.1.0.9"
}

func (g nginxGenerator) includedLists() {
	g.included["clients.list"], g.included["empty.list"] = g.entries(probeSources[1:]...), ""
	if g.chance(50) {
		g.streamBy("geo", "default broker0; include empty.list; include clients.list;")
	} else {
		g.streamBy("map $remote_addr", "127.0.0.1 broker0; include *.list;")
	}
}

// entries returns the content of a map or geo with some keys and a default, in random order.
func (g nginxGenerator) entries(keys ...string) string {
	lines := []string{fmt.Sprintf("default %s;", g.upstream("broker"))}
	for _, key := range keys {
		lines = slices.Insert(lines, g.IntN(len(lines)+1), fmt.Sprintf("%s %s;", key, g.pick("broker0", "broker1", `""`)))
	}
	return strings.Join(lines, " ")
}

// streamBy writes a stream server for IPv4 and IPv6 whose destination comes from a block such as a map.
func (g nginxGenerator) streamBy(head, entries string) {
	g.protocols, g.ips, g.port, g.ipv6 = []string{overMQTT}, frontendIPs, 1883, true
	g.line("stream {")
	g.upstreams("broker", mqttBackendPort)
	g.line(" %s $target { %s }\n server {", head, entries)
	if g.chance(30) {
		g.listen("[::]:1883", g.tls, " ipv6only=off")
	} else {
		g.listen("1883", g.tls, "")
		g.listen("[::]:1883", g.tls, "")
	}
	if g.tls {
		g.certificates()
		g.line("  ssl_preread %s;", g.pick("on", "off"))
	}
	if g.chance(25) {
		g.line("  %s", g.pick("allow ::1; deny ::/0;", "deny ::ffff:127.1.0.1;", "allow ::ffff:127.1.0.1; deny 127.1.0.0/16;"))
	}
	g.line("  proxy_pass $target;\n }\n}")
}

// plainHTTP writes an http block around some servers for port 80.
func (g nginxGenerator) plainHTTP(servers func()) {
	g.protocols, g.ips, g.port = []string{overHTTP}, frontendIPs, 80
	g.line("http {\n access_log off;")
	g.upstreams("web", webBackendPort)
	servers()
	g.line("}")
}
