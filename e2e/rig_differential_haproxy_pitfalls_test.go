package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// haproxyPitfall writes a small frontend with a rule that HAProxy reads differently than it may seem. In a large configuration, other rules
// would usually hide the difference.
type haproxyPitfall struct {
	*haproxyGenerator
	t *testing.T
}

// haproxyPitfalls returns the kinds of rules by name.
func haproxyPitfalls() map[string]func(haproxyPitfall) {
	return map[string]func(haproxyPitfall){
		"letter-case":      haproxyPitfall.letterCase,
		"missing-value":    haproxyPitfall.missingValue,
		"address-families": haproxyPitfall.addressFamilies,
		"literal-text":     haproxyPitfall.literalText,
		"empty-sample":     haproxyPitfall.emptySample,
		"map-order":        haproxyPitfall.mapOrder,
		"empty-list":       haproxyPitfall.emptyList,
		"excepted-peer":    haproxyPitfall.exceptedPeer,
	}
}

// generate writes the backends one, two and nowhere, and a frontend that write fills.
func (g haproxyPitfall) generate(write func(haproxyPitfall)) {
	g.protocols, g.port, g.ips = []string{overHTTP}, 8080, frontendIPs
	g.line("global\n nbthread 1\n maxconn 100\ndefaults\n mode http\n timeout connect 1m\n timeout client 1m\n timeout server 1m")
	for i, name := range []string{"one", "two"} {
		g.line("backend %s\n server web %s:%d", name, backendIPs[i], webBackendPort)
	}
	g.line("backend nowhere\nfrontend front\n default_backend one")
	write(g)
}

// file returns the path of a new file. A comment shows its lines in the log of a failed test.
func (g haproxyPitfall) file(lines ...string) string {
	path := filepath.Join(g.t.TempDir(), "list")
	mustWrite(g.t, path, []byte(strings.Join(lines, g.pick("\n", "\r\n"))))
	g.line(" # %q", lines)
	return path
}

// decideBy writes a rule that refuses or routes by a test.
func (g haproxyPitfall) decideBy(test string) {
	g.line(" %s { %s }", g.pick("http-request deny if", "use_backend two if", "use_backend two unless"), test)
}

func (g haproxyPitfall) letterCase() {
	g.bind(":8080")
	g.paths = []string{"/admin", "/Admin", "/ADMIN"}
	if g.chance(40) {
		g.line(" use_backend %%[path,%s,map(%s)]", g.pick("lower", "lower", "upper"), g.file(g.pick(g.paths...)+" two"))
		return
	}
	g.decideBy(g.pick("path_reg ^/[Aa]dmin", "path_reg (?i)^/admin", "path_beg -i /admin", "hdr(host),lower A.example.com"))
}

func (g haproxyPitfall) missingValue() {
	g.tls = true
	g.line(" bind :8080 ssl ciphers ECDHE+AESGCM crt %s ca-file %s verify optional", g.files.bundle, g.files.ca)
	g.line(" use_backend %%[%s,map(%s,two)]", g.pick("ssl_c_s_dn(cn)", "ssl_fc_sni,lower"), g.file("admin nowhere", "a.example.com one"))
}

func (g haproxyPitfall) addressFamilies() {
	g.bind(g.pick(":::8080", ":::8080", ":8080,:::8080"))
	entries := g.file("127.1.0.1 nowhere", "::ffff:127.1.0.2 two", g.pick("::/0", "0.0.0.0/0")+" two")
	g.line(" use_backend %%[src,%s(%s)]", g.pick("map", "map_ip"), entries)
}

func (g haproxyPitfall) literalText() {
	g.bind(":8080")
	if g.chance(30) {
		g.line(" use_backend %%[src,map(%s)]", g.file("127.2.0.1 two", g.pick(ruleNetworks...)+" two"))
		return
	}
	g.decideBy("hdr(host) -f " + g.file("other.test", g.pick("*.example.com", "a.example.com ", "a.example.com # old")))
}

func (g haproxyPitfall) emptySample() {
	g.tls = g.chance(75)
	g.bind(":8080")
	g.decideBy(g.pick("fc_pp_authority", "fc_pp_authority", "req.ssl_sni", "ssl_fc_sni", "ssl_c_s_dn(cn)") + " -i a.example.com admin")
}

func (g haproxyPitfall) mapOrder() {
	g.bind(":8080")
	var entries []string
	for range 5 {
		entries = append(entries, fmt.Sprint(g.pick(ruleNetworks...), " ", g.pick("one", "two", "two # new", "nowhere", "")))
	}
	g.line(" use_backend %%[src,map_ip(%s%s)]", g.file(entries...), g.pick("", ",two"))
	g.line(" use_backend nowhere if { src %s }", g.pick(ruleNetworks...))
}

func (g haproxyPitfall) emptyList() {
	g.bind(":8080")
	test := func() string {
		if g.chance(65) {
			return "src -f " + g.file(g.pick("", "# Nobody yet."))
		}
		return g.pick("src "+g.pick(ruleNetworks...), "hdr(host) "+g.nameMatch())
	}
	g.line(" http-request deny %s", g.condition(test))
	g.line(" use_backend two %s", g.condition(test))
}

func (g haproxyPitfall) exceptedPeer() {
	g.bind(":8080")
	g.paths = []string{"/admin"}
	g.line(" option forwardfor except 127.1.0.0/16")
	g.line(" http-request deny if { path_beg /admin } %s", g.pick("{ src 127.1.0.0/16 }", "!{ src 127.2.0.0/16 }"))
}
