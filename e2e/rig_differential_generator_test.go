package e2e

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
)

// Configurations and probes take their values from the same small sets, so that rules overlap and probes meet them.
var (
	probeSources   = []string{"127.0.0.1", "127.1.0.1", "127.1.0.2", "127.1.1.1", "127.2.0.1"}
	claimedSources = []string{"127.1.0.9", "127.2.0.9", "198.51.100.9"} // What PROXY headers and HTTP headers say.
	ruleNetworks   = []string{"127.1.0.1", "127.1.0.0/24", "127.1.0.0/16", "127.2.0.0/16", "127.0.0.0/15", "127.0.0.0/8"}
	frontendIPs    = []string{"127.8.0.1", "127.8.0.2"}
	probeHosts     = []string{"a.example.com", "b.example.com", "x.a.example.com", "a.example.org", "other.test"}
	probeClientIDs = []string{"gw-", "gw-", "dev-", "dev-", "GW-", "Dev-"} // The id of the probe follows.
	webPaths       = []string{"/api", "/api/", "/api/v5", "/admin", "/admin/", "/mqtt", "/app/"}
	grpcPaths      = []string{"/shop.Orders", "/shop.Orders/", "/shop.Orders/Delete", "/shop.Admin/", "/shop."}
	grpcMethods    = []string{"/shop.Orders/Get", "/shop.Orders/Delete", "/shop.Orders/DeleteAll", "/shop.OrdersV2/Get", "/shop.Admin/Get", "/other.Service/Get"}
)

const basicUser, basicPassword = "operator", "secret"

// protectionFiles are the files to which generated configurations refer.
type protectionFiles struct {
	server keyPair
	bundle string // The server's certificate and key in one file.
	ca     string
	users  string // For auth_basic.
}

// generator writes one configuration, and then probes for it.
type generator struct {
	*rand.Rand
	files    protectionFiles
	text     strings.Builder
	features map[string]bool
	included map[string]string // The files beside the configuration, by name.

	// The listeners of a configuration share these properties.
	protocols     []string
	port          uint16
	tls           bool
	proxyProtocol bool

	ips   []string // The addresses at which something listens.
	paths []string // The paths that rules mention.

	ipv6    bool   // Some probes use IPv6.
	lastHop string // An address that some probes append to X-Forwarded-For, or "".
}

func newGenerator(seed uint64, files protectionFiles) *generator {
	return &generator{Rand: rand.New(rand.NewPCG(seed, 0)), files: files, features: map[string]bool{}, included: map[string]string{}}
}

func (g *generator) line(format string, args ...any) { fmt.Fprintf(&g.text, format+"\n", args...) }

func (g *generator) chance(percent int) bool { return g.IntN(100) < percent }

func (g *generator) pick(values ...string) string { return values[g.IntN(len(values))] }

// uses reports whether the configuration has a feature, which this percentage of configurations do. With every feature in every
// configuration, nearly all would have something that the importer leaves out, and the other features would go untested.
func (g *generator) uses(feature string, percent int) bool {
	if _, decided := g.features[feature]; !decided {
		g.features[feature] = g.chance(percent)
	}
	return g.features[feature]
}

// sometimes reports whether to write a feature at this place: at half of the places, if the configuration uses it.
func (g *generator) sometimes(feature string, percent int) bool {
	return g.uses(feature, percent) && g.chance(50)
}

// listenAddresses returns between one and three different addresses with the configuration's port.
func (g *generator) listenAddresses() []string {
	ips := append([]string{"0.0.0.0"}, frontendIPs...)
	if !g.ipv6 { // Only the wildcard address shares a listener with IPv6.
		g.Shuffle(len(ips), func(i, j int) { ips[i], ips[j] = ips[j], ips[i] })
	}
	if g.uses("several addresses", 20) {
		ips = ips[:2+g.IntN(2)]
	} else {
		ips = ips[:1]
	}
	g.ips = ips
	if slices.Contains(ips, "0.0.0.0") {
		g.ips = frontendIPs
	}
	var addresses []string
	for _, ip := range ips {
		addresses = append(addresses, fmt.Sprintf("%s:%d", ip, g.port))
	}
	return addresses
}

// sharesWithCalls reports whether the configuration has gRPC servers next to other applications.
func (g *generator) sharesWithCalls() bool { return slices.Index(g.protocols, overGRPC) > 0 }

// rulePath returns a path for a rule, and remembers it for the probes.
func (g *generator) rulePath() string {
	path := g.pick(webPaths...)
	if g.protocols[0] == overGRPC || g.sharesWithCalls() && g.chance(60) {
		path = g.pick(grpcPaths...)
	}
	g.paths = append(g.paths, path)
	return path
}

