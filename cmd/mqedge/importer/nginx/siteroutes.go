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

// member is a site at an address that it may share with others.
type member struct {
	*site
	routes  []webRoute // its own, as they may change
	refused bool       // it was left out, and its clients must not get to others
	access
}

// access is who may send requests, as far as that is not the same for the whole listener.
type access struct {
	allow, deny []netip.Prefix
	certificate bool // only with a certificate
}

// key is the same for members whose requests are treated in the same way.
func (m *member) key() string {
	if m.refused {
		return "refused"
	}
	return fmt.Sprintf("%p", m)
}

// leadRequests writes the protocol, the routes and the upstream of a listener for sites, the first of which gets clients with an unknown name.
// apart is the result of separateFamilies.
func (im *importer) leadRequests(sites []*member, apart families, l *configs.Listener, comments map[string]string) {
	l.Protocol = "http"
	var mqtt, calls, others int
	for _, s := range sites {
		if s.refused {
			continue
		}
		for _, r := range s.routes {
			switch {
			case r.refuses:
				continue
			case r.calls:
				calls++
				continue
			case !r.mqtt:
				others++
				continue
			}
			if mqtt++; mqtt == 1 {
				l.IdleTimeout = im.orDefault(r.location, "proxy_read_timeout", time.Minute, ".idle_timeout", comments)
				comments[".idle_timeout"] = strings.TrimPrefix(comments[".idle_timeout"]+", for clients without keepalive", ", ")
			}
		}
	}
	for _, r := range passingRoutes(sites) {
		if r.broker && !r.mqtt { // As HTTP, its clients get no longer timeout for their keepalive.
			if timeout, d := im.duration(r.location, "proxy_read_timeout", 0); timeout > l.IdleTimeout {
				l.IdleTimeout, comments[".idle_timeout"] = timeout, im.Origin(d.place())
			}
		}
	}
	switch {
	case calls > 0 && mqtt+others > 0:
		l.Protocol = "auto"
		im.writeRoutes(refusingAllBut(sites, func(r webRoute) bool { return !r.calls }), apart, l)
		im.leadCalls(sites, apart, l)
		return
	case calls > 0:
		l.Protocol = "grpc"
	case others == 0:
		l.Protocol = "mqtt_ws"
	case mqtt > 0:
		l.Protocol = "auto"
	}
	im.writeRoutes(sites, apart, l)
}

