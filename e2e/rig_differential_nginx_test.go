package e2e

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// nginxGenerator writes a configuration with either a stream block or an http block.
type nginxGenerator struct{ *generator }

// beginNginx writes what every configuration has.
func beginNginx(base *generator) nginxGenerator {
	base.line("%s\nerror_log stderr crit;\nevents {}", loadStream())
	return nginxGenerator{base}
}

func generateNginx(base *generator) {
	g := beginNginx(base)
	g.tls, g.proxyProtocol = g.chance(30), g.chance(10)
	switch n := g.IntN(12); {
	case n < 2:
		g.stream()
	case n < 5:
		g.http(overHTTP, overHTTP, overHTTP, overWebSocket)
	case n < 8:
		g.http(overWebSocket, overWebSocket, overHTTP)
	case n < 10:
		g.http(overGRPC)
	default:
		g.tls = true // Without TLS, nginx before 1.25.1 serves only one version of HTTP at an address.
		g.http(g.pick(overHTTP, overWebSocket), overHTTP, overGRPC, overGRPC)
	}
}

func (g nginxGenerator) stream() {
	g.protocols = []string{overMQTT}
	backendPort, passthrough := mqttBackendPort, g.tls && g.chance(40)
	switch {
	case passthrough:
		g.port, backendPort = 8883, tlsBackendPort
	case g.chance(30):
		g.port, backendPort = 7000, tcpBackendPort
	case g.tls:
		g.port = 8883
	default:
		g.port = 1883
	}
	g.line("stream {")
	g.upstreams("broker", backendPort)
	g.addressRules(" ", 40)
	sni := "$ssl_server_name"
	if passthrough {
		sni = "$ssl_preread_server_name"
	}
	g.streamMap(sni)
	for _, address := range g.listenAddresses() {
		g.line(" server {")
		g.listen(address, g.tls && !passthrough, "")
		if passthrough {
			g.line("  ssl_preread on;")
		} else if g.tls {
			g.certificates()
		}
		g.realIP("")
		g.addressRules("  ", 80)
		switch {
		case g.sometimes("return", 10):
			g.line("  return closed;")
		case g.features["map"]:
			g.line("  proxy_pass $target;")
		default:
			g.line("  proxy_pass %s;", g.destination("  ", "broker"))
		}
		g.line(" }")
	}
	g.line("}")
}

// streamMap may define $target. An empty value refuses the client.
func (g nginxGenerator) streamMap(sni string) {
	if !g.uses("map", 50) {
		return
	}
	var keys []string
	switch {
	case g.tls && g.chance(60):
		g.line(" map %s $target {\n  hostnames;", sni)
		keys = []string{"a.example.com", "*.example.com", "*.a.example.com", "a.example.*", `~^b\.`}
	case g.tls && g.chance(50):
		g.line(" map $ssl_client_s_dn $target {")
		keys = []string{"CN=admin", "~CN=dev"}
	default:
		g.line(" geo $target {")
		keys = ruleNetworks
	}
	for _, key := range append([]string{"default"}, keys...) {
		if g.chance(55) {
			g.line("  %s %s;", key, g.pick("broker0", "broker1", `""`))
		}
	}
	g.line(" }")
}

func (g nginxGenerator) http(protocols ...string) {
	g.protocols, g.port = protocols, 80
	if g.tls {
		g.port = 443
	}
	g.line("http {\n access_log off;")
	if slices.Contains(protocols, overGRPC) {
		g.upstreams("service", grpcBackendPort)
	}
	if protocols[0] != overGRPC {
		g.upstreams("web", webBackendPort)
		g.upstreams("emqx_ws", webSocketBackendPort)
	}
	g.protection(" ", 25)
	for _, address := range g.listenAddresses() {
		names := []string{"a.example.com", "b.example.com", "*.example.com", ".a.example.com", "a.example.*", "_", `~^[ab]\.example\.com$`}
		g.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		count := 1
		if g.uses("several servers", 40) && !g.features["several addresses"] {
			count = 2 + g.IntN(2)
		}
		defaultServer := g.IntN(2 * count) // In half of the cases, no server is marked.
		for i, name := range names[:count] {
			g.server(address, name, i == defaultServer)
		}
	}
	g.line("}")
}

