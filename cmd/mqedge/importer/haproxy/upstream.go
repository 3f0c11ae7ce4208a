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

// upstreamKey has the inputs of [importer.importUpstream], as a cache key. One backend can become several upstreams, because some settings
// depend on the listener.
type upstreamKey struct {
	backend        *section
	protocol       string
	hasServerNames bool // The listener knows its clients' TLS server names.
	traffic        trafficKind
	defaultPort    int // The port of servers without one, or 0 if all have their own.
}

// upstreamFor returns the name of the upstream for a backend, with the settings of the listener. Endpoints without a port get port.
func (im *importer) upstreamFor(b *section, l *configs.Listener, traffic trafficKind, port int) string {
	im.imported[b] = true
	key := upstreamKey{backend: b, protocol: l.Protocol, hasServerNames: l.HasServerNames(), traffic: traffic, defaultPort: port}
	if _, allHavePorts := im.serverCache[b]; allHavePorts { // Only the servers of such backends are cached.
		key.defaultPort = 0
	}
	if name, ok := im.upstreamByKey[key]; ok {
		return name
	}
	name := im.importUpstream(b, l, traffic, port)
	if _, allHavePorts := im.serverCache[b]; allHavePorts { // importUpstream may just have filled the cache.
		key.defaultPort = 0
	}
	im.upstreamByKey[key] = name
	return name
}

func (im *importer) importUpstream(b *section, l *configs.Listener, traffic trafficKind, port int) string {
	u, comments := configs.DefaultUpstream(), map[string]string{"": im.Origin(b.head.at)}
	servers := im.servers(b, port)
	for _, s := range servers {
		u.Endpoints = append(u.Endpoints, s.endpoint)
	}
	templates := im.importServerTemplate(b, &u)
	servers = append(servers, templates...)
	if len(servers) > 0 {
		im.mergeServerOptions(b, servers, l, &u)
	}
	im.upstreamTimeouts(b, &u, comments)
	if t, line := im.timeout(b, "server"); l.Protocol == "http" && line != nil {
		u.ResponseTimeout = t
		comments[".response_timeout"] = im.Origin(line.at)
	}
	if l.Protocol == "grpc" {
		im.setGRPCOptions(b, &u, traffic, convert.Ports(l.Bind)[0])
	}
	im.balance(b, l, &u)
	im.health(b, servers, l, &u)

	// Different keys can give identical upstreams, so reuse an earlier one. The pointers are cleared, because %+v would print their addresses.
	plain := u
	plain.TLS, plain.ExHook, plain.DNS = nil, nil, nil
	content := fmt.Sprintf("%p %+v %+v %+v %+v %v %v", b, plain, u.TLS, u.ExHook, u.DNS, l.Protocol == "grpc", l.Protocol == "http")
	if name, ok := im.upstreamByContent[content]; ok {
		return name
	}
	name := im.AddUpstream(b.head.place(), b.name, convert.Ports(l.Bind)[0], &u, comments)
	im.upstreamByContent[content] = name
	return name
}

