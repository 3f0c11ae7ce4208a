package haproxy

import (
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

const maxWeight = 65535

// server is a server line with the settings of default-server.
type server struct {
	from     *line
	endpoint configs.Endpoint
	disabled bool

	proxy     string // off, v1 or v2
	ssl       bool
	verify    string
	caFile    string
	cert      string
	name      string // to verify in its certificate
	check     bool
	checkPort int
	inter     time.Duration
	rise      int
	fall      int
	observe   bool
	errors    int
	source    string
	resolvers string
	timeout   time.Duration // tcp-ut
	leaves    bool          // its clients are disconnected when it is down
}

// plainServer returns a server with HAProxy's defaults.
func plainServer() server {
	return server{endpoint: configs.DefaultEndpoint(), proxy: "off", inter: 2 * time.Second, rise: 2, fall: 3, errors: 10}
}

// servers returns the servers of a backend. An address without a port gets that of the listener. Thousands of frontends may lead to one backend.
func (im *importer) servers(b *section, port int) []server {
	if known, is := im.known[b]; is {
		return known
	}
	all := im.readServers(b, port)
	if !b.followsPort() {
		im.known[b] = all
	}
	return all
}

func (im *importer) readServers(b *section, port int) []server {
	normal := plainServer()
	for _, l := range inForce(b) {
		im.options(&normal, l, l.words[1:])
	}
	var all []server
	known, named := map[string]int{}, map[string]bool{} // indices of servers, by address, and their names
	for _, l := range b.own("server") {
		s := normal
		s.from = l
		var ok bool
		if s.endpoint.Address, ok = serverAddress(l.arg(2), port); !ok || l.arg(1) == "" {
			im.noteStricter(l, "left out, because %s is not a TCP address with a port", convert.Quote(l.arg(2)))
			continue
		}
		im.options(&s, l, l.from(3))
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
		if i, is := known[address]; is {
			im.Detail(l.place(), "%s duplicates the server on line %d, so their weights are added together", s.endpoint.Address, all[i].from.at.Line)
			all[i].endpoint.Weight = min(all[i].endpoint.Weight+s.endpoint.Weight, maxWeight)
			continue
		}
		known[address] = len(all)
		name := l.arg(1)
		isUsableName := configs.IsEndpointName(name) && !convert.Misencoded(name)
		if isUsableName && !named[name] {
			s.endpoint.Name, named[name] = name, true
		}
		all = append(all, s)
	}
	return all
}

// inForce returns the effective default-server lines, the outermost first.
func inForce(b *section) []*line {
	if b == nil {
		return nil
	}
	return append(inForce(b.defaults), b.own("default-server")...)
}

// serverAddress parses host:port. Without a port, or with +0, it is that of the listener, if it has only one.
func serverAddress(text string, port int) (string, bool) {
	for _, family := range []string{"ipv4@", "ipv6@", "tcp@", "tcp4@", "tcp6@"} {
		text = strings.TrimPrefix(text, family)
	}
	if address, ok := convert.Address(text); ok {
		return address, true
	}
	if ip, err := netip.ParseAddr(text); err == nil && ip.Is6() && ip.Zone() == "" && port > 0 && strings.Count(text, ":") == 7 {
		return net.JoinHostPort(text, strconv.Itoa(port)), true
	}
	if i := strings.LastIndexByte(text, ':'); i > 0 && strings.Count(text, ":") > 1 && !strings.HasPrefix(text, "[") {
		return convert.Address("[" + text[:i] + "]" + text[i:]) // ::1:1883, as HAProxy takes it
	}
	if port > 0 {
		return convert.Address(net.JoinHostPort(strings.TrimSuffix(text, ":"), strconv.Itoa(port)))
	}
	return "", false
}

// options parses the words after the address of a server, or those of default-server. The table has the notes for those that are not here.
func (im *importer) options(s *server, l *line, words []string) {
	numbers := map[string]*int{"weight": &s.endpoint.Weight, "port": &s.checkPort, "rise": &s.rise, "fall": &s.fall, "error-limit": &s.errors}
	times := map[string]*time.Duration{"inter": &s.inter, "tcp-ut": &s.timeout}
	for _, p := range im.keywords.parameters("server", words) {
		valid := true
		switch p.name {
		case "maxconn":
			s.endpoint.MaxConnections, valid = convert.Count(p.value)
		case "weight", "port", "rise", "fall", "error-limit":
			var n int
			if n, valid = convert.Number(p.value); valid {
				*numbers[p.name] = min(n, maxWeight)
			}
		case "inter", "tcp-ut":
			var t time.Duration
			if t, valid = parseTime(p.value); valid {
				*times[p.name] = t
			}
		default:
			im.option(s, l, p)
		}
		if !valid {
			l.risk("%s is not understood: correct the line", p)
		}
	}
}

// option processes a parameter that has neither a number nor a time.
func (im *importer) option(s *server, l *line, p parameter) {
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
		s.proxy = "v1"
	case "send-proxy-v2", "send-proxy-v2-ssl", "send-proxy-v2-ssl-cn":
		s.proxy = "v2"
	case "no-send-proxy", "no-send-proxy-v2", "no-send-proxy-v2-ssl", "no-send-proxy-v2-ssl-cn":
		s.proxy = "off"
	case "verify":
		s.verify = p.value
	case "verifyhost":
		s.name = p.value
	case "sni":
		im.sni(s, l, p.value)
	case "ca-file":
		s.caFile = im.caFile(l, p.value)
	case "crt":
		s.cert = im.pem(p.value, "crt-base")
	case "observe":
		s.observe = p.value == "layer4" || p.value == "layer7"
	case "resolvers":
		s.resolvers = p.value
	case "source":
		s.source = im.source(l, p.value)
	case "usesrc", "interface":
		im.sourceOption(l, p)
	case "on-marked-down":
		s.leaves = p.value == "shutdown-sessions"
	case "proxy-v2-options":
		if strings.Contains(p.value, "unique-id") || strings.Contains(p.value, "crc32c") {
			im.lost(l, "unique-id and crc32c",
				"%s: send_proxy v2 always carries TLS data, the server name and a verified common name, but neither unique-id nor "+
					"crc32c", convert.Quote(p.value))
		}
	}
}

func (im *importer) sni(s *server, l *line, expression string) {
	name, ok := strings.CutPrefix(expression, "str(")
	if name = strings.TrimSuffix(name, ")"); ok && convert.IsHost(name) {
		s.name = name
		return
	}
	im.noteStricter(l, "sni %s is skipped, because mqedge sends a fixed server name to each endpoint: "+
		"set tls.server_name in the upstream if it differs from the endpoint's host", convert.Quote(expression))
}

// sourceOption adds a note about a parameter that follows a source address.
func (im *importer) sourceOption(l *line, p parameter) {
	switch p.name {
	case "interface":
		im.lost(l, "this source interface",
			"%s is skipped, so the kernel chooses the interface from its routing table", p)
	case "usesrc":
		l.risk("%s: the endpoint's address-based rules no longer apply, because %s", p, convert.NotTransparent)
	default:
		l.risk("%s is not expected here: correct the line", p)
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
