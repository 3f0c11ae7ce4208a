package nginx

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/proxy/route"
)

// listenerSite is a site (an http server block) as part of one listener, which it may share with other sites.
type listenerSite struct {
	*site
	routes  []webRoute // A copy of the site's routes, because each listener adapts them.
	refused bool       // Its requests are refused, so that they do not reach another site.
	access
}

// access holds the access rules of one site or location. Rules that all routes share move to the listener instead.
type access struct {
	allow, deny []netip.Prefix
	certificate bool // Clients need a certificate.
}

// groupingKey returns a text that is unique to the site, except that all refused sites share one.
func (m *listenerSite) groupingKey() string {
	if m.refused {
		return "refused"
	}
	return fmt.Sprintf("%p", m)
}

// setProtocolAndRoutes takes sites[0] as the default server. byFamily is empty unless IPv4 and IPv6 clients need separate routes.
func (im *importer) setProtocolAndRoutes(sites []*listenerSite, byFamily families, l *configs.Listener, comments map[string]string) {
	l.Protocol = "http"
	var mqttRoutes, grpcRoutes, httpRoutes int
	for _, s := range sites {
		if s.refused {
			continue
		}
		for _, r := range s.routes {
			switch {
			case r.refuses:
				continue
			case r.isGRPC:
				grpcRoutes++
				continue
			case !r.isMQTT:
				httpRoutes++
				continue
			}
			if mqttRoutes++; mqttRoutes == 1 {
				l.IdleTimeout = im.orDefault(r.location, "proxy_read_timeout", time.Minute, ".idle_timeout", comments)
				comments[".idle_timeout"] = strings.TrimPrefix(comments[".idle_timeout"]+", for clients without keepalive", ", ")
			}
		}
	}
	for _, r := range proxyingRoutes(sites) {
		// A location that might not carry MQTT is proxied as HTTP, so mqedge does not extend the idle timeout for an MQTT keepalive.
		if r.maybeMQTT && !r.isMQTT {
			if timeout, d := im.duration(r.location, "proxy_read_timeout", 0); timeout > l.IdleTimeout {
				l.IdleTimeout, comments[".idle_timeout"] = timeout, im.Origin(d.place())
			}
		}
	}
	switch {
	case grpcRoutes > 0 && mqttRoutes+httpRoutes > 0:
		l.Protocol = "auto"
		// Other requests must not fall through a gRPC location, so they are refused there. addGRPCRoutes then puts the routes for gRPC in front.
		isHTTPOrMQTT := func(r webRoute) bool { return !r.isGRPC }
		im.writeRoutes(refusingAllBut(sites, isHTTPOrMQTT), byFamily, l)
		im.addGRPCRoutes(sites, byFamily, l)
		return
	case grpcRoutes > 0:
		l.Protocol = "grpc"
	case httpRoutes == 0:
		l.Protocol = "mqtt_ws"
	case mqttRoutes > 0:
		l.Protocol = "auto"
	}
	im.writeRoutes(sites, byFamily, l)
}

func proxyingRoutes(sites []*listenerSite) (passing []*webRoute) {
	for _, s := range sites {
		for i, r := range s.routes {
			if r.pass != nil && !s.refused {
				passing = append(passing, &s.routes[i])
			}
		}
	}
	return passing
}

// writeRoutes writes the request headers, the routes and the upstream of a listener whose protocol is known.
func (im *importer) writeRoutes(sites []*listenerSite, byFamily families, l *configs.Listener) {
	im.readHeaders(proxyingRoutes(sites), l)
	if byFamily.differ() {
		im.hostRoutes(listenerSitesFor(byFamily.ipv6, sites), l)
		limitToIPv6(l)
		sites = listenerSitesFor(byFamily.ipv4, sites)
	}
	im.hostRoutes(sites, l)
	last := len(l.Routes) - 1
	// Without l.Upstream, the last route is the default server's, so it matches every host.
	endsByRefusingAll := last > 0 && l.Routes[last].Refuse && l.Routes[last].Paths() == nil && l.Upstream == ""
	if endsByRefusingAll { // The refusals directly before it are redundant.
		for last--; last >= 0 && l.Routes[last].Refuse; last-- {
			l.Routes = slices.Delete(l.Routes, last, last+1)
		}
	}
	convert.KeepWebSockets(l) // Stops MQTT WebSockets from skipping a matching http route for a later broker.
}

// hostRoutes adds the routes of sites by their names. The first site gets all other requests.
func (im *importer) hostRoutes(sites []*listenerSite, l *configs.Listener) {
	for _, group := range hostGroups(sites) {
		im.siteRoutes(group.site, group.hosts, l)
	}
	im.siteRoutes(sites[0], nil, l)
}

