package haproxy

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/configs/convert"
)

// bind is a bind line. If those of one frontend differ in more than the address, they become several listeners.
type bind struct {
	like  bindLike
	tls   []string // the words about TLS, if it is terminated here
	from  *line
	binds []string
	only6 bool // without IPv4, which Linux would include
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
		im.note(l, "has no address: left out")
		return bind{}, false
	}
	b.from = l
	b.options(im, l.words[2:])
	for text := range strings.SplitSeq(l.words[1], ",") {
		switch addresses, why := bindAddresses(text); {
		case why != "":
			im.note(l, "%s: %s", convert.Shown(text), why)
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
			return nil, "mqedge listens on TCP only: left out"
		}
	}
	if strings.HasPrefix(text, "/") {
		return nil, "mqedge does not listen on unix sockets: left out"
	}
	six := strings.HasPrefix(text, "ipv6@")
	text = strings.TrimPrefix(strings.TrimPrefix(strings.TrimPrefix(strings.TrimPrefix(text, "ipv4@"), "ipv6@"), "tcp4@"), "tcp6@")
	colon := strings.LastIndexByte(text, ':')
	if colon < 0 {
		return nil, "is not an address with a port: left out"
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
		return nil, "is not an address with a port: left out"
	}
	if addresses = convert.PortRange(host, ports); addresses == nil {
		return nil, "is not an address with a port, or has more than 256 ports: left out"
	}
	return addresses, ""
}

// withValue returns the words about TLS that have a value.
func withValue() []string {
	return []string{
		"crt", "default-crt", "crt-list", "ca-file", "ca-verify-file", "ca-sign-file", "ca-sign-pass", "verify", "crl-file", "alpn", "npn", "ssl-min-ver", "ssl-max-ver",
		"ciphers", "ciphersuites", "curves", "ecdhe", "tls-ticket-keys", "sigalgs", "client-sigalgs", "ca-ignore-err", "crt-ignore-err", "ocsp-update", "ech",
	}
}

func (b *bind) options(im *importer, words []string) {
	for i := 0; i < len(words); i++ {
		word, value := words[i], ""
		if i+1 < len(words) {
			value = words[i+1]
		}
		switch {
		case slices.Contains(withValue(), word):
			b.tls = append(b.tls, word, value)
			i++
		case word == "ssl" || strings.HasPrefix(word, "no-") || strings.HasPrefix(word, "force-") || word == "strict-sni" || word == "allow-0rtt" ||
			word == "prefer-client-ciphers" || word == "generate-certificates":
			b.tls = append(b.tls, word, "")
		case word == "accept-proxy":
			b.like.proxy = true
		case word == "maxconn":
			n, ok := convert.Count(value)
			if !ok {
				im.note(b.from, "%s is not understood: left out", convert.Shown(word+" "+value))
			}
			b.like.maxConnections = n
			i++
		case word == "tcp-ut":
			b.like.userTimeout, _ = parseTime(value)
			i++
		case word == "v6only":
			b.only6 = true
		case word == "v4v6" || word == "defer-accept" || word == "tfo" || word == "quic-force-retry":
		case slices.Contains([]string{"backlog", "name", "nice", "id", "idle-ping", "process", "thread", "shards", "user", "group", "mode", "uid", "gid", "level", "proto", "severity-output", "guid-prefix"}, word):
			i++
		case word == "interface" || word == "namespace" || word == "mss" || word == "label" || word == "tcp-md5sig" || word == "cc":
			im.note(b.from, "%s: mqedge has nothing like it, the address is listened on without", convert.Shown(word+" "+value))
			i++
		default:
			im.note(b.from, "%s: mqedge has nothing like it, the address is listened on without", convert.Shown(word))
		}
	}
	if !slices.Contains(b.tls, "ssl") {
		b.tls = nil
	}
	b.like.ssl = strings.Join(b.tls, " ")
}

// sameKind returns the first bind together with all that only differ from it in the address, and the others.
func sameKind(all []bind) (same, others []bind) {
	for _, b := range all {
		if b.like == all[0].like {
			same = append(same, b)
		} else {
			others = append(others, b)
		}
	}
	return same, others
}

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

// ofLinux is how many clients wait in a socket at most, unless net.core.somaxconn is changed.
const ofLinux = 4096

