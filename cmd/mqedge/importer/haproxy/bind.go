package haproxy

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// Notes warn the operator: noteStricter if mqedge serves fewer clients than HAProxy, noteLooser and addRisk if it may serve more.

// bind is a parsed bind line. The binds of a frontend become one listener for each distinct bindSettings.
type bind struct {
	settings  bindSettings
	tls       []parameter // The TLS parameters, or nil without "ssl".
	line      *line
	addresses []string
	v6only    bool // Without this option, [::] also accepts IPv4 on Linux.

	transparent bool // The host need not have the addresses.
}

// bindSettings are the settings in which binds must agree to share a listener.
type bindSettings struct {
	tlsOptions     string // The TLS parameters as comparable text.
	acceptProxy    bool
	maxConnections int
	userTimeout    time.Duration
	port           int // Set only by splitByPort.
}

// splitByPort returns one bind for each address, so that each port gets its own listener.
func splitByPort(all []bind) []bind {
	var each []bind
	for _, b := range all {
		for i, port := range convert.Ports(b.addresses) {
			one := b
			one.settings.port, one.addresses = port, b.addresses[i:i+1]
			each = append(each, one)
		}
	}
	return each
}

// parseBinds returns the usable bind lines of a frontend.
func (im *importer) parseBinds(f *section) []bind {
	var all []bind
	for _, l := range f.ownLines("bind") {
		if b, ok := im.parseBind(l); ok {
			all = append(all, b)
		}
	}
	return all
}

func (im *importer) parseBind(l *line) (b bind, ok bool) {
	if len(l.words) < 2 {
		im.noteStricter(l, "left out, because it has no address")
		return bind{}, false
	}
	b.line = l
	b.parseOptions(im, l.words[2:])
	for text := range strings.SplitSeq(l.words[1], ",") {
		switch addresses, why := bindAddresses(text); {
		case why != "":
			im.noteStricter(l, "%s: %s", convert.Quote(text), why)
		default:
			b.addresses = append(b.addresses, addresses...)
		}
	}
	return b, b.addresses != nil
}

// bindAddresses returns the addresses of a bind line in mqedge's form, or why there is none.
func bindAddresses(text string) (addresses []string, why string) {
	for _, family := range []string{"unix@", "abns@", "abnsz@", "fd@", "sockpair@", "udp@", "udp4@", "udp6@", "quic4@", "quic6@", "rhttp@", "rev@"} {
		if strings.HasPrefix(text, family) {
			return nil, "left out, because mqedge listens only on TCP"
		}
	}
	if strings.HasPrefix(text, "/") {
		return nil, "left out, because mqedge does not listen on Unix sockets"
	}
	isIPv6 := strings.HasPrefix(text, "ipv6@") || strings.HasPrefix(text, "tcp6@")
	text = strings.TrimPrefix(strings.TrimPrefix(strings.TrimPrefix(strings.TrimPrefix(text, "ipv4@"), "ipv6@"), "tcp4@"), "tcp6@")
	host, ports, found := strings.CutLast(text, ":")
	if !found {
		return nil, "left out, because it is not an address with a port"
	}
	host = strings.Trim(host, "[]")
	ip, err := netip.ParseAddr(host)
	switch {
	case host == "" || host == "*":
		host = "0.0.0.0"
		if isIPv6 {
			host = "::"
		}
	case err == nil && ip.Zone() == "":
	case !convert.IsHost(host):
		return nil, "left out, because it is not an address with a port"
	}
	if addresses = convert.PortRange(host, ports); addresses == nil {
		return nil, "left out, because it is not an address with a port, or has more than 256 ports"
	}
	return addresses, ""
}

func (b *bind) parseOptions(im *importer, words []string) {
	var tls []parameter
	for _, p := range im.keywords.parameters("bind", words) {
		switch p.name {
		case "accept-proxy":
			b.settings.acceptProxy = true
		case "maxconn":
			n, ok := convert.Count(p.value)
			if !ok {
				b.line.addRisk("%s is not a valid limit, so connections are not limited", p)
			}
			b.settings.maxConnections = n
		case "tcp-ut":
			b.settings.userTimeout, _ = parseTime(p.value)
		case "v6only":
			b.v6only = true
		case "transparent":
			b.transparent = true
		default:
			if p.class.isImported() { // All other imported parameters are about TLS.
				tls = append(tls, p)
			}
		}
	}
	if slices.ContainsFunc(tls, func(p parameter) bool { return p.name == "ssl" }) {
		b.tls, b.settings.tlsOptions = tls, fmt.Sprint(tls)
	}
}

