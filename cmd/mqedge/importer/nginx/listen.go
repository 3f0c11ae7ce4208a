package nginx

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// listen is a listen directive. If those of one server differ in more than the address, they become several listeners.
type listen struct {
	ssl, proxyProtocol bool
	keepalive          time.Duration // The idle time before TCP keepalive probes, or 0 for no probes.

	// These two are 0 unless the destination of proxy_pass depends on them.
	port int      // The value of $server_port.
	ipv4 ipv4Form // How $remote_addr shows IPv4 clients: plain or IPv4-mapped.

	isDefault bool   // It has the option default_server.
	sitesKey  string // Identifies the http servers that share the address. See families.groupingKey.

	from     *directive
	binds    []string
	ipv6Only bool // The address is [::], without IPv4.
}

func (im *importer) parseListens(server *directive) []listen {
	var all []listen
	for _, d := range server.named("listen") {
		if l, ok := im.parseListen(d); ok {
			// nginx applies ssl and proxy_protocol to all http servers at an address.
			l.ssl = l.ssl || im.flagOn(server, "ssl", false) || im.hasSSL[l.addressKey()] // "ssl on" exists in nginx before 1.25.1.
			l.proxyProtocol = l.proxyProtocol || im.hasProxyProtocol[l.addressKey()]
			all = append(all, l)
		}
	}
	for i := range all { // Equalise the keepalive of each port, so that its IPv4 and IPv6 addresses can share a listener.
		for _, other := range all {
			if slices.Equal(convert.Ports(all[i].binds), convert.Ports(other.binds)) {
				all[i].keepalive = max(all[i].keepalive, other.keepalive)
			}
		}
	}
	return all
}

func (im *importer) parseListen(d *directive) (l listen, ok bool) {
	if len(d.args) == 0 {
		im.noteStricter(d, "left out, because it has no address")
		return listen{}, false
	}
	l.from = d
	if strings.HasPrefix(d.args[0], "unix:") {
		im.noteStricter(d, "left out, because mqedge does not listen on Unix sockets")
		return listen{}, false
	}
	if slices.Contains(d.args[1:], "udp") || slices.Contains(d.args[1:], "quic") {
		im.noteStricter(d, "left out, because mqedge supports neither UDP nor QUIC: keep nginx for it")
		return listen{}, false
	}
	l.binds = listenBinds(d)
	if l.binds == nil {
		im.noteStricter(d, "left out, because %s is not an address with a port, or has more than 256 ports", convert.Quote(d.args[0]))
		return listen{}, false
	}
	l.ipv6Only = l.isAnyIPv6() && !im.isDualStack(l)
	for _, option := range d.args[1:] {
		im.listenOption(&l, option)
	}
	return l, true
}

func (im *importer) listenOption(l *listen, option string) {
	key, value, _ := strings.Cut(option, "=")
	switch key {
	case "ssl":
		l.ssl = true
	case "proxy_protocol":
		l.proxyProtocol = true
	case "ipv6only": // See isDualStack.
	case "so_keepalive":
		l.keepalive = im.soKeepalive(l.from, value)
	case "reuseport", "backlog", "bind", "deferred":
		// mqedge is one process, uses the maximum backlog, and always waits for data.
	case "default_server", "default":
		l.isDefault = true
	case "http2": // gRPC listeners always use HTTP/2.
	case "rcvbuf", "sndbuf", "fastopen", "setfib", "accept_filter", "multipath", "spdy":
		im.note(l.from, "%s is skipped, because mqedge has no equivalent", convert.Quote(option))
	default:
		l.from.risk("the importer does not know the parameter %s, and it may restrict access", convert.Quote(option))
	}
}

// soKeepalive parses on, off, or IDLE:INTERVAL:COUNT, of which each part may be missing.
func (im *importer) soKeepalive(d *directive, value string) time.Duration {
	const (
		kernelKeepAlive = 2 * time.Hour
		maxKeepAlive    = 9 * time.Hour // The maximum of tcp.keepalive.
	)
	idle, rest, hasColon := strings.Cut(value, ":")
	switch {
	case value == "on" || hasColon && idle == "":
		return kernelKeepAlive
	case value == "off":
		return 0
	}
	t, ok := parseTime(idle)
	if !ok || t < time.Second {
		im.note(d, "so_keepalive=%s is skipped, because the value is not valid", convert.Quote(value))
		return 0
	}
	if strings.Trim(rest, ":") != "" {
		im.note(d, "only the idle time of so_keepalive is imported; mqedge repeats unanswered probes for as long as tcp.user_timeout says")
	}
	return min(t, maxKeepAlive)
}

// listenBinds returns the addresses of a listen directive. In http, the port defaults to 80.
func listenBinds(d *directive) []string {
	if all := binds(d.args[0]); all != nil || d.section() != inHTTP || strings.Trim(d.args[0], "0123456789-") == "" {
		return all
	}
	return binds(d.args[0] + ":80")
}

// binds returns the addresses of a listen directive in mqedge's form, or nil.
func binds(text string) []string {
	host, ports, hasHost := strings.CutLast(text, ":")
	if !hasHost {
		host, ports = "0.0.0.0", text
	}
	if inner, ok := strings.CutPrefix(host, "["); ok {
		host, ok = strings.CutSuffix(inner, "]")
		ip, err := netip.ParseAddr(host)
		if !ok || err != nil || !ip.Is6() || ip.Zone() != "" {
			return nil
		}
		host = ip.String() // The wildcard address is recognised by its text.
	} else if host == "*" {
		host = "0.0.0.0"
	} else if !convert.IsHost(host) {
		return nil
	}
	return convert.PortRange(host, ports)
}

// byPort splits all so that each has one port.
func byPort(all []listen) []listen {
	var split []listen
	for _, l := range all {
		for i, port := range convert.Ports(l.binds) {
			one := l
			one.port, one.binds = port, l.binds[i:i+1]
			split = append(split, one)
		}
	}
	return split
}

// sameKind reports whether two listens differ only in their address.
func sameKind(a, b listen) bool {
	return a.ssl == b.ssl && a.proxyProtocol == b.proxyProtocol && a.keepalive == b.keepalive && a.port == b.port && a.ipv4 == b.ipv4 &&
		a.sitesKey == b.sitesKey
}

// reserveBinds reserves and returns the addresses that no other listener uses. The others get a note.
func (im *importer) reserveBinds(listens []listen) []string {
	var all []convert.Bind
	for _, l := range listens {
		advice := ""
		switch {
		case len(l.binds) > 0 && im.redirecting[l.binds[0]]:
			advice = ", and its clients are redirected to https"
		case l.ssl && l.from.section() == inStream:
			advice = "; if the servers differ only in their certificates, add these certificates to tls.certificates of that listener, " +
				"which selects one by SNI"
		}
		for _, bind := range l.binds {
			all = append(all, convert.Bind{Address: bind, At: l.from.place(), Else: advice})
		}
	}
	return im.Claim(all)
}
