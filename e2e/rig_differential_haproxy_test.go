package e2e

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
)

// haproxyGenerator writes a configuration whose frontends are all in mode tcp or all in mode http.
type haproxyGenerator struct {
	*generator
	passthrough  bool // TLS ends at the backends.
	readsConnect bool // The current frontend waits for CONNECT.
	acls         int
}

func generateHAProxy(base *generator) {
	g := &haproxyGenerator{generator: base}
	g.tls, g.proxyProtocol = g.chance(30), g.chance(10)
	mode, backendPorts := "http", []int{webBackendPort, webBackendPort}
	g.port = 80
	if g.tls {
		g.port = 443
	}
	switch n := g.IntN(12); {
	case n < 3:
		mode, g.protocols = "tcp", []string{overMQTT}
		g.passthrough = g.tls && g.chance(40)
		switch {
		case g.passthrough:
			g.port, backendPorts = 8883, []int{tlsBackendPort, tlsBackendPort}
		case g.chance(30):
			g.port, backendPorts = 7000, []int{tcpBackendPort, tcpBackendPort}
		default:
			g.port, backendPorts = 1884, []int{mqttBackendPort, mqttBackendPort}
		}
	case n < 6:
		g.protocols = []string{overHTTP, overHTTP, overHTTP, overWebSocket}
	case n < 8:
		g.protocols, backendPorts[1] = []string{overWebSocket, overWebSocket, overHTTP}, webSocketBackendPort
		if g.chance(50) {
			backendPorts[0] = webSocketBackendPort
		}
	case n < 10:
		g.protocols, backendPorts = []string{overGRPC}, []int{grpcBackendPort, grpcBackendPort}
	default:
		g.protocols = []string{overHTTP, overWebSocket, overGRPC, overGRPC}
		if g.chance(30) {
			backendPorts[0] = webSocketBackendPort
		}
		backendPorts[g.IntN(2)] = grpcBackendPort
	}

	g.line("global\n nbthread 1\n maxconn 100\ndefaults\n mode %s\n timeout connect 1m\n timeout client 1m\n timeout server 1m", mode)
	if g.isHTTP() && g.chance(40) {
		g.line(" option forwardfor")
	}
	if g.isHTTP() && g.uses("passwords", 8) {
		g.line("userlist users\n user %s insecure-password %s", basicUser, basicPassword)
	}
	var names []string
	for i, port := range backendPorts {
		names = append(names, fmt.Sprint(map[int]string{webSocketBackendPort: "emqx_ws"}[port], "servers", i))
	}
	for i, address := range g.listenAddresses() {
		g.line("frontend front%d", i)
		g.frontend(address, names)
	}
	for i, name := range names {
		g.line("backend %s", name)
		g.backend(fmt.Sprintf("%s:%d", backendIPs[i], backendPorts[i]))
	}
	g.line("backend nowhere")
	if g.isHTTP() && g.chance(50) {
		g.line(" http-request deny")
	}
}

func (g *haproxyGenerator) isHTTP() bool { return g.protocols[0] != overMQTT }

func (g *haproxyGenerator) frontend(address string, backends []string) {
	g.bind(address)
	for _, stage := range []string{"connection", "session"} {
		if g.sometimes(stage+" rules", 25) {
			for range 1 + g.IntN(2) {
				g.line(" tcp-request %s %s %s", stage, g.pick("reject", "reject", "accept"), g.condition(g.sourceTest))
			}
		}
	}
	// The first rule waits for the client's first message. Otherwise the result of later ones would depend on when that arrives.
	g.readsConnect = !g.isHTTP() && !g.passthrough && g.chance(30)
	if g.passthrough {
		g.line(" tcp-request inspect-delay 1m\n tcp-request content reject unless { req.ssl_hello_type 1 }")
	} else if g.readsConnect {
		g.line(" tcp-request inspect-delay 1m\n tcp-request content reject unless { req.payload(0,0),mqtt_is_valid }")
	}
	g.requestRules(85)
	routes := g.IntN(3)
	for range routes {
		g.line(" use_backend %s %s", g.pick(backends[0], backends[1], backends[1], "nowhere"), g.condition(g.test))
	}
	g.readsConnect = false
	if routes == 0 || g.chance(80) {
		g.line(" default_backend %s", backends[0])
	}
}

