package nginx

import (
	"fmt"
	"net"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// defaultListen is the address of a server in http without listen.
const defaultListen = "0.0.0.0:80"

// site is a server of http.
type site struct {
	server     *directive
	listens    []listen
	names      hostNames  // if others share its address
	routes     []webRoute // none: it refuses all requests
	healthPath string
	settings   *directive // The block whose access settings apply: the server, or its only location that passes requests on.
	calls      bool       // It has grpc_pass.
	forBroker  bool       // It has gRPC, or is only for MQTT over WebSocket.
	why        string     // Why it is left out, with the line that causes that.
	shadowed   bool       // nginx sends it no requests.
	left       bool       // it does more than to pass on, redirect or refuse requests
	redirects  bool       // all requests
	refusedAt  string     // a listener that others of its address have
}

// readSites finds the sites of an http block, and those that share an address.
func (im *importer) readSites(http *directive) {
	im.sites, im.at, im.done = map[*directive]*site{}, map[string][]*site{}, map[string]bool{}
	im.secure, im.headed = map[string]bool{}, map[string]bool{}
	for _, server := range http.named("server") { // nginx uses ssl and proxy_protocol for all servers of an address
		for _, l := range im.addresses(server) {
			im.secure[l.key()] = im.secure[l.key()] || l.ssl
			im.headed[l.key()] = im.headed[l.key()] || l.proxy
		}
	}
	for _, server := range http.named("server") {
		s := &site{server: server, settings: server, listens: im.addresses(server)}
		s.calls = slices.ContainsFunc(locations(server), func(l *directive) bool { return has(l, "grpc_pass") })
		secure := slices.ContainsFunc(s.listens, func(l listen) bool { return l.ssl })
		if s.redirects = toHTTPS(server) != nil && !secure; s.redirects {
			s.routes = []webRoute{{location: server, redirects: true}}
		} else if s.left = !im.webRoutes(s, secure); s.left {
			s.routes = nil
		}
		if !s.left && has(server, "listen") {
			s.listens = im.listens(server)
		}
		im.sites[server] = s
		for _, l := range s.listens {
			if key := l.key(); !slices.Contains(im.at[key], s) {
				im.at[key] = append(im.at[key], s)
			}
		}
	}
}

// passing returns the locations of a site that pass requests on.
func (s *site) passing() []*directive {
	var all []*directive
	for _, r := range s.routes {
		if r.pass != nil {
			all = append(all, r.location)
		}
	}
	return slices.Compact(all) // A location can have several routes.
}

// isOpen reports whether a site passes on all requests of all clients.
func (im *importer) isOpen(s *site) bool {
	restricted := func(r webRoute) bool {
		return refusesAll(r.location) || !has(r.location, "proxy_pass") || has(r.location, "if") || !im.served(r.location).Not().Empty()
	}
	return slices.ContainsFunc(s.routes, func(r webRoute) bool { return r.paths == nil }) && !slices.ContainsFunc(s.routes, restricted) &&
		!has(s.server, "if") && s.server.inherited("ssl_verify_client") == nil
}

// addresses returns the listen directives of a server that may be left out. So there are no notes about them.
func (im *importer) addresses(server *directive) []listen {
	if !has(server, "listen") && server.section() == inHTTP {
		return []listen{{from: server, binds: []string{defaultListen}}}
	}
	var all []listen
	for _, d := range server.named("listen") {
		if len(d.args) == 0 || listenBinds(d) == nil || slices.Contains(d.args, "quic") || slices.Contains(d.args, "udp") {
			continue
		}
		l := listen{from: d, binds: listenBinds(d), ssl: slices.Contains(d.args, "ssl"), proxy: slices.Contains(d.args, "proxy_protocol")}
		l.first = slices.Contains(d.args, "default_server") || slices.Contains(d.args, "default")
		for _, on := range server.named("ssl") { // before nginx 1.25.1
			l.ssl = l.ssl || slices.Contains(on.args, "on")
		}
		l.ssl, l.proxy = l.ssl || im.secure[l.key()], l.proxy || im.headed[l.key()]
		all = append(all, l)
	}
	return all
}

// key is the same for listen directives whose servers nginx chooses by name.
func (l listen) key() string {
	host, port, _ := net.SplitHostPort(l.binds[0])
	if host == "::" {
		host = "0.0.0.0"
	}
	return net.JoinHostPort(convert.SameHost(host), port)
}

// company returns the other sites that share an address with a server.
func (im *importer) company(server *directive) []*site {
	var others []*site
	if s := im.sites[server]; s != nil {
		for _, l := range s.listens {
			others = append(others, im.at[l.key()]...)
		}
	}
	return slices.DeleteFunc(others, func(s *site) bool { return s.server == server })
}

// forwards imports a site together with those that share its addresses.
func (im *importer) forwards(server *directive) {
	s := im.sites[server]
	if s.routes == nil {
		return
	}
	var kinds []listen
	for _, l := range s.listens {
		if im.done[l.key()] { // it was imported with another site
			continue
		}
		l.with = im.familiesAt(l.key()).layout()
		kinds = append(kinds, l)
	}
	for _, kind := range convert.Kinds(kinds, sameKind) {
		im.Server(func() { im.webListener(kind) })
	}
}

// listen returns the directive of a site for an address.
func (s *site) listen(key string) listen {
	for _, l := range s.listens {
		if l.key() == key {
			return l
		}
	}
	return listen{}
}

// webListener adds a listener for all sites at some addresses.
func (im *importer) webListener(kind []listen) {
	key := kind[0].key()
	f := im.familiesAt(key)
	l, comments, together := im.share(f, key)
	var claimed []listen
	for _, k := range kind {
		im.done[k.key()] = true
		for _, s := range together {
			for _, other := range s.listens {
				if other.key() == k.key() && !s.refused {
					claimed = append(claimed, other)
				}
			}
		}
	}
	if l == nil {
		return
	}
	if l.Bind = im.claim(claimed); l.Bind == nil {
		return
	}
	im.divide(together, l)
	for _, k := range kind {
		im.noteFamilyOptions(k.key(), claimed, l)
	}
	im.leadRequests(together, im.separateFamilies(f, l), l, comments)
	im.refuseIPv4(claimed, l)
	im.AddListener(l, comments)
	var servers []*directive
	for _, s := range together {
		if !s.refused {
			servers = append(servers, s.server)
			im.limitsOf[l] = append(im.limitsOf[l], im.zoneLimits[s.settings]...)
			im.noteSite(s.site)
			im.audit(s.server, s.passing())
		}
	}
	for _, s := range im.at[key] {
		if !slices.Contains(servers, s.server) {
			servers, s.refusedAt = append(servers, s.server), l.Bind[0]
			im.auditNames(s.server)
		}
	}
	im.noteOverlap(l, servers...)
}

// share returns one listener for the sites of an address, or nil if none of them can be imported.
func (im *importer) share(f families, key string) (l *configs.Listener, comments map[string]string, together []*member) {
	var first *site // that was imported
	sites, defaults := f.all(), f.defaults()
	for _, s := range sites {
		if len(sites) > 1 {
			s.names = im.readHostNames(s.server, f.rivalsOf(s))
		}
		m := &member{site: s, routes: slices.Clone(s.routes)}
		together = append(together, m)
		from := s.listen(key)
		switch {
		case s.left || s.routes == nil:
			m.refused = true
			continue
		case !slices.Contains(defaults, s) && s.names.none():
			im.note(from.from, "left out, because nginx sends no requests to this server: "+
				"it has no server_name, and the default server is the one at %s", im.Origin(sites[0].server.place()))
			s.shadowed = true
			together = together[:len(together)-1]
			continue
		}
		own, ownComments, why := im.webSettings(s, from)
		if why == "" && l != nil {
			if different := differences(l, &own); different != "" {
				why = fmt.Sprintf("%s differs from that of the server at %s, and mqedge allows only one per address: "+
					"give this server its own address", different, im.Origin(first.server.place()))
			}
		}
		switch {
		case why != "":
			m.refused = true
			im.noteStricter(from.from, "left out, because %s; until then its clients are refused", why)
			continue
		case l == nil:
			l, comments, first = &own, ownComments, s
		default:
			im.join(l, &own, from)
		}
		m.access = access{allow: own.Allow, deny: own.Deny, certificate: own.TLS != nil && own.TLS.ClientAuth == "require"}
	}
	return l, comments, together
}