// sameSettings reports whether two binds differ only in their address.
func sameSettings(a, b bind) bool { return a.settings == b.settings }

// claimAddresses reserves and returns the addresses that no other listener uses.
func (im *importer) claimAddresses(binds []bind) []string {
	var claims []convert.Bind
	for _, k := range binds {
		for _, address := range k.addresses {
			claims = append(claims, convert.Bind{Address: address, At: k.line.place(), Only6: k.v6only})
		}
	}
	return im.Claim(claims)
}

// needsFreebind reports whether one of the binds has a specific address that the host need not have.
func needsFreebind(binds []bind) bool {
	return slices.ContainsFunc(binds, func(b bind) bool {
		return b.transparent && slices.ContainsFunc(b.addresses, func(address string) bool { return !isWildcard(address) })
	})
}

// bindPort is a port of a bind line.
type bindPort struct {
	from *line
	port int
	ipv6 bool
}

func hasAddress(binds []bind, address string) bool {
	return slices.ContainsFunc(binds, func(b bind) bool { return slices.Contains(b.addresses, address) })
}

func isWildcard(address string) bool {
	return strings.HasPrefix(address, "0.0.0.0:") || strings.HasPrefix(address, "[::]:")
}

// collectBindPorts collects the ports on which a section listens at a specific address, or only with IPv4.
func (im *importer) collectBindPorts(s *section) {
	for _, l := range slices.Concat(s.lines, s.linesInsideIf) {
		if !l.begins("bind") || s.disabled() {
			continue
		}
		for text := range strings.SplitSeq(l.arg(1), ",") {
			addresses, _ := bindAddresses(text)
			if strings.HasPrefix(wordAt(addresses, 0), "0.0.0.0:") {
				for _, port := range convert.Ports(addresses) {
					im.wildcardIPv4Binds = append(im.wildcardIPv4Binds, bindPort{from: l, port: port})
				}
			}
			first, _ := netip.ParseAddrPort(wordAt(addresses, 0))
			ipv6 := first.Addr().Unmap().Is6()
			for _, port := range convert.Ports(slices.DeleteFunc(addresses, isWildcard)) {
				im.specificBinds = append(im.specificBinds, bindPort{from: l, port: port, ipv6: ipv6})
			}
		}
	}
}

const takesClients = "this listener would also get the %s of the bind at %s, without applying their rules: " +
	"give this bind line a specific address, and import again"

// checkWildcards reports a risk if a listener on 0.0.0.0 or [::] gets more clients than in HAProxy. In mqedge, [::] always includes IPv4.
// And listeners cannot overlap, so a wildcard also gets the clients of another bind line with a specific address on its port.
func (im *importer) checkWildcards(binds []bind, addresses []string) {
	wildcardPorts := convert.Ports(slices.DeleteFunc(slices.Clone(addresses), func(a string) bool { return !isWildcard(a) }))
	for _, b := range binds {
		for _, address := range b.addresses {
			port, isIPv6Wildcard := strings.CutPrefix(address, "[::]:")
			if gainsIPv4 := isIPv6Wildcard && b.v6only && !hasAddress(binds, "0.0.0.0:"+port); gainsIPv4 {
				im.noteLooser(b.line, "mqedge does not support v6only, so it would also serve IPv4 clients")
			}
		}
	}
	for _, other := range im.wildcardIPv4Binds {
		coversOther := slices.Contains(addresses, fmt.Sprint("[::]:", other.port))
		if coversOther && !hasAddress(binds, fmt.Sprint("0.0.0.0:", other.port)) {
			im.noteLooser(binds[0].line, takesClients, "IPv4 clients", im.Origin(other.from.at))
		}
	}
	for _, other := range im.specificBinds {
		coversFamily := !other.ipv6 || slices.Contains(addresses, fmt.Sprint("[::]:", other.port))
		coversOther := coversFamily && slices.Contains(wildcardPorts, other.port)
		if coversOther && !slices.ContainsFunc(binds, func(own bind) bool { return own.line == other.from }) {
			im.noteLooser(binds[0].line, takesClients, "clients", im.Origin(other.from.at))
		}
	}
}