// probes returns the clients for the configuration that has been written.
func (g *generator) probes() []probe {
	count := 100
	if g.protocols[0] == overMQTT {
		count = 30 // They differ in fewer ways.
	}
	probes := make([]probe, count)
	for i := range probes {
		p := probe{
			protocol: g.pick(g.protocols...), source: g.pick(probeSources...), host: g.pick(probeHosts...), clientID: g.pick(probeClientIDs...),
			to: netip.AddrPortFrom(netip.MustParseAddr(g.pick(g.ips...)), g.port), tls: g.tls, needsProxyHeader: g.proxyProtocol,
		}
		if g.ipv6 && g.chance(35) {
			p.source, p.to = "::1", netip.AddrPortFrom(netip.IPv6Loopback(), g.port)
		}
		if p.needsProxyHeader && g.chance(85) {
			p.proxyFor = g.pick(claimedSources...)
		}
		if p.tls {
			g.addTLS(&p)
		}
		if p.protocol != overMQTT {
			g.addRequest(&p)
		}
		probes[i] = p
	}
	return probes
}

func (g *generator) addTLS(p *probe) {
	p.sni, p.certificate = p.host, g.pick("", "device", "admin", "admin", "foreign")
	if g.chance(20) {
		p.sni = g.pick("", g.pick(probeHosts...), strings.ToUpper(p.host))
		p.odd = p.protocol != overMQTT || p.sni != strings.ToLower(p.sni)
	}
}

func (g *generator) addRequest(p *probe) {
	p.method, p.target = "GET", g.pick("/", "/index.php", g.pick(webPaths...))
	if len(g.paths) > 0 && g.chance(75) {
		p.target = g.pick(g.paths...)
		p.target = g.pick(p.target, p.target, strings.TrimSuffix(p.target, "/")) + g.pick("", "", "", "/", "x", "/x", "/x.php", "?q=1")
		p.target = strings.ReplaceAll(p.target, "//", "/")
	}
	if len(p.target) > 1 && g.chance(10) { // /Admin is another path than /admin, and not an odd spelling of it.
		p.target = strings.ToUpper(p.target[:2]) + p.target[2:]
	}
	switch p.protocol {
	case overHTTP:
		p.method = g.pick("GET", "GET", "POST", "DELETE", "HEAD")
	case overGRPC:
		p.method, p.target = "POST", g.pick(grpcMethods...)
	}
	if g.chance(25) {
		p.target, p.odd = g.oddPath(p.target), true
	}
	if g.chance(15) {
		p.host, p.odd = g.oddHost(p.host), true
	}
	if p.protocol != overGRPC && g.chance(3) {
		p.target, p.odd = "http://"+g.pick(probeHosts...)+p.target, true
	}
	for _, h := range []headerField{
		{"X-User", "forged"},
		{"X-Real-IP", g.pick(claimedSources...)}, {"X-Forwarded-For", g.forwardedChain()},
		{"Authorization", "Basic " + base64.StdEncoding.EncodeToString([]byte(basicUser+":"+g.pick(basicPassword, "wrong")))},
	} {
		if g.chance(50) {
			p.header = append(p.header, h)
		}
	}
	if p.headerValue("X-User") != "" && g.chance(30) {
		p.header = append(p.header, headerField{"X_User", "forged"})
	}
}

func (g *generator) forwardedChain() string {
	if g.lastHop != "" && g.chance(70) {
		return g.pick(claimedSources...) + ", " + g.lastHop
	}
	return g.pick(claimedSources...)
}

// oddPath returns a spelling that some servers take for the same path.
func (g *generator) oddPath(path string) string {
	other := strings.TrimSuffix(g.pick(append([]string{"/x"}, g.paths...)...), "/")
	up := strings.Repeat("/..", strings.Count(other, "/"))
	escaped := path
	if len(path) > 1 {
		escaped = fmt.Sprintf("/%%%02x%s", path[1], path[2:])
	}
	return g.pick(
		escaped, "/"+path, "/."+path, strings.ToUpper(path), path+";x", path+"/.", path+"/..", path+"%2F", path+"%20", path+"#x", path+"?/../x",
		other+up+path, other+strings.ReplaceAll(up, ".", "%2e")+path, other+strings.ReplaceAll(up, "/", "%2F")+path, other+".."+path,
		"/"+strings.ReplaceAll(path[1:], "/", "%2F"), "/"+strings.ReplaceAll(path[1:], "/", "//"),
	)
}

// oddHost returns a spelling that some servers take for the same host.
func (g *generator) oddHost(host string) string {
	return g.pick(strings.ToUpper(host), host+".", fmt.Sprint(host, ":", g.port), host+":1", host+".:1", host+":", "x"+host, host+".evil.test", g.pick(g.ips...))
}
