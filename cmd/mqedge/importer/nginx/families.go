package nginx

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// families has the sites (http server blocks) at 0.0.0.0 and at [::] on one port, each list with its default server first. nginx chooses a
// site for each address separately, whereas in mqedge [::] includes IPv4, so both lists must share a listener.
//
// A specific address, even an IPv6 one, has only one list, which is stored in ipv4.
//
// A site has no routes if it refuses all requests, or cannot be imported (staysInNginx). It is unreachable if it has no name and is
// not a default server.
type families struct{ ipv4, ipv6 []*site }

func (l listen) isAnyIPv6() bool { return strings.HasPrefix(l.binds[0], "[::]:") }

// familiesAt returns the sites at key, a host:port in which 0.0.0.0 also stands for [::]. A list is nil if none of its sites has routes.
func (im *importer) familiesAt(key string) families {
	return families{ipv4: im.sitesAt(key, false), ipv6: im.sitesAt(key, true)}
}

func (im *importer) sitesAt(key string, anyIPv6 bool) (sites []*site) {
	for _, s := range im.sitesByAddress[key] {
		switch listens := s.listensAt(key, anyIPv6); {
		case slices.ContainsFunc(listens, func(l listen) bool { return l.isDefault }):
			sites = slices.Insert(sites, 0, s)
		case len(listens) > 0:
			sites = append(sites, s)
		}
	}
	if !slices.ContainsFunc(sites, func(s *site) bool { return !s.hasNoRoutes() }) {
		return nil
	}
	return sites
}

func (s *site) listensAt(key string, anyIPv6 bool) []listen {
	return slicesx.Filter(s.listens, func(l listen) bool { return l.addressKey() == key && l.isAnyIPv6() == anyIPv6 })
}

// all returns each site once, beginning with a default server.
func (f families) all() []*site { return slices.Concat(f.ipv4, without(f.ipv6, f.ipv4)) }

// defaults returns the default servers, which get the requests for unknown host names.
func (f families) defaults() []*site {
	return slices.Compact(slices.Concat(f.ipv4[:min(1, len(f.ipv4))], f.ipv6[:min(1, len(f.ipv6))]))
}

func (f families) differ() bool {
	return f.ipv4 != nil && f.ipv6 != nil && !slices.Equal(f.ipv4, f.ipv6)
}

// groupingKey identifies the sites. Addresses with the same key can share a listener.
func (f families) groupingKey() string {
	if f.differ() {
		return fmt.Sprint(f.ipv4, f.ipv6)
	}
	return fmt.Sprint(f.all())
}

func without(sites, others []*site) []*site {
	excluded := map[*site]bool{}
	for _, s := range others {
		excluded[s] = true
	}
	return slicesx.Filter(sites, func(s *site) bool { return !excluded[s] })
}

// needsIPv6Routes reports whether IPv6 clients get their own routes, and adds notes about what changes for them.
func (im *importer) needsIPv6Routes(f families, l *configs.Listener) bool {
	if !f.differ() {
		return false
	}
	certificates := func(s *site) []*directive { return s.server.inherited("ssl_certificate") }
	if s := f.ipv6[0]; l.TLS != nil && !s.hasNoRoutes() && !slices.EqualFunc(certificates(s), certificates(f.ipv4[0]), sameDirective) {
		im.note(s.server, "this is the default server only for IPv6, but clients without a known SNI get the same certificate over "+
			"IPv6 as over IPv4")
	}
	// Routes tell the families apart by the client's address. A forwarded address says nothing about the socket that the request came through.
	forwarded := l.ProxyProtocol != nil || l.WebSocket.TrustForwarded != nil
	onlyIPv4, differing := without(f.ipv4, f.ipv6), f.differingIPv6Sites()
	if !forwarded && (len(differing) > 0 || slices.ContainsFunc(onlyIPv4, im.hasAddressRules)) {
		im.Detail(f.ipv6[0].server.place(), "the servers or the default server at this port differ between IPv4 and IPv6, so IPv6 "+
			"clients get their own routes, which come first")
		return true
	}
	for _, s := range onlyIPv4 {
		switch {
		case im.hasAddressRules(s) && im.admitsIPv6(s, l):
			im.noteLooser(s.server, "this server listens only on IPv4, but IPv6 clients would reach it too, and its address rules do not "+
				"refuse them all; %s", cannotSeparate)
		case !s.staysInNginx && !s.unreachable:
			im.note(s.server, "this server listens only on IPv4, but shares its listener with [::], so it also gets IPv6 clients")
		}
	}
	for _, s := range differing {
		im.noteRoutedLikeIPv4(s, f)
	}
	return false
}