// siteRoutes adds the routes of a site for some hosts, or for every host if hosts is nil. mqedge takes the first matching route, whereas
// nginx stays in the chosen location even if that refuses the client. So refusing routes keep requests from falling through to a later
// location or site. A location's guard holds the conditions from its "if" blocks.
func (im *importer) siteRoutes(s *listenerSite, hosts []string, l *configs.Listener) {
	wholeSite := convert.AnyClient()
	wholeSite.Host = hosts
	if s.refused {
		l.Routes = append(l.Routes, refusing(wholeSite))
		return
	}
	rulesPerLocation := slices.ContainsFunc(s.routes, func(r webRoute) bool { return r.access != nil || r.redirect != nil })
	if !rulesPerLocation && s.deny != nil {
		denied := wholeSite
		denied.Source = s.deny
		l.Routes = append(l.Routes, refusing(denied))
	}
	unredirected := slices.Clone(hosts)
	for i, r := range s.routes {
		match, rules := wholeSite, s.accessOf(r)
		match.Path = r.paths
		if r.exact {
			match.Path, match.ExactPath = nil, r.paths
		}
		// First refuse the denied addresses and hosts.
		if rulesPerLocation && rules.deny != nil {
			denied := match
			denied.Source = rules.deny
			l.Routes = append(l.Routes, refusing(denied))
		}
		if denied, ok := forHosts(match, r.guard.notHosts...); ok {
			l.Routes = append(l.Routes, refusing(denied))
		}
		// Then serve the allowed clients.
		served, reachable := match, true
		if r.guard.host != "" {
			served, reachable = forHosts(match, r.guard.host)
		}
		needsCert := rules.certificate || r.guard.certificate && l.TLS != nil && l.TLS.ClientAuth == "request"
		served.Source = rules.allow
		if needsCert {
			served.ClientCN = []string{"*"}
		}
		if reachable {
			im.addLocationRoute(r, &served, l)
		}
		if r.location == s.server && hosts != nil { // After the redirects of all hosts, further routes would be unreachable.
			unredirected = slices.DeleteFunc(unredirected, func(host string) bool { return slices.Contains(served.Host, host) })
			if len(unredirected) == 0 {
				return
			}
		}
		// Finally refuse the location's remaining requests, if a later route could wrongly serve them.
		matchesWholeSite := r.paths == nil && (!r.isMQTT || l.Protocol == "mqtt_ws")
		restricted := rules.allow != nil || needsCert || r.guard.host != ""
		if matchesWholeSite && !restricted {
			return
		}
		// A route for MQTT takes only WebSockets, so plain HTTP requests for its paths would fall through to another application.
		otherAppFollows := r.isMQTT && l.Protocol == "auto" && slices.ContainsFunc(s.routes[i+1:], func(later webRoute) bool {
			return later.pass != nil && !later.isMQTT && later.target != r.target
		})
		laterRulesMayDiffer := rulesPerLocation || r.guard.certificate || r.guard.host != ""
		refusedClientMayPassLater := restricted && laterRulesMayDiffer
		if !matchesWholeSite && (otherAppFollows || refusedClientMayPassLater) {
			l.Routes = append(l.Routes, refusing(match))
		}
	}
	l.Routes = append(l.Routes, refusing(wholeSite))
}

// forHosts narrows a route to some host names or wildcards. ok is false if the route matches none of them.
func forHosts(r configs.Route, names ...string) (narrowed configs.Route, ok bool) {
	if r.Host != nil {
		own, wanted := route.NewPatterns(r.Host), route.NewPatterns(names)
		all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.Host, names))))
		names = slices.DeleteFunc(all, func(name string) bool { return !own.Match(name) || !wanted.Match(name) })
	}
	r.Host = names
	return r, len(names) > 0
}

func refusing(r configs.Route) configs.Route {
	r.Refuse = true
	return r
}

// addLocationRoute adds a route with the conditions in newRoute and the action of a location. A catch-all may set l.Upstream instead.
func (im *importer) addLocationRoute(r webRoute, newRoute *configs.Route, l *configs.Listener) {
	switch {
	case r.refuses:
		newRoute.Refuse = true
	case r.redirect != nil:
		newRoute.Redirect = "https"
		im.setRedirectPort(r.redirect, l)
	default:
		newRoute.Upstream = im.addLocationUpstream(r, *l)
		if r.isMQTT && im.passesExtensions(r.location) {
			im.LoseCompression(l)
		}
		newRoute.StripPath, newRoute.AddPath, newRoute.RequestHeaders = r.stripPath, r.addPath, r.headers
		switch matchesAllHostsAndPaths := newRoute.Host == nil && r.paths == nil; {
		case matchesAllHostsAndPaths && convert.Unconditional(*newRoute) && r.headers == nil && r.addPath == "" && l.Protocol != "auto":
			l.Upstream = newRoute.Upstream
			return
		case l.Protocol == "auto" && r.isMQTT:
			newRoute.Protocol = "mqtt_ws"
		case l.Protocol == "auto" && matchesAllHostsAndPaths:
			newRoute.Protocol = "http"
		}
	}
	l.Routes = append(l.Routes, *newRoute)
}

// addLocationUpstream returns the name of a location's upstream. l is a copy, so that it can be given the protocol of the endpoints.
func (im *importer) addLocationUpstream(r webRoute, l configs.Listener) string {
	if r.isGRPC {
		return im.addGRPCUpstream(r, &l)
	}
	if l.Protocol = "http"; r.isMQTT {
		l.Protocol = "mqtt_ws"
	}
	return im.addHTTPUpstream(r, &l)
}

func (im *importer) noteSite(s *site) {
	for _, r := range s.routes {
		if r.redirect != nil {
			im.noteRedirect(s, r)
		}
		if statusOf(r.location) == "204" && !s.hasGRPC {
			im.noteStricter(r.location, "mqedge answers 404 here, not 204")
		}
	}
}
