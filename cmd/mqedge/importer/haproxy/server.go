package haproxy

import (
	"math"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

const maxWeight = 65535

// Default ports for [serverAddress].
const (
	noDefaultPort    = 0 // An address without a port is invalid.
	dummyDefaultPort = 1 // An address without a port is valid, and the caller ignores the port.
)

// server is a server line with the settings of default-server.
type server struct {
	line     *line
	endpoint configs.Endpoint
	disabled bool

	sendProxy        string // off, v1 or v2
	ssl              bool
	verify           string
	caFile           string
	cert             string
	tlsName          string // From sni or verifyhost.
	check            bool
	checkPort        int
	inter            time.Duration
	rise             int
	fall             int
	observe          bool
	errorLimit       int
	source           string
	resolvers        string
	userTimeout      time.Duration // tcp-ut
	shutdownSessions bool          // Its clients are disconnected when it is marked down.
}

// defaultServer returns a server with HAProxy's defaults.
func defaultServer() server {
	return server{endpoint: configs.DefaultEndpoint(), sendProxy: "off", inter: 2 * time.Second, rise: 2, fall: 3, errorLimit: 10}
}

// servers returns the servers of a backend. An address without a port gets port, which is the listener's. Results that do not depend on
// port are cached, because thousands of frontends may lead to one backend.
func (im *importer) servers(b *section, port int) []server {
	if cached, ok := im.serverCache[b]; ok {
		return cached
	}
	all := im.readServers(b, port)
	if !b.hasServerWithoutPort() {
		im.serverCache[b] = all
	}
	return all
}

func (im *importer) readServers(b *section, port int) []server {
	defaults := defaultServer()
	for _, l := range defaultServerLines(b) {
		im.parseServerOptions(&defaults, l, l.words[1:])
	}
	var all []server
	indexByAddress, usedNames := map[string]int{}, map[string]bool{}
	for _, l := range b.ownLines("server") {
		s := defaults
		s.line = l
		var ok bool
		if s.endpoint.Address, ok = serverAddress(l.arg(2), port); !ok || l.arg(1) == "" {
			im.noteStricter(l, "left out, because %s is not a TCP address with a port", convert.Quote(l.arg(2)))
			continue
		}
		im.parseServerOptions(&s, l, l.from(3))
		if s.disabled {
			im.note(l, "left out, because it is disabled: "+
				"add it to endpoints when it is back (`mqedge drain` takes an endpoint out of service at runtime)")
			continue
		}
		if s.endpoint.Weight == 0 {
			im.note(l, "left out, because a server with weight 0 gets no new connections (`mqedge drain` has the same effect at runtime)")
			continue
		}
		address := convert.SameAddress(s.endpoint.Address)
		if i, is := indexByAddress[address]; is {
			im.Detail(l.place(), "%s duplicates the server on line %d, so their weights are added together", s.endpoint.Address, all[i].line.at.Line)
			all[i].endpoint.Weight = min(all[i].endpoint.Weight+s.endpoint.Weight, maxWeight)
			continue
		}
		indexByAddress[address] = len(all)
		name := l.arg(1)
		isUsableName := configs.IsEndpointName(name) && !convert.Misencoded(name)
		if isUsableName && !usedNames[name] {
			s.endpoint.Name, usedNames[name] = name, true
		}
		all = append(all, s)
	}
	return all
}

// defaultServerLines returns the effective default-server lines, the outermost first.
func defaultServerLines(b *section) []*line {
	if b == nil {
		return nil
	}
	return append(defaultServerLines(b.defaults), b.ownLines("default-server")...)
}

// serverAddress parses host:port. An address without a port gets defaultPort.
func serverAddress(text string, defaultPort int) (string, bool) {
	for _, family := range []string{"ipv4@", "ipv6@", "tcp@", "tcp4@", "tcp6@"} {
		text = strings.TrimPrefix(text, family)
	}
	if address, ok := convert.Address(text); ok {
		return address, true
	}
	ip, err := netip.ParseAddr(text)
	isFullIPv6WithoutPort := err == nil && ip.Is6() && ip.Zone() == "" && strings.Count(text, ":") == 7
	if isFullIPv6WithoutPort && defaultPort > 0 {
		return net.JoinHostPort(text, strconv.Itoa(defaultPort)), true
	}
	if i := strings.LastIndexByte(text, ':'); i > 0 && strings.Count(text, ":") > 1 && !strings.HasPrefix(text, "[") {
		return convert.Address("[" + text[:i] + "]" + text[i:]) // ::1:1883, as HAProxy takes it
	}
	if defaultPort > 0 {
		return convert.Address(net.JoinHostPort(strings.TrimSuffix(text, ":"), strconv.Itoa(defaultPort)))
	}
	return "", false
}

// parseServerOptions parses the words after the address of a server, or those of default-server. [importer.classify] has the notes for
// unsupported options.
func (im *importer) parseServerOptions(s *server, l *line, words []string) {
	numbers := map[string]*int{
		"weight": &s.endpoint.Weight, "port": &s.checkPort, "rise": &s.rise, "fall": &s.fall, "error-limit": &s.errorLimit,
	}
	times := map[string]*time.Duration{"inter": &s.inter, "tcp-ut": &s.userTimeout}
	for _, p := range im.keywords.parameters("server", words) {
		valid := true
		switch p.name {
		case "maxconn":
			s.endpoint.MaxConnections, valid = convert.Count(p.value)
		case "weight", "port", "rise", "fall", "error-limit":
			var n int
			if n, valid = convert.Number(p.value); valid {
				*numbers[p.name] = min(n, math.MaxUint16)
			}
		case "inter", "tcp-ut":
			var t time.Duration
			if t, valid = parseTime(p.value); valid {
				*times[p.name] = t
			}
		default:
			im.parseServerOption(s, l, p)
		}
		if !valid {
			l.addRisk("%s is not understood: correct the line", p)
		}
	}
}

// parseServerOption processes a parameter that has neither a number nor a time.
func (im *importer) parseServerOption(s *server, l *line, p parameter) {
	switch p.name {
	case "check", "no-check":
		s.check = p.name == "check"
	case "backup", "no-backup":
		s.endpoint.Backup = p.name == "backup"
	case "disabled", "enabled":
		s.disabled = p.name == "disabled"
	case "ssl", "no-ssl":
		s.ssl = p.name == "ssl"
	case "send-proxy":
		s.sendProxy = "v1"
	case "send-proxy-v2", "send-proxy-v2-ssl", "send-proxy-v2-ssl-cn":
		s.sendProxy = "v2"
	case "no-send-proxy", "no-send-proxy-v2", "no-send-proxy-v2-ssl", "no-send-proxy-v2-ssl-cn":
		s.sendProxy = "off"
	case "verify":
		s.verify = p.value
	case "verifyhost":
		s.tlsName = p.value
	case "sni":
		im.sni(s, l, p.value)
	case "ca-file":
		s.caFile = im.caFile(l, p.value)
	case "crt":
		s.cert = im.resolvePath(p.value, "crt-base")
	case "observe":
		s.observe = p.value == "layer4" || p.value == "layer7"
	case "resolvers":
		s.resolvers = p.value
	case "source":
		s.source = im.source(l, p.value)
	case "usesrc", "interface":
		im.sourceOption(l, p)
	case "on-marked-down":
		s.shutdownSessions = p.value == "shutdown-sessions"
	case "proxy-v2-options":
		if strings.Contains(p.value, "unique-id") || strings.Contains(p.value, "crc32c") {
			im.noteLost(l, "unique-id and crc32c",
				"%s: send_proxy v2 always carries TLS data, the server name and a verified common name, but neither unique-id nor "+
					"crc32c", convert.Quote(p.value))
		}
	}
}

func (im *importer) sni(s *server, l *line, expression string) {
	name, ok := strings.CutPrefix(expression, "str(")
	if name = strings.TrimSuffix(name, ")"); ok && convert.IsHost(name) {
		s.tlsName = name
		return
	}
	im.noteStricter(l, "sni %s is skipped, because mqedge sends a fixed server name to each endpoint: "+
		"set tls.server_name in the upstream if it differs from the endpoint's host", convert.Quote(expression))
}

// sourceOption adds a note about a parameter that follows a source address.
func (im *importer) sourceOption(l *line, p parameter) {
	switch p.name {
	case "interface":
		im.noteLost(l, "this source interface",
			"%s is skipped, so the kernel chooses the interface from its routing table", p)
	case "usesrc":
		l.addRisk("%s: the endpoint's address-based rules no longer apply, because %s", p, convert.NotTransparent)
	default:
		l.addRisk("%s is not expected here: correct the line", p)
	}
}

// source parses a source address. Its port is ignored.
func (im *importer) source(l *line, text string) string {
	host := text
	if h, _, err := net.SplitHostPort(text); err == nil {
		host = h
	}
	address, ok := convert.SourceAddress(host)
	if !ok && host != "0.0.0.0" && host != "*" {
		im.noteStricter(l,
			"source %s is skipped, because it is not a usable source address, so the kernel chooses one", convert.Quote(text))
	}
	return address
}