const cannotSeparate = "behind a load balancer, mqedge cannot tell whether a request arrives over IPv4 or IPv6"

// noteRoutedLikeIPv4 reports a site from differingIPv6Sites whose IPv6 clients must use the IPv4 routes. "Looser" means that
// mqedge may admit clients that nginx refuses.
func (im *importer) noteRoutedLikeIPv4(s *site, f families) {
	const others = "some IPv6 clients of this server get the server that nginx chooses for IPv4"
	ipv4Default := f.ipv4[0]
	isIPv6Only, isIPv6Default := !slices.Contains(f.ipv4, s), s == f.ipv6[0]
	keepsNames := !f.ipv4OnlyNames().hasAny(s) // No IPv4-only site has a name of s.
	refusesUnknownHostsOverBoth := ipv4Default.hasNoRoutes()
	refusesOwnNamesOverBoth := isIPv6Only && !isIPv6Default && s.hasNoRoutes()
	defaultIsIPv4Only := !slices.Contains(f.ipv6, ipv4Default)
	servedByName := !s.hasNoRoutes() && !s.names.none() && !im.hasAddressRules(s)
	switch {
	case isIPv6Only && !s.hasNoRoutes():
		im.noteLooser(s.server, "this server listens only on IPv6, but would share its routes with IPv4; %s", cannotSeparate)
	case keepsNames && (refusesUnknownHostsOverBoth || refusesOwnNamesOverBoth):
		im.noteStricter(s.server, "some clients that nginx refuses over only one of IPv4 and IPv6 are refused over both; %s", cannotSeparate)
	case keepsNames && defaultIsIPv4Only && (s.staysInNginx || servedByName):
		// s is the IPv6 default server, and loses only the unknown hosts. The caller has reported that ipv4Default gains IPv6 clients.
		im.note(s.server, "%s; %s", others, cannotSeparate)
	case im.isUnrestricted(s): // The site has no rules that its clients could avoid.
		im.noteStricter(s.server, "%s; %s", others, cannotSeparate)
	default:
		im.noteLooser(s.server, "%s, and so avoid its rules; %s", others, cannotSeparate)
	}
}

// differingIPv6Sites returns the IPv6 sites that get other requests over IPv6 than over IPv4. Such a site is the default server only
// for IPv6, shares a name with an IPv4-only site, or does not listen on IPv4.
func (f families) differingIPv6Sites() []*site {
	taken := f.ipv4OnlyNames()
	return slicesx.Filter(f.ipv6, func(s *site) bool {
		onlyDefaultHere := s == f.ipv6[0] && s != f.ipv4[0]
		return !s.unreachable && (onlyDefaultHere || taken.hasAny(s) || !slices.Contains(f.ipv4, s))
	})
}

type nameSet map[string]bool

func (set nameSet) hasAny(s *site) bool {
	return slices.ContainsFunc(s.names.all(), func(name string) bool { return set[name] })
}

func (f families) ipv4OnlyNames() nameSet {
	names := nameSet{}
	for _, s := range without(f.ipv4, f.ipv6) {
		for _, name := range s.names.all() {
			names[name] = true
		}
	}
	return names
}

