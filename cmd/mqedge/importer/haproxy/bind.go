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

// bind is a bind line. If those of one frontend differ in more than the address, they become several listeners.
type bind struct {
	like  bindLike
	tls   []parameter // those about TLS, if it is terminated here
	from  *line
	binds []string
	only6 bool // without IPv4, which Linux would include

	transparent bool // The host need not have the addresses.
}

// bindLike has the properties in which listeners may differ.
type bindLike struct {
	ssl            string // all words about TLS
	proxy          bool
	maxConnections int
	userTimeout    time.Duration
	port           int // set if rules depend on it
}

// byPort separates binds if rules depend on the port.
func byPort(all []bind) []bind {
	var each []bind
	for _, b := range all {
		for i, port := range convert.Ports(b.binds) {
			one := b
			one.like.port, one.binds = port, b.binds[i:i+1]
			each = append(each, one)
		}
	}
	return each
}

// binds reads the bind lines of a frontend, and the address in the first line of a listen section.
func (im *importer) binds(f *section) []bind {
	var all []bind
	for _, l := range f.own("bind") {
		if b, ok := im.bind(l); ok {
			all = append(all, b)
		}
	}
	return all
}

func (im *importer) bind(l *line) (b bind, ok bool) {
	if len(l.words) < 2 {
		im.noteStricter(l, "left out, because it has no address")
		return bind{}, false
	}
	b.from = l
	b.options(im, l.words[2:])
	for text := range strings.SplitSeq(l.words[1], ",") {
		switch addresses, why := bindAddresses(text); {
		case why != "":
			im.noteStricter(l, "%s: %s", convert.Quote(text), why)
		default:
			b.binds = append(b.binds, addresses...)
		}
	}
	return b, b.binds != nil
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
	six := strings.HasPrefix(text, "ipv6@") || strings.HasPrefix(text, "tcp6@")
	text = strings.TrimPrefix(strings.TrimPrefix(strings.TrimPrefix(strings.TrimPrefix(text, "ipv4@"), "ipv6@"), "tcp4@"), "tcp6@")
	colon := strings.LastIndexByte(text, ':')
	if colon < 0 {
		return nil, "left out, because it is not an address with a port"
	}
	host, ports := strings.Trim(text[:colon], "[]"), text[colon+1:]
	ip, err := netip.ParseAddr(host)
	switch {
	case host == "" || host == "*":
		host = "0.0.0.0"
		if six {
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

func (b *bind) options(im *importer, words []string) {
	var tls []parameter
	for _, p := range im.keywords.parameters("bind", words) {
		switch p.name {
		case "accept-proxy":
			b.like.proxy = true
		case "maxconn":
			n, ok := convert.Count(p.value)
			if !ok {
				b.from.risk("%s is not a valid limit, so connections are not limited", p)
			}
			b.like.maxConnections = n
		case "tcp-ut":
			b.like.userTimeout, _ = parseTime(p.value)
		case "v6only":
			b.only6 = true
		case "transparent":
			b.transparent = true
		default:
			if p.class == guard || p.class == setting {
				tls = append(tls, p)
			}
		}
	}
	if slices.ContainsFunc(tls, func(p parameter) bool { return p.name == "ssl" }) {
		b.tls, b.like.ssl = tls, fmt.Sprint(tls)
	}
}

// sameKind reports whether two binds differ only in their address.
func sameKind(a, b bind) bool { return a.like == b.like }

// claim returns the addresses that no other listener uses.
func (im *importer) claim(kind []bind) []string {
	var claims []convert.Bind
	for _, k := range kind {
		for _, address := range k.binds {
			claims = append(claims, convert.Bind{Address: address, At: k.from.place(), Only6: k.only6})
		}
	}
	return im.Claim(claims)
}

// freebind reports whether one of the binds has a specific address that the host need not have.
func freebind(kind []bind) bool {
	return slices.ContainsFunc(kind, func(b bind) bool {
		return b.transparent && slices.ContainsFunc(b.binds, func(address string) bool { return !isWildcard(address) })
	})
}

// bindPort is a port of a bind line.
type bindPort struct {
	from *line
	port int
	ipv6 bool
}

func hasAddress(binds []bind, address string) bool {
	return slices.ContainsFunc(binds, func(b bind) bool { return slices.Contains(b.binds, address) })
}

func isWildcard(address string) bool {
	return strings.HasPrefix(address, "0.0.0.0:") || strings.HasPrefix(address, "[::]:")
}

// findSpecific collects the ports on which a section listens at a specific address, or only with IPv4.
func (im *importer) findSpecific(s *section) {
	for _, l := range slices.Concat(s.lines, s.conditional) {
		if !l.begins("bind") || s.disabled() {
			continue
		}
		for text := range strings.SplitSeq(l.arg(1), ",") {
			addresses, _ := bindAddresses(text)
			if strings.HasPrefix(at(addresses, 0), "0.0.0.0:") {
				for _, port := range convert.Ports(addresses) {
					im.allIPv4 = append(im.allIPv4, bindPort{from: l, port: port})
				}
			}
			first, _ := netip.ParseAddrPort(at(addresses, 0))
			ipv6 := first.Addr().Unmap().Is6()
			for _, port := range convert.Ports(slices.DeleteFunc(addresses, isWildcard)) {
				im.specific = append(im.specific, bindPort{from: l, port: port, ipv6: ipv6})
			}
		}
	}
}

const takesClients = "this listener would also get the %s of the bind at %s, without applying their rules: " +
	"give this bind line a specific address, and import again"

// checkWildcards reports a risk if a listener on all addresses gets more clients than in HAProxy: those with IPv4, or those of a bind line
// with a specific address, which the kernel prefers.
func (im *importer) checkWildcards(kind []bind, addresses []string) {
	ports := convert.Ports(slices.DeleteFunc(slices.Clone(addresses), func(a string) bool { return !isWildcard(a) }))
	for _, b := range kind {
		for _, address := range b.binds {
			if port, six := strings.CutPrefix(address, "[::]:"); six && b.only6 && !hasAddress(kind, "0.0.0.0:"+port) {
				im.noteLooser(b.from, "mqedge does not support v6only, so it would also serve IPv4 clients")
			}
		}
	}
	for _, other := range im.allIPv4 {
		if slices.Contains(addresses, fmt.Sprint("[::]:", other.port)) && !hasAddress(kind, fmt.Sprint("0.0.0.0:", other.port)) {
			im.noteLooser(kind[0].from, takesClients, "IPv4 clients", im.Origin(other.from.at))
		}
	}
	for _, other := range im.specific {
		if other.ipv6 && !slices.Contains(addresses, fmt.Sprint("[::]:", other.port)) {
			continue
		}
		if slices.Contains(ports, other.port) && !slices.ContainsFunc(kind, func(b bind) bool { return b.from == other.from }) {
			im.noteLooser(kind[0].from, takesClients, "clients", im.Origin(other.from.at))
		}
	}
}

// defaultSomaxconn is Linux's maximum backlog of a listening socket, unless net.core.somaxconn is changed.
const defaultSomaxconn = 4096

// listener adds a listener for binds of the same kind.
func (im *importer) listener(f, b *section, kind []bind, calls callKind, port int) {
	l, first := configs.DefaultListener(), kind[0]
	comments := map[string]string{"": im.Origin(first.from.place())}
	if first.tls != nil {
		tls, why := im.tls(first, comments)
		if tls == nil {
			im.noteStricter(first.from, "left out, because %s", why)
			return
		}
		l.TLS = tls
	}
	if l.Bind = im.claim(kind); l.Bind == nil {
		return
	}
	l.Freebind = freebind(kind)
	limit := f.last("maxconn")
	l.MaxConnections = im.number(limit)
	if first.like.maxConnections > 0 {
		l.MaxConnections, limit = first.like.maxConnections, first.from
	}
	if l.MaxConnections > 0 {
		l.MaxConnectionsQueue = min(cmp.Or(im.number(f.last("backlog")), l.MaxConnections), defaultSomaxconn)
		im.noteStricter(limit, "clients over this limit wait for at most max_connections_wait, which is 30s by default; HAProxy lets them "+
			"wait until they give up")
	}
	draft := listenerDraft{frontend: f, binds: kind, port: port, comments: comments, excepted: &convert.Addresses{}}
	var why string
	if calls == callsAndRequests {
		why = im.fillShared(draft, &l)
	} else {
		why = im.fill(draft, b, calls, &l)
	}
	if why == "" && l.Upstream == "" && l.Redirect == "" && !slices.ContainsFunc(l.Routes, func(r configs.Route) bool { return !r.Refuse }) {
		why = "it has no backend that can be imported"
	}
	if why != "" {
		im.noteStricter(first.from, "left out, because %s", why)
		return
	}
	im.distrustExcepted(draft, &l)
	im.checkWildcards(kind, l.Bind)
	im.noteCommonName(f, first, &l)
	im.AddListener(&l, comments)
}

// listenerDraft is what a listener is made from.
type listenerDraft struct {
	frontend *section
	binds    []bind // They are of one kind, so the first stands for all.
	port     int    // The port of endpoints that have none.
	comments map[string]string

	excepted *convert.Addresses // The peers that only an option forwardfor puts into trust_forwarded.
}

// fill sets the protocol, the rules, the timeouts and the routes of a listener. It returns why the listener cannot be imported, if that is so.
func (im *importer) fill(d listenerDraft, b *section, calls callKind, l *configs.Listener) (why string) {
	f := d.frontend
	im.protocolOf(f, b, l, calls, d.comments)
	if l.Protocol == "mqtt_ws" && l.TLS != nil { // a client that chose h2 could not open its WebSocket
		if l.TLS.ALPN = slices.DeleteFunc(l.TLS.ALPN, func(name string) bool { return name == "h2" }); len(l.TLS.ALPN) == 0 {
			l.TLS.ALPN = nil
		}
	}
	acceptAnyALPN(l)
	rules := im.newRuleReader(f, d.binds, l, calls)
	if why := im.access(d, b, rules); why != "" {
		return why
	}
	timed := b // Requests have response_timeout, so the timeouts for a broker's WebSockets come first.
	if l.Protocol == "auto" {
		timed = cmp.Or(im.broker(f), b)
	} else if l.Protocol == "http" {
		timed = append(im.unclear(f), b)[0]
	}
	im.listenerTimes(f, timed, d.binds[0], l, d.comments)
	im.rate(f, l)
	im.lead(f, rules, d.port)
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
		l.risk("%s is not a number that mqedge accepts, so this setting is lost", convert.Quote(l.arg(1)))
	}
	return n
}