func (g nginxGenerator) server(address, name string, isDefault bool) {
	g.line(" server {")
	defer g.line(" }")
	options := ""
	if slices.Contains(g.protocols, overGRPC) {
		options += " http2"
	}
	if isDefault {
		options += " default_server"
	}
	g.listen(address, g.tls, options)
	if g.ipv6 && strings.HasPrefix(address, "0.0.0.0:") && g.chance(60) {
		g.listen(fmt.Sprint("[::]:", g.port), g.tls, strings.TrimSuffix(options, " default_server"))
	}
	g.line("  server_name %s;", name)
	if g.tls {
		g.certificates()
	}
	g.realIP(g.pick("X-Forwarded-For", "X-Forwarded-For", "X-Real-IP"))
	if g.features["several servers"] && g.chance(20) {
		g.line("  return %s;", g.pick("444", "403", "301 https://$host$request_uri"))
		return
	}
	g.protection("  ", 40)
	g.conditionalReturn("  ")
	if g.chance(75) {
		g.location("  ", "", "/")
	}
	seen := map[string]bool{}
	for range 1 + g.IntN(3) {
		modifier, path := g.pick("", "", "", "= ", "^~ "), g.rulePath()
		if g.sometimes("regular expressions", 20) {
			modifier, path = g.pick("~ ", "~* "), g.pick("^"+regexp.QuoteMeta(path), "^"+regexp.QuoteMeta(path)+"$", `\.php$`, "^/(api|admin)/", "Delete")
		}
		if key := strings.TrimPrefix(modifier, "^~ ") + path; !seen[key] {
			seen[key] = true
			g.location("  ", modifier, path)
		}
	}
}

func (g nginxGenerator) location(outer, modifier, path string) {
	g.line("%slocation %s%s {", outer, modifier, path)
	defer g.line("%s}", outer)
	indent, isRegexp := outer+" ", strings.HasPrefix(modifier, "~")
	if path != "/" && g.chance(35) {
		g.line("%s%s;", indent, g.pick("deny all", "deny all", "return 403", "return 404", "internal"))
		if g.chance(70) {
			return
		}
	} else {
		g.protection(indent, 50)
		g.conditionalReturn(indent)
	}
	if g.sometimes("limit_except", 6) {
		g.line("%slimit_except %s { allow %s; deny all; }", indent, g.pick("GET", "GET POST"), g.pick(ruleNetworks...))
	}
	g.pass(indent, path, isRegexp)
	if modifier == "" && outer == "  " && g.sometimes("nested locations", 12) {
		inner := strings.TrimSuffix(path, "/") + "/x"
		g.paths = append(g.paths, inner)
		g.location(indent, g.pick("", "= "), inner)
	}
}

func (g nginxGenerator) pass(indent, path string, isRegexp bool) {
	switch {
	case g.protocols[0] == overGRPC, g.sharesWithCalls() && (strings.Contains(path, "shop") || g.chance(30)):
		g.line("%sgrpc_pass grpc://%s;", indent, g.destination(indent, "service"))
	case g.protocols[0] == overWebSocket && (!g.uses("site next to WebSocket", 50) || path != "/" && g.chance(60)):
		to, uri := g.destination(indent, "emqx_ws"), ""
		if !isRegexp && g.sometimes("URI", 30) {
			uri = g.pick("/broker", "/broker/")
		}
		g.rewrite(indent, path)
		g.line("%sproxy_pass http://%s%s;", indent, to, uri)
		g.line("%sproxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade;", indent)
	case !isRegexp && g.sometimes("URI", 30):
		g.line("%sproxy_pass http://%s%s;", indent, g.destination(indent, "web"), g.pick("/", "/", path, "/inner/"))
	default:
		to := g.destination(indent, "web")
		g.rewrite(indent, path)
		g.line("%sproxy_pass http://%s;", indent, to)
	}
}

// destination returns an upstream, or a variable that it has set to one.
func (g nginxGenerator) destination(indent, name string) string {
	if !g.sometimes("constants", 25) {
		return g.upstream(name)
	}
	for range 1 + g.IntN(2) {
		g.line("%sset $up %s;", indent, g.upstream(name))
	}
	return "$up"
}

func (g nginxGenerator) rewrite(indent, path string) {
	if strings.HasPrefix(path, "/") && g.sometimes("rewrites", 20) {
		path = strings.TrimSuffix(path, "/")
		g.line("%srewrite %s break;", indent, g.pick("^ /inner", "^"+path+"/(.*)$ /$1", "^"+path+"(.*) /inner$1", "^"+path+"/?$ /inner", "^(.*)$ /inner$1"))
	}
}

