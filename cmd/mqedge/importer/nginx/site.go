package nginx

import (
	"fmt"
	"net"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// defaultListen is for http servers without listen.
const defaultListen = "0.0.0.0:80"

// site is a server block in http {}. Sites that share an address become one listener, whose routes tell them apart by host name.
//
// A site has no routes if it refuses all requests, or cannot be imported (staysInNginx). If other sites at its address get a listener,
// that listener refuses the site's host names, so that no other site gets those requests.
type site struct {
	server        *directive
	listens       []listen
	names         hostNames // Only read if other sites share its address.
	routes        []webRoute
	healthPath    string
	settings      *directive // The block whose access settings apply: the server, or its only location that passes requests on.
	hasGRPC       bool
	forMQTTOrGRPC bool   // It has gRPC, or is only for MQTT over WebSocket, so it is imported even if parts are lost.
	why           string // Why it stays in nginx, with the line that causes that.
	unreachable   bool   // It has no name and is not the default server.
	staysInNginx  bool   // mqedge cannot replace it, for example because it serves files.
	refusedAt     string // The address of the listener that now refuses its clients, or "".

	otherHostsGetFiles bool // It redirects all its names. As a default server, nginx also serves files to other hosts.
}

// readSites finds the sites of an http block, and those that share an address.
func (im *importer) readSites(http *directive) {
	im.sites, im.sitesByAddress, im.doneAddresses = map[*directive]*site{}, map[string][]*site{}, map[string]bool{}
	im.hasSSL, im.hasProxyProtocol = map[string]bool{}, map[string]bool{}
	for _, server := range http.named("server") { // nginx applies ssl and proxy_protocol to all servers of an address.
		for _, l := range im.parseListensQuietly(server) {
			im.hasSSL[l.addressKey()] = im.hasSSL[l.addressKey()] || l.ssl
			im.hasProxyProtocol[l.addressKey()] = im.hasProxyProtocol[l.addressKey()] || l.proxyProtocol
		}
	}
	for _, server := range http.named("server") {
		s := &site{server: server, settings: server, listens: im.parseListensQuietly(server)}
		s.hasGRPC = slices.ContainsFunc(locations(server), func(l *directive) bool { return has(l, "grpc_pass") })
		secure := slices.ContainsFunc(s.listens, func(l listen) bool { return l.ssl })
		if !secure {
			s.routes = im.serverRedirects(s)
		}
		if importable := s.routes != nil || im.readLocations(s, secure); !importable {
			s.staysInNginx, s.routes = true, nil
		}
		if !s.staysInNginx && has(server, "listen") {
			s.listens = im.parseListens(server)
		}
		im.sites[server] = s
		for _, l := range s.listens {
			if key := l.addressKey(); !slices.Contains(im.sitesByAddress[key], s) {
				im.sitesByAddress[key] = append(im.sitesByAddress[key], s)
			}
		}
	}
}

func (s *site) hasNoRoutes() bool { return s.routes == nil }

// proxyingLocations returns the imported locations of a site that pass requests on.
func (s *site) proxyingLocations() []*directive {
	var all []*directive
	for _, r := range s.routes {
		if r.pass != nil {
			all = append(all, r.location)
		}
	}
	return slices.Compact(all) // A location can have several routes.
}

// isUnrestricted reports whether a site passes on all requests of all clients.
func (im *importer) isUnrestricted(s *site) bool {
	restricted := func(r webRoute) bool {
		return refusesAll(r.location) || !has(r.location, "proxy_pass") || has(r.location, "if") || excludesSome(im.allowedClients(r.location))
	}
	matchesAllPaths := func(r webRoute) bool { return r.paths == nil }
	return slices.ContainsFunc(s.routes, matchesAllPaths) && !slices.ContainsFunc(s.routes, restricted) &&
		!has(s.server, "if") && s.server.inherited("ssl_verify_client") == nil
}

// parseListensQuietly is like parseListens, but makes no notes, so it suits a server that may be left out. It adds http's default address.
func (im *importer) parseListensQuietly(server *directive) []listen {
	if !has(server, "listen") && server.section() == inHTTP {
		return []listen{{from: server, binds: []string{defaultListen}}}
	}
	var all []listen
	for _, d := range server.named("listen") {
		if len(d.args) == 0 || listenBinds(d) == nil || slices.Contains(d.args, "quic") || slices.Contains(d.args, "udp") {
			continue
		}
		l := listen{from: d, binds: listenBinds(d), ssl: slices.Contains(d.args, "ssl"), proxyProtocol: slices.Contains(d.args, "proxy_protocol")}
		l.isDefault = slices.Contains(d.args, "default_server") || slices.Contains(d.args, "default")
		for _, on := range server.named("ssl") { // "ssl on" exists in nginx before 1.25.1.
			l.ssl = l.ssl || slices.Contains(on.args, "on")
		}
		l.ssl, l.proxyProtocol = l.ssl || im.hasSSL[l.addressKey()], l.proxyProtocol || im.hasProxyProtocol[l.addressKey()]
		all = append(all, l)
	}
	return all
}

// addressKey returns the normalised host:port by which sites are grouped. [::] counts as 0.0.0.0, because both must share a listener.
func (l listen) addressKey() string {
	host, port, _ := net.SplitHostPort(l.binds[0])
	if host == "::" {
		host = "0.0.0.0"
	}
	return net.JoinHostPort(convert.SameHost(host), port)
}

func (im *importer) sitesSharingAddress(server *directive) []*site {
	var others []*site
	if s := im.sites[server]; s != nil {
		for _, l := range s.listens {
			others = append(others, im.sitesByAddress[l.addressKey()]...)
		}
	}
	return slices.DeleteFunc(others, func(s *site) bool { return s.server == server })
}

// importSite imports a site together with those that share its addresses.
func (im *importer) importSite(server *directive) {
	s := im.sites[server]
	if s.hasNoRoutes() {
		return
	}
	var pending []listen
	for _, l := range s.listens {
		if im.doneAddresses[l.addressKey()] { // The address was imported with another site.
			continue
		}
		l.sitesKey = im.familiesAt(l.addressKey()).groupingKey() // Only addresses with the same sites are grouped below.
		pending = append(pending, l)
	}
	for _, listenGroup := range convert.Kinds(pending, sameKind) {
		im.Server(func() { im.webListener(listenGroup) })
	}
}

func (s *site) firstListenAt(key string) listen {
	for _, l := range s.listens {
		if l.addressKey() == key {
			return l
		}
	}
	return listen{}
}

// webListener adds one listener for a group of addresses that have the same sites and listen options. It then audits those sites for lost
// directives.
func (im *importer) webListener(listens []listen) {
	key := listens[0].addressKey()
	f := im.familiesAt(key) // IPv4 and IPv6 each have their own sites and default server.
	l, comments, sites := im.mergeSites(f, key)
	var servedListens []listen // The served sites' listen directives for these addresses.
	for _, address := range listens {
		im.doneAddresses[address.addressKey()] = true
		for _, s := range sites {
			for _, siteListen := range s.listens {
				if siteListen.addressKey() == address.addressKey() && !s.refused {
					servedListens = append(servedListens, siteListen)
				}
			}
		}
	}
	if l == nil {
		return
	}
	if l.Bind = im.reserveBinds(servedListens); l.Bind == nil {
		return
	}
	im.placeAccessRules(sites, l)
	for _, address := range listens {
		im.noteFamilyOptions(address.addressKey(), servedListens, l)
	}
	var byFamily families
	if im.needsIPv6Routes(f, l) {
		byFamily = f
	}
	im.setProtocolAndRoutes(sites, byFamily, l, comments)
	im.keepIPv6Only(servedListens, l)
	im.AddListener(l, comments)
	var servers []*directive
	for _, s := range sites {
		if !s.refused {
			servers = append(servers, s.server)
			im.limitsOf[l] = append(im.limitsOf[l], im.zoneLimits[s.settings]...)
			im.noteSite(s.site)
			im.audit(s.server, s.proxyingLocations())
		}
	}
	for _, s := range im.sitesByAddress[key] { // The remaining sites are refused by name, so only their names matter.
		if !slices.Contains(servers, s.server) {
			servers, s.refusedAt = append(servers, s.server), l.Bind[0]
			im.auditNames(s.server)
		}
	}
	im.noteBindOverlap(l, servers...)
}

// mergeSites returns one listener with the merged settings of the sites at an address, or nil if none of them can be imported. The
// listener has no routes yet. merged has the sites that it will serve, and those that it must refuse.
func (im *importer) mergeSites(f families, key string) (listener *configs.Listener, comments map[string]string, merged []*listenerSite) {
	var first *site // The first site that was imported.
	sites, defaults := f.all(), f.defaults()
	for _, s := range sites {
		if len(sites) > 1 {
			s.names = im.readHostNames(s.server, f.regexpRivalsOf(s))
		}
		member := &listenerSite{site: s, routes: slices.Clone(s.routes)}
		merged = append(merged, member)
		siteListen := s.firstListenAt(key)
		switch {
		case s.hasNoRoutes():
			member.refused = true
			continue
		case !slices.Contains(defaults, s) && s.names.none():
			im.note(siteListen.from, "left out, because nginx sends no requests to this server: "+
				"it has no server_name, and the default server is the one at %s", im.Origin(sites[0].server.place()))
			s.unreachable = true
			merged = merged[:len(merged)-1]
			continue
		}
		siteSettings, siteComments, why := im.webSettings(s, siteListen)
		if why == "" && listener != nil {
			if different := conflictingKey(listener, &siteSettings); different != "" {
				why = fmt.Sprintf("%s differs from that of the server at %s, and mqedge allows only one per address: "+
					"give this server its own address", different, im.Origin(first.server.place()))
			}
		}
		switch {
		case why != "":
			member.refused = true
			im.noteStricter(siteListen.from, "left out, because %s; until then its clients are refused", why)
			continue
		case listener == nil:
			listener, comments, first = &siteSettings, siteComments, s
		default:
			im.mergeSettings(listener, &siteSettings, siteListen)
		}
		needsCert := siteSettings.TLS != nil && siteSettings.TLS.ClientAuth == "require"
		member.access = access{allow: siteSettings.Allow, deny: siteSettings.Deny, certificate: needsCert}
	}
	return listener, comments, merged
}
