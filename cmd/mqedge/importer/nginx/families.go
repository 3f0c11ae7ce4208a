package nginx

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// families has the sites at the two wildcard addresses of a port, each with its default server first. nginx chooses a site for each
// address separately, whereas in mqedge [::] includes IPv4. The sites of any other address are all in ipv4.
type families struct{ ipv4, ipv6 []*site }

func (l listen) isAnyIPv6() bool { return strings.HasPrefix(l.binds[0], "[::]:") }

// familiesAt returns the sites for the key of a listen directive. It omits an address at which no site can be imported.
func (im *importer) familiesAt(key string) families {
	return families{ipv4: im.sitesAt(key, false), ipv6: im.sitesAt(key, true)}
}

func (im *importer) sitesAt(key string, ipv6 bool) (sites []*site) {
	for _, s := range im.at[key] {
		switch listens := s.listensAt(key, ipv6); {
		case slices.ContainsFunc(listens, func(l listen) bool { return l.first }):
			sites = slices.Insert(sites, 0, s)
		case len(listens) > 0:
			sites = append(sites, s)
		}
	}
	if !slices.ContainsFunc(sites, func(s *site) bool { return s.routes != nil }) {
		return nil
	}
	return sites
}

func (s *site) listensAt(key string, ipv6 bool) []listen {
	return slicesx.Filter(s.listens, func(l listen) bool { return l.key() == key && l.isAnyIPv6() == ipv6 })
}

// all returns each site once, beginning with a default server.
func (f families) all() []*site { return slices.Concat(f.ipv4, without(f.ipv6, f.ipv4)) }

// defaults returns the sites that get unknown names.
func (f families) defaults() []*site {
	return slices.Compact(slices.Concat(f.ipv4[:min(1, len(f.ipv4))], f.ipv6[:min(1, len(f.ipv6))]))
}

func (f families) differ() bool {
	return f.ipv4 != nil && f.ipv6 != nil && !slices.Equal(f.ipv4, f.ipv6)
}