// mergeServerOptions merges the options that HAProxy has per server, but mqedge per upstream. For TLS and PROXY headers, the majority wins.
func (im *importer) mergeServerOptions(b *section, servers []server, l *configs.Listener, u *configs.Upstream) {
	u.SendProxy = mostCommon(servers, func(s server) string { return s.sendProxy })
	secure := mostCommon(servers, func(s server) bool { return s.ssl })
	first := servers[0]
	for _, s := range servers {
		switch {
		case s.sendProxy != "off" && u.SendProxy == "off":
			s.line.addRisk("the other servers get no PROXY header, and mqedge has one setting for the whole upstream, so clients could send " +
				"this server a forged header")
		case s.ssl && !secure:
			s.line.addRisk("the other servers do not use TLS, and mqedge has one setting for the whole upstream, so this server would be " +
				"reached without TLS")
		case s.sendProxy != u.SendProxy:
			im.noteStricter(s.line,
				"its PROXY protocol setting differs from the other servers, and mqedge has one for the whole upstream: "+
					"send_proxy %s", u.SendProxy)
		case s.ssl != secure:
			im.noteStricter(s.line, "only some of the servers use TLS, and mqedge has one setting for the whole upstream: "+
				"move this server to its own upstream")
		}
		if s.ssl && !first.ssl {
			first = s
		}
		if s.source != "" && !slices.Contains(u.SourceAddresses, s.source) {
			u.SourceAddresses = append(u.SourceAddresses, s.source)
		}
		if s.userTimeout > 0 {
			u.TCP.UserTimeout = userTimeout(s.userTimeout)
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
		im.noteStricter(first.line,
			"mqedge sends no PROXY header to gRPC servers, because their connections carry the calls of many clients: "+
				"make the servers accept connections without it, and set X-Forwarded-For: $remote_addr in request_headers")
	}
	if secure {
		u.TLS = im.upstreamTLS(first)
		for _, s := range servers {
			if s.ssl && (s.verify != first.verify || s.caFile != first.caFile || s.cert != first.cert || s.tlsName != first.tlsName) {
				im.noteStricter(s.line, "its TLS settings differ from those on line %d, which mqedge uses for the whole upstream: "+
					"move this server to its own upstream", first.line.at.Line)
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
	at := servers[i].line.place().About("no queue for a full server")
	switch {
	case l.Protocol != "grpc":
		im.Stricter(at, "HAProxy queues clients for a server that has reached its maxconn, but mqedge gives them another "+
			"endpoint, even a backup, and refuses them if all are full: raise the endpoints' max_connections if that happens")
	case slices.ContainsFunc(servers, func(s server) bool { return s.endpoint.Backup }):
		im.Note(at, "HAProxy queues calls for a server that has reached its maxconn, but mqedge first gives them to a backup")
	}
}

// mostCommon returns the value that most servers have.
func mostCommon[T comparable](servers []server, valueOf func(server) T) T {
	count, best := map[T]int{}, valueOf(servers[0])
	for _, s := range servers {
		value := valueOf(s)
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
		c := keyPair(s.cert)
		u.CertFile, u.KeyFile = c.CertFile, c.KeyFile
	}
	if convert.IsHost(s.tlsName) {
		u.ServerName = s.tlsName
	}
	switch {
	case s.verify == "none":
		im.noteStricter(s.line, "verify none accepts any certificate, but mqedge always verifies it: "+
			"set tls.ca_file in the upstream, and tls.server_name if the certificate is not for the endpoint's host")
	case u.ServerName == "":
		im.noteStricter(s.line,
			"without verifyhost or sni, HAProxy does not verify the name in the certificate, but mqedge compares it with "+
				"the endpoint's host: set tls.server_name in the upstream if the certificate is for another name")
	}
	return &u
}

func (im *importer) upstreamTimeouts(b *section, u *configs.Upstream, comments map[string]string) {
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
	if (b.hasOption("srvtcpka") || b.hasOption("tcpka")) && b.last("srvtcpka-idle") != nil {
		u.TCP.KeepAlive = im.keepAliveIdle(b, "srvtcpka-idle")
	}
}

// setGRPCOptions sets what is specific to an upstream for gRPC. The note about hooks names the listener's port, because a backend that
// also serves another frontend can become a second, generic upstream.
func (im *importer) setGRPCOptions(b *section, u *configs.Upstream, traffic trafficKind, port int) {
	timeout, timeoutLine := im.timeout(b, "server")
	if traffic == hookTraffic {
		x := configs.DefaultExHook()
		x.Timeout = timeout
		u.ExHook = &x
		im.note(b.head, "imported with exhook: {} for port %d, because its names, rules or comments suggest EMQX's hooks; remove that "+
			"key if this is another gRPC service", port)
		return
	}
	im.note(b.head, "imported as a generic gRPC service; if these calls are EMQX's hooks, add exhook: {} to the upstream")
	im.noteStricter(b.head, "%s. "+onlyCalls, convert.OwnAuthority, "backend "+convert.Quote(b.name))
	if timeoutLine != nil {
		im.note(timeoutLine, "for gRPC it is %s", convert.NoCallTimeout)
	}
}

// importServerTemplate imports a server-template as DNS discovery, and returns its server settings.
func (im *importer) importServerTemplate(b *section, u *configs.Upstream) []server {
	lines := b.ownLines("server-template")
	if len(lines) == 0 {
		return nil
	}
	for _, l := range lines[1:] {
		im.noteStricter(l, "left out, because mqedge resolves only one DNS name per upstream, the one on line %d: "+
			"add these servers to endpoints", lines[0].at.Line)
	}
	l, s := lines[0], defaultServer()
	for _, d := range defaultServerLines(b) {
		im.parseServerOptions(&s, d, d.words[1:])
	}
	im.parseServerOptions(&s, l, l.from(4))
	s.line = l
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
		im.noteLost(l, "weight, maxconn and backup",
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
	im.imported[r] = true
	for i, l := range r.ownLines("nameserver") {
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