// defaultSomaxconn is Linux's maximum backlog of a listening socket, unless net.core.somaxconn is changed.
const defaultSomaxconn = 4096

// importListener adds one listener for binds with the same settings. backend is the frontend's [importer.mainBackend].
func (im *importer) importListener(frontend, backend *section, binds []bind, traffic trafficKind, defaultPort int) {
	l, first := configs.DefaultListener(), binds[0]
	comments := map[string]string{"": im.Origin(first.line.place())}
	if first.tls != nil {
		tls, why := im.tls(first, comments)
		if tls == nil {
			im.noteStricter(first.line, "left out, because %s", why)
			return
		}
		l.TLS = tls
	}
	if l.Bind = im.claimAddresses(binds); l.Bind == nil {
		return
	}
	l.Freebind = needsFreebind(binds)
	limit := frontend.last("maxconn")
	l.MaxConnections = im.number(limit)
	if first.settings.maxConnections > 0 {
		l.MaxConnections, limit = first.settings.maxConnections, first.line
	}
	if l.MaxConnections > 0 {
		l.MaxConnectionsQueue = min(cmp.Or(im.number(frontend.last("backlog")), l.MaxConnections), defaultSomaxconn)
		im.noteStricter(limit, "clients over this limit wait for at most max_connections_wait, which is 30s by default; HAProxy lets them "+
			"wait until they give up")
	}
	draft := listenerDraft{frontend: frontend, binds: binds, port: defaultPort, comments: comments, exceptedPeers: &convert.Addresses{}}
	var why string
	if traffic == grpcAndHTTPTraffic {
		why = im.fillListenerWithGRPC(draft, &l)
	} else {
		why = im.fillListener(draft, backend, traffic, &l)
	}
	if why == "" && l.Upstream == "" && l.Redirect == "" && !slices.ContainsFunc(l.Routes, func(r configs.Route) bool { return !r.Refuse }) {
		why = "it has no backend that can be imported"
	}
	if why != "" {
		im.noteStricter(first.line, "left out, because %s", why)
		return
	}
	im.distrustExceptedPeers(draft, &l)
	im.checkWildcards(binds, l.Bind)
	im.noteCommonName(frontend, first, &l)
	im.AddListener(&l, comments)
}

// listenerDraft is what a listener is made from.
type listenerDraft struct {
	frontend *section
	binds    []bind // They have the same settings, so the first stands for all.
	port     int    // The port of endpoints that have none.
	comments map[string]string

	exceptedPeers *convert.Addresses // The peers that are in trust_forwarded only because of "option forwardfor except".
}

// fillListener sets the protocol, rules, timeouts and routes of a listener. It returns why the listener cannot be imported, or "".
func (im *importer) fillListener(d listenerDraft, backend *section, traffic trafficKind, l *configs.Listener) (why string) {
	f := d.frontend
	im.setProtocol(f, backend, l, traffic, d.comments)
	if l.Protocol == "mqtt_ws" && l.TLS != nil { // a client that chose h2 could not open its WebSocket
		if l.TLS.ALPN = slices.DeleteFunc(l.TLS.ALPN, func(name string) bool { return name == "h2" }); len(l.TLS.ALPN) == 0 {
			l.TLS.ALPN = nil
		}
	}
	acceptAnyALPN(l)
	rules := im.newRuleReader(f, d.binds, l, traffic)
	if why := im.importAccess(d, backend, rules); why != "" {
		return why
	}
	// Each backend has timeouts, but a listener has only one idle_timeout. A broker's backend wins, because ordinary requests are still
	// limited by their upstream's response_timeout.
	timeoutsFrom := backend
	if l.Protocol == "auto" {
		timeoutsFrom = cmp.Or(im.firstWebSocketBackend(f), backend)
	} else if l.Protocol == "http" {
		timeoutsFrom = append(im.possibleBrokers(f), backend)[0]
	}
	im.listenerTimeouts(f, timeoutsFrom, d.binds[0], l, d.comments)
	im.connectRate(f, l)
	im.importRoutes(f, rules, d.port)
	return ""
}

// number parses the argument of a line as a count; 0 if there is none.
func (im *importer) number(l *line) int {
	if l == nil {
		return 0
	}
	n, ok := convert.Count(l.arg(1))
	if !ok {
		n = 0
		l.addRisk("%s is not a number that mqedge accepts, so this setting is lost", convert.Quote(l.arg(1)))
	}
	return n
}
