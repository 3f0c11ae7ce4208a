package haproxy

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// use is what an upstream is made from.
type use struct {
	backend     *section
	protocol    string
	serverNames bool // of TLS
	calls       callKind
	port        int // of endpoints without one, if there are such
}

// use returns the name of the upstream for a backend, with the settings of the listener. Endpoints without a port get port.
func (im *importer) use(b *section, l *configs.Listener, calls callKind, port int) string {
	im.reached[b] = true
	from := use{b, l.Protocol, l.HasServerNames(), calls, port}
	if _, is := im.known[b]; is {
		from.port = 0
	}
	if name, is := im.used[from]; is {
		return name
	}
	name := im.upstream(b, l, calls, port)
	if _, is := im.known[b]; is {
		from.port = 0
	}
	im.used[from] = name
	return name
}

func (im *importer) upstream(b *section, l *configs.Listener, calls callKind, port int) string {
	u, comments := configs.DefaultUpstream(), map[string]string{"": im.Origin(b.head.at)}
	servers := im.servers(b, port)
	for _, s := range servers {
		u.Endpoints = append(u.Endpoints, s.endpoint)
	}
	templates := im.template(b, &u)
	servers = append(servers, templates...)
	if len(servers) > 0 {
		im.likeServers(b, servers, l, &u)
	}
	im.upstreamTimes(b, &u, comments)
	if t, line := im.timeout(b, "server"); l.Protocol == "http" && line != nil {
		u.ResponseTimeout = t
		comments[".response_timeout"] = im.Origin(line.at)
	}
	if l.Protocol == "grpc" {
		im.useCalls(b, &u, calls)
	}
	im.balance(b, l, &u)
	im.health(b, servers, l, &u)

	plain := u
	plain.TLS, plain.ExHook, plain.DNS = nil, nil, nil
	shape := fmt.Sprintf("%p %+v %+v %+v %v %v", b, plain, u.TLS, u.DNS, l.Protocol == "grpc", l.Protocol == "http")
	if name, made := im.made[shape]; made {
		return name
	}
	name := im.AddUpstream(b.head.place(), b.name, convert.Ports(l.Bind)[0], &u, comments)
	im.made[shape] = name
	return name
}

// likeServers sets what an upstream has only once, to the value of most servers.
func (im *importer) likeServers(b *section, servers []server, l *configs.Listener, u *configs.Upstream) {
	u.SendProxy = mostly(servers, func(s server) string { return s.proxy })
	secure := mostly(servers, func(s server) bool { return s.ssl })
	first := servers[0]
	for _, s := range servers {
		switch {
		case s.proxy != "off" && u.SendProxy == "off":
			s.from.risk("the other servers get no PROXY header, and mqedge has one setting for the whole upstream, so clients could send " +
				"this server a forged header")
		case s.ssl && !secure:
			s.from.risk("the other servers do not use TLS, and mqedge has one setting for the whole upstream, so this server would be " +
				"reached without TLS")
		case s.proxy != u.SendProxy:
			im.noteStricter(s.from,
				"its PROXY protocol setting differs from the other servers, and mqedge has one for the whole upstream: "+
					"send_proxy %s", u.SendProxy)
		case s.ssl != secure:
			im.noteStricter(s.from, "only some of the servers use TLS, and mqedge has one setting for the whole upstream: "+
				"move this server to its own upstream")
		}
		if s.ssl && !first.ssl {
			first = s
		}
		if s.source != "" && !slices.Contains(u.SourceAddresses, s.source) {
			u.SourceAddresses = append(u.SourceAddresses, s.source)
		}
		if s.timeout > 0 {
			u.TCP.UserTimeout = userTimeout(s.timeout)
			u.TCP.KeepAlive = min(u.TCP.KeepAlive, (u.TCP.UserTimeout / 2).Truncate(time.Second)) // else the first lost probe would end a connection
		}
	}
	if line := b.last("source"); line != nil && u.SourceAddresses == nil {
		if address := im.source(line, line.arg(1)); address != "" {
			u.SourceAddresses = []string{address}
		}
		for _, p := range im.keywords.parameters("server", line.from(2)) {
			im.sourceOption(line, p)
		}
	}
	if l.Protocol == "grpc" && u.SendProxy != "off" {
		u.SendProxy = "off"
		im.noteStricter(first.from,
			"mqedge sends no PROXY header to gRPC servers, because their connections carry the calls of many clients: "+
				"make the servers accept connections without it, and set X-Forwarded-For: $remote_addr in request_headers")
	}
	if secure {
		u.TLS = im.upstreamTLS(first)
		for _, s := range servers {
			if s.ssl && (s.verify != first.verify || s.caFile != first.caFile || s.cert != first.cert || s.name != first.name) {
				im.noteStricter(s.from, "its TLS settings differ from those on line %d, which mqedge uses for the whole upstream: "+
					"move this server to its own upstream", first.from.at.Line)
			}
		}
	}
	im.noteQueue(servers, l)
}

// noteQueue says what happens to the clients that HAProxy queues for a server that has reached its maxconn.
func (im *importer) noteQueue(servers []server, l *configs.Listener) {
	i := slices.IndexFunc(servers, func(s server) bool { return s.endpoint.MaxConnections > 0 })
	if i < 0 {
		return
	}
	at := servers[i].from.place().About("no queue for a full server")
	switch {
	case l.Protocol != "grpc":
		im.Stricter(at, "HAProxy queues clients for a server that has reached its maxconn, but mqedge gives them another "+
			"endpoint, even a backup, and refuses them if all are full: raise the endpoints' max_connections if that happens")
	case slices.ContainsFunc(servers, func(s server) bool { return s.endpoint.Backup }):
		im.Note(at, "HAProxy queues calls for a server that has reached its maxconn, but mqedge first gives them to a backup")
	}
}