// hasAddressRules reports whether a site passes on some requests only from certain addresses.
func (im *importer) hasAddressRules(s *site) bool {
	return slices.ContainsFunc(s.proxyingLocations(), func(location *directive) bool { return excludesSome(im.allowedClients(location)) })
}

// admitsIPv6 reports whether an IPv6 peer could get past the address rules of a site, by its own address or by one that it forwards.
func (im *importer) admitsIPv6(s *site, l *configs.Listener) bool {
	peers := convert.From(l.WebSocket.TrustForwarded...)
	if l.ProxyProtocol != nil {
		peers = peers.Or(convert.From(l.ProxyProtocol.Trust...))
	}
	for _, location := range s.proxyingLocations() {
		if served := im.allowedClients(location); excludesSome(served) {
			peers = peers.Or(served)
		}
	}
	return !peers.And(allIPv6()).Empty()
}

// noteFamilyOptions reports ssl and proxy_protocol if only one of the two wildcard addresses has them, because the listener has them
// for both.
func (im *importer) noteFamilyOptions(key string, listens []listen, l *configs.Listener) {
	for _, anyIPv6 := range []bool{false, true} {
		i := slices.IndexFunc(listens, func(k listen) bool { return k.addressKey() == key && k.isAnyIPv6() == anyIPv6 })
		if i < 0 {
			continue
		}
		gains := func(option string) bool {
			return im.hasOption(key, !anyIPv6, option) && !im.hasOption(key, anyIPv6, option)
		}
		peers := allIPv4()
		if anyIPv6 {
			peers = allIPv6()
		}
		if gains("ssl") {
			im.noteStricter(listens[i].from, "IPv4 and IPv6 share one listener, so the clients of this address need TLS too")
		}
		if gains("proxy_protocol") && l.ProxyProtocol != nil && !peers.And(convert.From(l.ProxyProtocol.Trust...)).Empty() {
			im.noteLooser(listens[i].from, "IPv4 and IPv6 share one listener, so trusted peers could claim any address in a PROXY header here too")
		}
	}
}

func (im *importer) hasOption(key string, anyIPv6 bool, option string) bool {
	return slices.ContainsFunc(im.sitesByAddress[key], func(s *site) bool {
		return slices.ContainsFunc(s.listensAt(key, anyIPv6), func(l listen) bool { return slices.Contains(l.from.args, option) })
	})
}

// listenerSitesFor returns the candidates that belong to sites, in the order of sites.
func listenerSitesFor(sites []*site, candidates []*listenerSite) (found []*listenerSite) {
	for _, s := range sites {
		if i := slices.IndexFunc(candidates, func(m *listenerSite) bool { return m.site == s }); i >= 0 {
			found = append(found, candidates[i])
		}
	}
	return found
}

// limitToIPv6 makes the routes and the upstream of a listener apply only to IPv6 clients, so that those for IPv4 can follow.
func limitToIPv6(l *configs.Listener) {
	routes, ipv6 := l.Routes, convert.AnyClient()
	ipv6.Source = allIPv6().Prefixes()
	if l.Upstream != "" {
		rest := convert.AnyClient()
		rest.Upstream = l.Upstream
		routes = append(routes, rest)
	}
	if routes[len(routes)-1].Protocol != "" { // Clients with another protocol must not go on to the routes for IPv4.
		routes = append(routes, refusing(convert.AnyClient()))
	}
	l.Routes, l.Upstream = nil, ""
	for _, r := range routes {
		if l.Protocol == "grpc" && !r.Refuse && r.Host == nil && r.Paths() == nil {
			r.Path = []string{"/*"} // Without a path or host, an auto listener would take every matching HTTP/2 connection for gRPC.
		}
		if intersection, hasClients := convert.Both(r, ipv6); hasClients {
			l.Routes = append(l.Routes, intersection)
		}
	}
}