func (g *haproxyGenerator) bind(address string) {
	options := ""
	switch {
	case g.tls && !g.passthrough:
		options = " ssl ciphers ECDHE+AESGCM crt " + g.files.bundle
		if g.uses("client certificates", 60) {
			options += fmt.Sprintf(" ca-file %s verify %s", g.files.ca, g.pick("required", "optional"))
		}
		if g.protocols[0] == overGRPC {
			options += " alpn h2"
		} else if g.sharesWithCalls() {
			options += " alpn h2,http/1.1"
		}
	case g.protocols[0] == overGRPC:
		options = " proto h2"
	}
	if g.proxyProtocol {
		options += " accept-proxy"
	}
	g.line(" bind %s%s", address, options)
}

func (g *haproxyGenerator) backend(address string) {
	if g.uses("backend rules", 30) {
		g.requestRules(50)
	}
	if strings.HasSuffix(address, fmt.Sprint(":", grpcBackendPort)) {
		address += " proto h2"
	}
	g.line(" server one %s", address)
}

// requestRules writes the rules that both frontends and backends can have, at this percentage of the places.
func (g *haproxyGenerator) requestRules(percent int) {
	if !g.chance(percent) {
		return
	}
	for range 1 + g.IntN(3) {
		switch {
		case !g.isHTTP():
			g.line(" tcp-request content %s %s", g.pick("reject", "reject", "accept"), g.condition(g.test))
		case g.sometimes("passwords", 8):
			g.line(" http-request auth unless { http_auth(users) }")
		case g.sometimes("headers", 35):
			g.headerRule()
		case g.sometimes("rewrites", 8):
			g.line(" http-request %s", g.pick(`replace-path /api/(.*) /\1`, `set-path %[path,regsub(^/api/,/)]`, "set-src hdr(x-forwarded-for) if { src 127.1.0.0/16 }"))
		case g.protocols[0] != overGRPC && g.sometimes("paths", 25):
			from, to := strings.TrimSuffix(g.rulePath(), "/"), strings.TrimSuffix(g.rulePath(), "/")
			rule := g.pick("set-path "+to, "set-path "+to+"%[path]", "replace-path ^"+from+"(/.*)?$ "+to+`\1`, "set-path %[path,regsub(^"+from+","+to+")]")
			g.line(" http-request %s %s", rule, g.pick("", g.condition(g.test)))
		case g.protocols[0] != overGRPC && !g.tls && g.sometimes("redirects", 20):
			g.line(" %s scheme https %s", g.pick("redirect", "http-request redirect"), g.condition(g.test))
		case g.sometimes("responses", 15):
			g.line(" http-request %s %s", g.pick("return status 403", "redirect location /login"), g.condition(g.test))
		default:
			g.line(" http-request %s %s", g.pick("deny", "deny", "deny deny_status 404", "allow", "reject"), g.condition(g.test))
		}
	}
}

func (g *haproxyGenerator) headerRule() {
	rule := g.pick("del-header X-User", "del-header x-user", "del-header Authorization", "set-header X-User anonymous", "set-header X-User %[src]",
		"set-header X-Real-IP %[src]", "set-header X-Forwarded-For %[src]")
	if g.chance(15) {
		rule += " " + g.condition(g.test)
	}
	g.line(" http-request %s", rule)
}

// condition returns "if" or "unless" with one to three tests. It may first write named ACLs for them.
func (g *haproxyGenerator) condition(test func() string) string {
	term := func() string {
		negation, first := "", test()
		if g.sometimes("negation", 50) {
			negation = "!"
		}
		if !g.sometimes("named ACLs", 30) {
			return negation + "{ " + first + " }"
		}
		g.acls++
		g.line(" acl acl%d %s", g.acls, first)
		if g.chance(30) {
			g.line(" acl acl%d %s", g.acls, test()) // Either line of an ACL is enough.
		}
		return fmt.Sprint(negation, "acl", g.acls)
	}
	words := []string{g.pick("if", "if", "if", "unless"), term()}
	if g.sometimes("and", 50) {
		words = append(words, term())
	}
	if g.sometimes("or", 40) {
		words = append(words, g.pick("or", "||"), term())
	}
	return strings.Join(words, " ")
}