// protection writes the directives that inner levels inherit unless they have their own.
func (g nginxGenerator) protection(indent string, percent int) {
	g.addressRules(indent, percent)
	if g.sometimes("satisfy", 10) {
		g.line("%ssatisfy %s;", indent, g.pick("any", "any", "all"))
	}
	if g.sometimes("auth_basic", 8) {
		g.line("%sauth_basic %s; auth_basic_user_file %s;", indent, g.pick("closed", "closed", "off"), g.files.users)
	}
	if g.sometimes("headers", 50) {
		directive := "proxy_set_header"
		if g.protocols[0] == overGRPC || g.sharesWithCalls() && g.chance(50) {
			directive = "grpc_set_header"
		}
		g.line("%s%s %s;", indent, directive, g.pick(`X-User ""`, `x-user ""`, "X-User anonymous", "X-User $remote_addr", `Authorization ""`,
			"X-Real-IP $remote_addr", "X-Forwarded-For $remote_addr", "X-Forwarded-For $proxy_add_x_forwarded_for", "Host $host"))
	}
}

// addressRules writes allow and deny at this percentage of the places.
func (g nginxGenerator) addressRules(indent string, percent int) {
	if !g.uses("allow and deny", 70) || !g.chance(percent) {
		return
	}
	var rules []string
	for range 1 + g.IntN(2) {
		rules = append(rules, fmt.Sprintf("%s %s;", g.pick("allow", "deny"), g.pick(ruleNetworks...)))
	}
	g.line("%s%s%s", indent, strings.Join(rules, " "), g.pick("", " deny all;", " deny all;", " allow all;"))
}

func (g nginxGenerator) conditionalReturn(indent string) {
	if !g.sometimes("if", 12) {
		return
	}
	conditions := []string{"$request_method = DELETE", "$host != a.example.com", "$host = b.example.com", "$remote_addr = 127.1.0.1", "$uri ~ ^/admin", "$http_x_user"}
	if g.tls {
		conditions = append(conditions, "$ssl_client_verify != SUCCESS", "$ssl_client_verify != SUCCESS", `$ssl_client_s_dn != "CN=admin"`)
	}
	g.line("%sif (%s) { return 403; }", indent, g.pick(conditions...))
}

func (g nginxGenerator) listen(address string, ssl bool, options string) {
	if ssl {
		options += " ssl"
	}
	if g.proxyProtocol {
		options += " proxy_protocol"
	}
	g.line("  listen %s%s;", address, options)
}

func (g nginxGenerator) certificates() {
	g.line("  ssl_certificate %s; ssl_certificate_key %s; ssl_protocols TLSv1.2 TLSv1.3; ssl_ciphers ECDHE+AESGCM;", g.files.server.cert, g.files.server.key)
	if g.uses("client certificates", 60) && g.chance(70) {
		g.line("  ssl_client_certificate %s; ssl_verify_client %s;", g.files.ca, g.pick("on", "on", "optional"))
	}
}

// realIP may let some clients name another source: in their PROXY header, or else in the HTTP header if there is one.
func (g nginxGenerator) realIP(header string) {
	switch {
	case g.proxyProtocol && g.chance(70):
		g.line("  set_real_ip_from %s;", g.pick(ruleNetworks...))
		if header != "" {
			g.line("  real_ip_header proxy_protocol;")
		}
	case header != "" && g.sometimes("real IP", 10):
		g.line("  set_real_ip_from %s; real_ip_header %s;", g.pick(ruleNetworks...), header)
	}
}

func (g nginxGenerator) upstreams(name string, port int) {
	for i, ip := range backendIPs {
		g.line(" upstream %s%d { server %s:%d; }", name, i, ip, port)
	}
}

func (g nginxGenerator) upstream(name string) string {
	return fmt.Sprint(name, g.IntN(len(backendIPs)))
}

// correctForNginx adds what nginx requires of every client alike.
func correctForNginx(p probe, got, _ *delivery) probe {
	if p.needsProxyHeader && p.proxyFor == "" { // nginx requires the header even from clients whose header it ignores.
		p.proxyFor = p.source
	}
	p.sni = strings.ToLower(p.sni)       // Regular expressions in a map compare it with its case.
	if p.tls && p.protocol != overMQTT { // With ssl_verify_client, nginx answers 421 unless both names are the same.
		p.sni, _ = p.hostAndTarget()
	}
	return withAddedSlash(p, got)
}

// withAddedSlash adds the slash that mqedge has added to a WebSocket's path. Other requests for /app are redirected to /app/, but a
// WebSocket would not follow.
func withAddedSlash(p probe, got *delivery) probe {
	if p.protocol == overWebSocket && got != nil && strings.HasSuffix(pathOf(got.target), "/") && !strings.HasSuffix(pathOf(p.target), "/") {
		p.target = pathOf(p.target) + "/"
	}
	return p
}