// passingRoutes returns the routes of sites that lead to endpoints.
func passingRoutes(sites []*member) (passing []*webRoute) {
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
func (im *importer) writeRoutes(sites []*member, apart families, l *configs.Listener) {
	im.readHeaders(passingRoutes(sites), l)
	if apart.differ() {
		im.hostRoutes(membersFor(apart.ipv6, sites), l)
		limitToIPv6(l)
		sites = membersFor(apart.ipv4, sites)
	}
	im.hostRoutes(sites, l)
	if last := len(l.Routes) - 1; last > 0 && l.Routes[last].Refuse && l.Routes[last].Paths() == nil && l.Upstream == "" { // The last route refuses all clients that are left.
		for last--; last >= 0 && l.Routes[last].Refuse; last-- {
			l.Routes = slices.Delete(l.Routes, last, last+1)
		}
	}
	convert.KeepWebSockets(l)
}

// hostRoutes adds the routes of sites by their names. The first site gets all other requests.
func (im *importer) hostRoutes(sites []*member, l *configs.Listener) {
	for _, group := range hostGroups(sites) {
		im.siteRoutes(group.site, group.hosts, l)
	}
	im.siteRoutes(sites[0], nil, l)
}

// siteRoutes adds the routes of a site for some hosts, or with none for all. No request of these hosts takes a later route.
func (im *importer) siteRoutes(s *member, hosts []string, l *configs.Listener) {
	whole := convert.AnyClient()
	whole.Host = hosts
	if s.refused {
		l.Routes = append(l.Routes, refusing(whole))
		return
	}
	differ := slices.ContainsFunc(s.routes, func(r webRoute) bool { return r.access != nil })
	if !differ && s.deny != nil {
		denied := whole
		denied.Source = s.deny
		l.Routes = append(l.Routes, refusing(denied))
	}
	for i, r := range s.routes {
		to, by := whole, s.accessOf(r)
		if to.Path = r.paths; r.exact {
			to.Path, to.ExactPath = nil, r.paths
		}
		if differ && by.deny != nil {
			denied := to
			denied.Source = by.deny
			l.Routes = append(l.Routes, refusing(denied))
		}
		if denied, some := forHosts(to, r.guard.notHosts...); some {
			l.Routes = append(l.Routes, refusing(denied))
		}
		served, some := to, true
		if r.guard.host != "" {
			served, some = forHosts(to, r.guard.host)
		}
		certificate := by.certificate || r.guard.certificate && l.TLS != nil && l.TLS.ClientAuth == "request"
		if served.Source = by.allow; certificate {
			served.ClientCN = []string{"*"}
		}
		if some {
			im.locationRoute(r, &served, l)
		}
		all, someOnly := r.paths == nil && (!r.mqtt || l.Protocol == "mqtt_ws"), by.allow != nil || certificate || r.guard.host != ""
		if all && !someOnly {
			return
		}
		// A route for MQTT takes only WebSockets, and nginx does not give the other requests of its location to another application.
		diverted := r.mqtt && l.Protocol == "auto" && slices.ContainsFunc(s.routes[i+1:], func(later webRoute) bool {
			return later.pass != nil && !later.mqtt && later.target != r.target
		})
		if !all && (diverted || someOnly && (differ || r.guard.certificate || r.guard.host != "")) {
			l.Routes = append(l.Routes, refusing(to))
		}
	}
	l.Routes = append(l.Routes, refusing(whole))
}

// forHosts narrows a route to some host names. some is false if it is for none of them.
func forHosts(r configs.Route, names ...string) (narrowed configs.Route, some bool) {
	if r.Host != nil {
		patterns := route.NewPatterns(r.Host)
		names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !patterns.Match(name) })
	}
	r.Host = names
	return r, len(names) > 0
}

func refusing(r configs.Route) configs.Route {
	r.Refuse = true
	return r
}

// locationRoute sends the clients that meet the conditions of to where a location does.
func (im *importer) locationRoute(r webRoute, to *configs.Route, l *configs.Listener) {
	switch {
	case r.refuses:
		to.Refuse = true
	case r.redirects:
		to.Redirect = "https"
		im.keepRedirectPort(r.location, l)
	default:
		to.Upstream = im.useLocation(r, *l)
		if r.mqtt && im.passesExtensions(r.location) {
			im.LoseCompression(l)
		}
		to.StripPath, to.AddPath, to.RequestHeaders = r.stripPath, r.addPath, r.headers
		switch all := to.Host == nil && r.paths == nil; {
		case all && convert.Unconditional(*to) && r.headers == nil && r.addPath == "" && l.Protocol != "auto":
			l.Upstream = to.Upstream
			return
		case l.Protocol == "auto" && r.mqtt:
			to.Protocol = "mqtt_ws"
		case l.Protocol == "auto" && all:
			to.Protocol = "http"
		}
	}
	l.Routes = append(l.Routes, *to)
}

// useLocation returns the name of the upstream for a location. It sets the protocol of its copy of the listener to that of the endpoints.
func (im *importer) useLocation(r webRoute, l configs.Listener) string {
	if r.calls {
		return im.useCalls(r, &l)
	}
	if l.Protocol = "http"; r.mqtt {
		l.Protocol = "mqtt_ws"
	}
	return im.useWeb(r, &l)
}

// noteSite adds the notes about a site that has a listener.
func (im *importer) noteSite(s *site) {
	if s.redirects {
		im.noteRedirect(s.server)
	}
	for _, r := range s.routes {
		if statusOf(r.location) == "204" && !s.calls {
			im.noteStricter(r.location, "mqedge answers 404 here, not 204")
		}
	}
}