func (g *haproxyGenerator) sourceTest() string {
	if g.sometimes("destinations", 10) {
		return g.pick("dst "+frontendIPs[0], fmt.Sprint("dst_port ", g.port))
	}
	return "src " + g.pick(ruleNetworks...) + g.pick("", "", " "+g.pick(ruleNetworks...))
}

// test returns any test that applies to the protocol.
func (g *haproxyGenerator) test() string {
	switch {
	case g.passthrough && g.chance(60):
		return "req.ssl_sni " + g.nameMatch()
	case g.tls && !g.passthrough && g.sometimes("SNI", 40):
		return "ssl_fc_sni " + g.nameMatch()
	case g.features["client certificates"] && g.chance(40):
		return g.pick("ssl_c_used", "ssl_c_s_dn(cn) admin", "ssl_c_s_dn(cn) -m beg dev", "ssl_c_verify 0")
	case g.readsConnect && g.chance(60):
		return "req.payload(0,0)," + g.pick("", " ") + "mqtt_field_value(connect,client_identifier) -m beg " + g.pick("gw-", "dev-", "-i GW-")
	case !g.isHTTP() || g.chance(25):
		return g.sourceTest()
	case g.sharesWithCalls() && g.chance(30):
		return "req.hdr(content-type) -m beg application/grpc"
	case g.sometimes("methods", 8):
		return g.pick("method DELETE", "method GET HEAD", "hdr(x-user) -m found")
	case g.protocols[0] == overWebSocket && g.sometimes("upgrade", 25):
		return "hdr(upgrade) -i websocket"
	case g.sometimes("hosts", 50):
		return g.pick("hdr(host) ", "hdr(host) ", "req.hdr(host),field(1,:) ") + g.nameMatch()
	case g.sometimes("other path matches", 20):
		return g.pick("path_end .php", "path_reg ^"+regexp.QuoteMeta(g.rulePath()), "path_sub admin", "path_dir api", "path_beg -i "+g.rulePath(), "url_beg "+g.rulePath())
	default:
		return g.pick("path ", "path_beg ", "path_beg ") + g.rulePath()
	}
}

func (g *haproxyGenerator) nameMatch() string {
	return g.pick("-i a.example.com", "-i a.example.com", "-i b.example.com other.test", "b.example.com", "-i -m end .example.com", "-i -m beg a.", "-i -m dom a.example.com")
}

var (
	escapedLetter = regexp.MustCompile(`%[67][0-9a-f]`)
	slashes       = regexp.MustCompile(`/+`)
)

// correctForHAProxy writes names and paths in their normal form, because HAProxy compares their bytes.
func correctForHAProxy(p probe, got, want *delivery) probe {
	if p.protocol == overGRPC && got != nil && !got.toGRPCServer() { // A client without a route for calls sends ordinary requests.
		p.protocol = overHTTP
	}
	p.host, p.target = p.hostAndTarget()
	p.sni = strings.ToLower(p.sni)
	p.target, _, _ = strings.Cut(p.target, "#")
	p.target = escapedLetter.ReplaceAllStringFunc(p.target, func(escape string) string {
		letter, _ := url.PathUnescape(escape)
		return letter
	})
	// Servers disagree on repeated slashes and dot segments. So these may lead to another backend, but not past a refusal.
	if u, err := url.ParseRequestURI(p.target); err == nil && want != nil {
		u.Path, u.RawPath = slashes.ReplaceAllString(u.Path, "/"), ""
		p.target = u.ResolveReference(u).RequestURI()
	}
	if want == nil {
		return withAddedSlash(p, got)
	}
	return p
}
