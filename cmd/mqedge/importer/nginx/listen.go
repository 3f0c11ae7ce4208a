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
	ssl, proxy bool
	keepalive  time.Duration // 0: none

	port int      // if the destination depends on it, else 0
	ipv4 ipv4Form // likewise

	first bool   // for clients that ask for an unknown name
	with  string // the servers of http that share the address

	from  *directive
	binds []string
	only6 bool // [::] without IPv4
}

// listens reads the listen directives of a server.
func (im *importer) listens(server *directive) []listen {
	var all []listen
	for _, d := range server.named("listen") {
		if l, ok := im.listen(d); ok {
			l.ssl = l.ssl || im.on(server, "ssl", false) || im.secure[l.key()] // the directive is of nginx before 1.25.1
			l.proxy = l.proxy || im.headed[l.key()]
			all = append(all, l)
		}
	}
	for i := range all { // so that the addresses of IPv4 and IPv6 stay together
		for _, other := range all {
			if slices.Equal(convert.Ports(all[i].binds), convert.Ports(other.binds)) {
				all[i].keepalive = max(all[i].keepalive, other.keepalive)
			}
		}
	}
	return all
}

func (im *importer) listen(d *directive) (l listen, ok bool) {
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
	l.only6 = l.isAnyIPv6() && !im.isDualStack(l)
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
		l.proxy = true
	case "ipv6only": // See isDualStack.
	case "so_keepalive":
		l.keepalive = im.soKeepalive(l.from, value)
	case "reuseport", "backlog", "bind", "deferred":
		// mqedge is one process, uses the maximum backlog, and always waits for data.
	case "default_server", "default":
		l.first = true
	case "http2": // always used for calls
	case "rcvbuf", "sndbuf", "fastopen", "setfib", "accept_filter", "multipath", "spdy":
		im.note(l.from, "%s is skipped, because mqedge has no equivalent", convert.Quote(option))
	default:
		l.from.risk("the importer does not know the parameter %s, and it may restrict access", convert.Quote(option))
	}
}

// soKeepalive parses on, off, or IDLE:INTERVAL:COUNT, of which each part may be missing.
func (im *importer) soKeepalive(d *directive, value string) time.Duration {
	const kernelKeepAlive = 2 * time.Hour
	idle, rest, parts := strings.Cut(value, ":")
	switch {
	case value == "on" || parts && idle == "":
		return kernelKeepAlive
	case value == "off":
		return 0
	}
	t, ok := parseTime(idle)
	if !parts || !ok || t < time.Second {
		im.note(d, "so_keepalive=%s is skipped, because the value is not valid", convert.Quote(value))
		return 0
	}
	if strings.Trim(rest, ":") != "" {
		im.note(d, "only the idle time of so_keepalive is imported; mqedge repeats unanswered probes for as long as tcp.user_timeout says")
	}
	return min(t, 9*time.Hour)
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
	host, ports := "0.0.0.0", text
	if colon := strings.LastIndexByte(text, ':'); colon >= 0 {
		host, ports = text[:colon], text[colon+1:]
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
	return a.ssl == b.ssl && a.proxy == b.proxy && a.keepalive == b.keepalive && a.port == b.port && a.ipv4 == b.ipv4 && a.with == b.with
}

// claim returns the addresses that no other listener uses.
func (im *importer) claim(kind []listen) []string {
	var all []convert.Bind
	for _, l := range kind {
		other := ""
		switch {
		case len(l.binds) > 0 && im.redirecting[l.binds[0]]:
			other = ", and its clients are redirected to https"
		case l.ssl && l.from.section() == inStream:
			other = "; if the servers differ only in their certificates, add these certificates to tls.certificates of that listener, " +
				"which selects one by SNI"
		}
		for _, bind := range l.binds {
			all = append(all, convert.Bind{Address: bind, At: l.from.place(), Else: other})
		}
	}
	return im.Claim(all)
}