// mostly returns the value that most servers have, and the first of these servers.
func mostly[T comparable](servers []server, of func(server) T) T {
	count, best := map[T]int{}, of(servers[0])
	for _, s := range servers {
		value := of(s)
		count[value]++
		if count[value] > count[best] {
			best = value
		}
	}
	return best
}

func (im *importer) upstreamTLS(s server) *configs.UpstreamTLS {
	u := configs.DefaultUpstreamTLS()
	u.CAFile = s.caFile
	if s.cert != "" {
		c := pair(s.cert)
		u.CertFile, u.KeyFile = c.CertFile, c.KeyFile
	}
	if convert.IsHost(s.name) {
		u.ServerName = s.name
	}
	switch {
	case s.verify == "none":
		im.noteStricter(s.from, "verify none accepts any certificate, but mqedge always verifies it: "+
			"set tls.ca_file in the upstream, and tls.server_name if the certificate is not for the endpoint's host")
	case u.ServerName == "":
		im.noteStricter(s.from,
			"without verifyhost or sni, HAProxy does not verify the name in the certificate, but mqedge compares it with "+
				"the endpoint's host: set tls.server_name in the upstream if the certificate is for another name")
	}
	return &u
}

func (im *importer) upstreamTimes(b *section, u *configs.Upstream, comments map[string]string) {
	if t, l := im.timeout(b, "connect"); l != nil {
		u.ConnectTimeout = t
		comments[".connect_timeout"] = im.Origin(l.at)
	}
	if l := b.last("retries"); l != nil {
		if n, ok := convert.Number(l.arg(1)); ok {
			u.Tries = n + 1
			comments[".tries"] = im.Origin(l.at) + ", each try uses another endpoint"
		}
	}
	if (b.on("srvtcpka") || b.on("tcpka")) && b.last("srvtcpka-idle") != nil {
		u.TCP.KeepAlive = im.probes(b, "srvtcpka-idle")
	}
}

// useCalls sets what is specific to an upstream for gRPC.
func (im *importer) useCalls(b *section, u *configs.Upstream, calls callKind) {
	timeout, timeoutLine := im.timeout(b, "server")
	if calls == hookCalls {
		x := configs.DefaultExHook()
		x.Timeout = timeout
		u.ExHook = &x
		im.note(b.head, "imported with exhook: {}, because its names, rules or comments suggest EMQX's hooks; remove that key if this is "+
			"another gRPC service")
		return
	}
	im.note(b.head, "imported as a generic gRPC service; if these calls are EMQX's hooks, add exhook: {} to the upstream")
	im.noteStricter(b.head, "%s", convert.OwnAuthority)
	if timeoutLine != nil {
		im.note(timeoutLine, "for gRPC it is %s", convert.NoCallTimeout)
	}
}

// template imports a server-template as DNS discovery, and returns its server settings.
func (im *importer) template(b *section, u *configs.Upstream) []server {
	lines := b.own("server-template")
	if len(lines) == 0 {
		return nil
	}
	for _, l := range lines[1:] {
		im.noteStricter(l, "left out, because mqedge resolves only one DNS name per upstream, the one on line %d: "+
			"add these servers to endpoints", lines[0].at.Line)
	}
	l, s := lines[0], plainServer()
	for _, d := range inForce(b) {
		im.options(&s, d, d.words[1:])
	}
	im.options(&s, l, l.from(4))
	s.from = l
	dns := configs.DefaultDNS()
	name := l.arg(3)
	if host, port, err := net.SplitHostPort(name); err == nil {
		dns.Port, _ = strconv.Atoi(port)
		name = host
	}
	if strings.HasPrefix(name, "_") {
		dns.Type, dns.Port = "srv", 0
	}
	if !convert.IsHost(name) || dns.Type == "a" && (dns.Port < 1 || dns.Port > 65535) {
		im.noteStricter(l, "left out, because %s is neither a name with a port nor an SRV name", convert.Quote(l.arg(3)))
		return nil
	}
	dns.Name = name
	im.resolver(s.resolvers, &dns)
	if s.endpoint != configs.DefaultEndpoint() {
		im.lost(l, "weight, maxconn and backup",
			"weight, maxconn and backup are skipped: each resolved address gets the values from its SRV record, or the defaults")
	}
	u.DNS = &dns
	return []server{s}
}

// resolver imports the address of the DNS server, and the interval.
func (im *importer) resolver(name string, dns *configs.DNS) {
	r := im.resolvers[name]
	if r == nil {
		return
	}
	im.reached[r] = true
	for i, l := range r.own("nameserver") {
		text := strings.TrimPrefix(strings.TrimPrefix(l.arg(2), "udp@"), "tcp@")
		if address, ok := convert.Address(text); ok && i == 0 {
			dns.Resolver = address
		} else if i > 0 {
			im.note(l, "mqedge queries only one DNS server, so the first one is imported; remove dns.resolver to use the system's servers")
		}
	}
	if host, _, _ := net.SplitHostPort(dns.Resolver); dns.Resolver != "" && net.ParseIP(host) == nil {
		dns.Resolver = ""
	}
	dns.Interval = time.Second // HAProxy's default
	if t, l := im.timeout(r, "resolve"); l != nil {
		dns.Interval = max(t, time.Second)
	}
}