// layout is the same for addresses that can share a listener. It consists of the sites' pointers.
func (f families) layout() string {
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

// separateFamilies decides how a listener treats sites that differ between IPv4 and IPv6. It returns f if the routes must keep the two
// apart, or else the zero value.
func (im *importer) separateFamilies(f families, l *configs.Listener) families {
	if !f.differ() {
		return families{}
	}
	certificates := func(s *site) []*directive { return s.server.inherited("ssl_certificate") }
	if s := f.ipv6[0]; l.TLS != nil && s.routes != nil && !slices.EqualFunc(certificates(s), certificates(f.ipv4[0]), sameDirective) {
		im.note(s.server, "this is the default server only for IPv6, but clients without a known SNI get the same certificate over "+
			"IPv6 as over IPv4")
	}
	// The source of a route can be a forwarded address, which says nothing about the socket that the request came through.
	forwarded := l.ProxyProtocol != nil || l.WebSocket.TrustForwarded != nil
	onlyIPv4, displaced := without(f.ipv4, f.ipv6), f.displaced()
	if !forwarded && (len(displaced) > 0 || slices.ContainsFunc(onlyIPv4, im.hasAddressRules)) {
		im.Detail(f.ipv6[0].server.place(), "the servers or the default server at this port differ between IPv4 and IPv6, so IPv6 "+
			"clients get their own routes, which come first")
		return f
	}
	for _, s := range onlyIPv4 {
		switch {
		case im.hasAddressRules(s) && im.admitsIPv6(s, l):
			im.noteLooser(s.server, "this server listens only on IPv4, but IPv6 clients would reach it too, and its address rules do not "+
				"refuse them all; %s", cannotSeparate)
		case !s.left && !s.shadowed:
			im.note(s.server, "this server listens only on IPv4, but shares its listener with [::], so it also gets IPv6 clients")
		}
	}
	for _, s := range displaced {
		im.noteDisplaced(s, f)
	}
	return families{}
}

const cannotSeparate = "behind a load balancer, mqedge cannot tell whether a request arrives over IPv4 or IPv6"

// noteDisplaced reports a site whose IPv6 clients are routed like IPv4 clients, although nginx treats them differently.
func (im *importer) noteDisplaced(s *site, f families) {
	const others = "some IPv6 clients of this server get the server that nginx chooses for IPv4"
	losesNames, replacement := f.namesOfIPv4().hasAny(s), f.ipv4[0]
	servedByName := s.routes != nil && !s.names.none() && !im.hasAddressRules(s)
	// The default server for IPv4 then only gains IPv6, which has its own note.
	replacementGains := !slices.Contains(f.ipv6, replacement) && (s.left || servedByName)
	switch {
	case s.routes != nil && !slices.Contains(f.ipv4, s):
		im.noteLooser(s.server, "this server listens only on IPv6, but would share its routes with IPv4; %s", cannotSeparate)
	case !losesNames && (replacement.routes == nil || s != f.ipv6[0]):
		im.noteStricter(s.server, "some clients that nginx refuses over only one of IPv4 and IPv6 are refused over both; %s", cannotSeparate)
	case !losesNames && replacementGains:
		im.note(s.server, "%s; %s", others, cannotSeparate)
	case im.isOpen(s):
		im.noteStricter(s.server, "%s; %s", others, cannotSeparate)
	default:
		im.noteLooser(s.server, "%s, and so avoid its rules; %s", others, cannotSeparate)
	}
}

// displaced returns the IPv6 sites that do not have the same role for IPv4: they are absent, are not its default server, or share a name
// with a site that only IPv4 has.
func (f families) displaced() []*site {
	taken := f.namesOfIPv4()
	return slicesx.Filter(f.ipv6, func(s *site) bool {
		onlyDefaultHere := s == f.ipv6[0] && s != f.ipv4[0]
		return !s.shadowed && (onlyDefaultHere || taken.hasAny(s) || !slices.Contains(f.ipv4, s))
	})
}

type nameSet map[string]bool

func (set nameSet) hasAny(s *site) bool {
	return slices.ContainsFunc(s.names.all(), func(name string) bool { return set[name] })
}

// namesOfIPv4 returns the names of the sites that listen only on IPv4.
func (f families) namesOfIPv4() nameSet {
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
	return slices.ContainsFunc(s.passing(), func(location *directive) bool { return !im.served(location).Not().Empty() })
}

// admitsIPv6 reports whether an IPv6 peer could get past the address rules of a site, by its own address or by one that it forwards.
func (im *importer) admitsIPv6(s *site, l *configs.Listener) bool {
	peers := convert.From(l.WebSocket.TrustForwarded...)
	if l.ProxyProtocol != nil {
		peers = peers.Or(convert.From(l.ProxyProtocol.Trust...))
	}
	for _, location := range s.passing() {
		if served := im.served(location); !served.Not().Empty() {
			peers = peers.Or(served)
		}
	}
	return !peers.And(allIPv6()).Empty()
}

// noteFamilyOptions reports ssl and proxy_protocol if only one of the two wildcard addresses has them, because the listener has them
// for both.
func (im *importer) noteFamilyOptions(key string, claimed []listen, l *configs.Listener) {
	for _, ipv6 := range []bool{false, true} {
		i := slices.IndexFunc(claimed, func(k listen) bool { return k.key() == key && k.isAnyIPv6() == ipv6 })
		if i < 0 {
			continue
		}
		gains := func(option string) bool { return im.hasOption(key, !ipv6, option) && !im.hasOption(key, ipv6, option) }
		peers := allIPv4()
		if ipv6 {
			peers = allIPv6()
		}
		if gains("ssl") {
			im.noteStricter(claimed[i].from, "IPv4 and IPv6 share one listener, so the clients of this address need TLS too")
		}
		if gains("proxy_protocol") && l.ProxyProtocol != nil && !peers.And(convert.From(l.ProxyProtocol.Trust...)).Empty() {
			im.noteLooser(claimed[i].from, "IPv4 and IPv6 share one listener, so trusted peers could claim any address in a PROXY header here too")
		}
	}
}

func (im *importer) hasOption(key string, ipv6 bool, option string) bool {
	return slices.ContainsFunc(im.at[key], func(s *site) bool {
		return slices.ContainsFunc(s.listensAt(key, ipv6), func(l listen) bool { return slices.Contains(l.from.args, option) })
	})
}

// membersFor returns the members that stand for some sites, in the order of these.
func membersFor(sites []*site, members []*member) (found []*member) {
	for _, s := range sites {
		if i := slices.IndexFunc(members, func(m *member) bool { return m.site == s }); i >= 0 {
			found = append(found, members[i])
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
			r.Path = []string{"/*"} // See convert.AddCalls.
		}
		if narrowed, some := convert.Both(r, ipv6); some {
			l.Routes = append(l.Routes, narrowed)
		}
	}
}