// listener adds a listener for binds of the same kind.
func (im *importer) listener(f, b *section, kind []bind, calls callKind, port int) {
	l, first := configs.DefaultListener(), kind[0]
	comments := map[string]string{"": im.Origin(first.from.place())}
	if first.tls != nil {
		tls, why := im.tls(first, comments)
		if tls == nil {
			im.note(first.from, "left out, as %s", why)
			return
		}
		l.TLS = tls
	}
	if l.Bind = im.claim(kind); l.Bind == nil {
		return
	}
	limit := f.last("maxconn")
	l.MaxConnections = im.number(limit)
	if first.like.maxConnections > 0 {
		l.MaxConnections, limit = first.like.maxConnections, first.from
	}
	if l.MaxConnections > 0 {
		l.MaxConnectionsQueue = min(cmp.Or(im.number(f.last("backlog")), l.MaxConnections), ofLinux)
		im.note(limit, "clients beyond it wait for others to leave, but only for max_connections_wait, 30s; HAProxy lets them wait until they give up")
	}
	im.protocolOf(f, b, &l, calls, comments)
	if l.Protocol == "mqtt_ws" && l.TLS != nil { // a client that chose h2 could not open its WebSocket
		if l.TLS.ALPN = slices.DeleteFunc(l.TLS.ALPN, func(name string) bool { return name == "h2" }); len(l.TLS.ALPN) == 0 {
			l.TLS.ALPN = nil
		}
	}
	rules := im.newRuleReader(f, &l, calls)
	if why := im.access(f, b, first, rules, comments); why != "" {
		im.note(first.from, "left out, as %s", why)
		return
	}
	if l.Protocol == "auto" {
		im.listenerTimes(f, im.broker(f), first, &l, comments) // requests have response_timeout
	} else {
		im.listenerTimes(f, b, first, &l, comments)
	}
	im.rate(f, &l)
	if calls != streams && calls != requests {
		l.Upstream = im.use(b, &l, calls, port)
	} else if im.lead(f, rules, calls, port); l.Upstream == "" && l.Routes == nil {
		im.note(first.from, "left out, as it would lead nowhere")
		return
	}
	im.AddListener(&l, comments)
}

// number parses the argument of a line as a count; 0 if there is none.
func (im *importer) number(l *line) int {
	if l == nil {
		return 0
	}
	n, ok := convert.Count(l.arg(1))
	if !ok {
		n = 0
		im.note(l, "%s is not a number that mqedge can take: left out", convert.Shown(l.arg(1)))
	}
	return n
}

// stream collects the properties from which the protocol of a frontend is guessed.
func (im *importer) stream(f, b *section, l *configs.Listener) convert.Stream {
	backends := []*section{b}
	if !f.http() && f.head != nil {
		backends = im.reachable(f)
	}
	st := rulesOf(f)
	st.Said, st.Names, st.HTTP = im.protocol, []string{f.name}, f.http() || b.http()
	for _, b := range backends {
		of := im.evidenceOf(b)
		st.Behind, st.Names, st.TLSBehind = append(st.Behind, of.Behind...), append(st.Names, of.Names...), st.TLSBehind || of.TLSBehind
		st.Passed, st.WebSocket, st.MQTT = st.Passed || of.Passed, st.WebSocket || of.WebSocket, st.MQTT || of.MQTT
	}
	if l != nil {
		st.TLS, st.Front = l.TLS != nil, convert.Ports(l.Bind)
		return st
	}
	for _, line := range f.own("bind") {
		addresses, _ := bindAddresses(line.arg(1))
		st.Front, st.TLS = append(st.Front, convert.Ports(addresses)...), st.TLS || slices.Contains(line.words, "ssl")
	}
	return st
}

// evidenceOf returns what a backend says about the protocol.
func (im *importer) evidenceOf(b *section) convert.Stream {
	if known, is := im.evidence[b]; is {
		return known
	}
	st := rulesOf(b)
	st.WebSocket = st.WebSocket || im.mqttPath[b]
	var addresses []string
	for _, s := range b.own("server") {
		if address, ok := serverAddress(s.arg(2), 0); ok {
			addresses = append(addresses, address)
			if host := address[:strings.LastIndexByte(address, ':')]; strings.Trim(host, "0123456789.") != "" {
				st.Names = append(st.Names, host)
			}
		}
		st.TLSBehind = st.TLSBehind || slices.Contains(s.words, "ssl")
	}
	for _, d := range b.under("default-server") {
		st.TLSBehind = st.TLSBehind || slices.Contains(d.words, "ssl")
	}
	st.Behind, st.Names = convert.Ports(addresses), append(st.Names, b.name)
	slices.Sort(st.Behind)
	st.Behind = slices.Compact(st.Behind) // since every listener that leads here looks at them
	im.evidence[b] = st
	return st
}

// rulesOf returns what the rules of a section say about the protocol.
func rulesOf(s *section) convert.Stream {
	return convert.Stream{
		Passed:    s.mentions("req.ssl_") || s.mentions("req_ssl_") || s.mentions("ssl_hello"),
		WebSocket: s.mentions("websocket") || s.mentions("WebSocket") || s.mentions("/mqtt"),
		MQTT:      s.mentions("mqtt_is_valid") || s.mentions("mqtt_field_value"),
	}
}

func (im *importer) protocolOf(f, b *section, l *configs.Listener, calls callKind, comments map[string]string) {
	switch calls {
	case anyCalls, hookCalls:
		l.Protocol = "grpc"
		if l.TLS != nil {
			l.TLS.ALPN = nil // mqedge always offers h2
		}
		return
	case requests:
		if l.Protocol = "http"; im.broker(f) != nil {
			l.Protocol = "auto"
			if l.TLS != nil {
				l.TLS.ALPN = nil // mqedge chooses by what else a client offers
			}
		}
		return
	case websocket:
		l.Protocol = "mqtt_ws"
		im.note(f.head, "mode http: carried over as MQTT over WebSocket, which mqedge serves by itself; rules about HTTP are not")
		return
	}
	var why string
	if l.Protocol, why = im.stream(f, b, l).Protocol(); why != "" {
		comments[".protocol"] = why
	}
	if why == convert.TLSPassed && im.protocol == "mqtt" {
		im.note(f.head, "its TLS does not end here, so it stays protocol tcp: mqedge could not read what clients say")
	}
}
