package haproxy

import (
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// backendRoute is a route, and the backend for its upstream.
type backendRoute struct {
	configs.Route
	backend *section

	rewrites    []*line // These change the path of its requests, in this order.
	redirects   bool    // The route redirects to https. Until importRoutes writes it, Refuse is set as a placeholder.
	noWebSocket bool    // The route is for HTTP requests other than WebSocket handshakes. See [importer.brokersFirst].
}

// usableBackends returns the enabled backends of a frontend that have server lines. The default backend comes first, if it is among them.
func (im *importer) usableBackends(f *section) []*section {
	return slices.DeleteFunc(im.backendsOf(f), (*section).isDisabledOrEmpty)
}

func (im *importer) backendsOf(f *section) []*section {
	var all []*section
	add := func(b *section) {
		if b != nil && !slices.Contains(all, b) {
			all = append(all, b)
		}
	}
	add(im.defaultBackend(f))
	for _, l := range f.ownLines("use_backend") {
		for _, name := range im.backendNames(l) {
			add(im.backends[name])
		}
	}
	return all
}

// defaultBackend returns the backend of clients that match no use_backend rule, or nil.
func (im *importer) defaultBackend(f *section) *section {
	if name := f.last("default_backend").arg(1); name != "" {
		return im.backends[name]
	}
	if len(f.ownLines("server")) > 0 || len(f.ownLines("server-template")) > 0 {
		return f
	}
	return nil
}

// importRoutes sets the routes and the upstream of a listener. It starts with the choice of backends, puts the access rules of the backends
// and then those of the frontend in front, and finally creates an upstream for each backend.
func (im *importer) importRoutes(f *section, rules *ruleReader, port int) {
	l := rules.listener
	rules.emptyFilesAsSourceFile = rules.allowsSourceFiles()
	choice := im.readBackendChoice(f, *rules)
	routes := choice.routeList()
	for _, r := range routes {
		f.chosenBackends[r.backend] = true
	}
	if l.Protocol == "auto" {
		routes = im.withProtocols(routes)
	}
	if rules.hasSeveralOrRewritingBackends {
		routes = rules.withBackendRules(f, routes)
	}
	routes = im.changePaths(rules.applyRules(routes, rules.routeRules))
	last := routes[len(routes)-1]
	endsWithPlainRefusal := last.Refuse && !last.redirects && last.rewrites == nil
	isDefaultRefusal := choice.catchAll == nil && !choice.endsWithWildcardRoute() || l.Protocol == "auto" // withProtocols appends one.
	if endsWithPlainRefusal && isDefaultRefusal && len(routes) > 1 {
		routes = routes[:len(routes)-1] // Clients without a route are refused anyway.
	}
	for _, r := range routes {
		if r.redirects && r.Protocol != "mqtt_ws" && l.Protocol != "mqtt_ws" { // Clients of MQTT follow no redirect.
			r.Refuse, r.Redirect = false, "https"
		}
		l.Routes = append(l.Routes, withExactPaths(r.Route))
	}
	// Create the upstreams only now, because hashing on sni depends on whether any route makes the listener read server names.
	for i, r := range routes {
		if r.Refuse {
			continue
		}
		endpointView, traffic := *l, rules.traffic // A copy of the listener, with the protocol that this backend speaks.
		switch {
		case l.Protocol == "auto" && im.isWebSocketBackend(r.backend):
			endpointView.Protocol = "mqtt_ws"
		case l.Protocol == "auto":
			endpointView.Protocol = "http"
			if r.rewrites != nil { // The rewrite may have removed the path condition, which implied HTTP.
				l.Routes[i].Protocol = "http"
			}
		case l.Protocol == "grpc":
			traffic = im.grpcKind(f, r.backend)
		}
		l.Routes[i].Upstream = im.upstreamFor(r.backend, &endpointView, traffic, port)
		if endpointView.Protocol == "mqtt_ws" && f.passesExtensions() && r.backend.passesExtensions() {
			im.LoseCompression(l)
		}
	}
	l.Routes = rules.withBlocklists(l.Routes)
	simplifyCatchAll(l)
	convert.KeepWebSockets(l) // WebSockets that match an http route must not reach a later broker.
}

// simplifyCatchAll replaces the last routes of a listener by its upstream, if they are for all clients and do nothing else. A listener
// that only redirects gets protocol http and its own redirect key.
func simplifyCatchAll(l *configs.Listener) {
	plain := func(r configs.Route) bool {
		return r.Upstream != "" && !r.StripPath && r.AddPath == "" && r.RequestHeaders == nil
	}
	last := l.Routes[len(l.Routes)-1]
	if len(l.Routes) == 1 && last.Redirect != "" && convert.Unconditional(last) && last.ExactPath == nil {
		l.Protocol, l.Redirect, l.Routes, l.RequestHeaders = "http", last.Redirect, nil, nil
	}
	if !plain(last) || !convert.Unconditional(last) || last.ExactPath != nil {
		return
	}
	l.Upstream = last.Upstream
	for n := len(l.Routes) - 1; n >= 0 && plain(l.Routes[n]) && l.Routes[n].Upstream == l.Upstream; n-- {
		l.Routes = l.Routes[:n]
	}
	if len(l.Routes) == 0 {
		l.Routes = nil
	}
}

// withProtocols adds protocol conditions to the routes of an auto listener, which serves both web sites and MQTT over WebSocket. The last
// route refuses plain MQTT, as HAProxy does.
func (im *importer) withProtocols(routes routeList) routeList {
	if routes[len(routes)-1].Refuse {
		routes = routes[:len(routes)-1]
	}
	isSite := func(r backendRoute) bool { return !r.Refuse && !im.isWebSocketBackend(r.backend) }
	var all routeList
	for i, r := range routes {
		var refusal routeList
		isBroker := !r.Refuse && !isSite(r)
		impliesHTTP := r.Host != nil || r.HostFile != "" || r.Path != nil
		switch {
		case isSite(r) && !impliesHTTP:
			r.Protocol = "http"
		case isBroker && r.Protocol == "":
			// HAProxy also sends the route's non-WebSocket requests to the broker. Refuse them right after the broker's route, or a later
			// site would get them. noWebSocket only lets later brokers move ahead of the refusal.
			if slices.ContainsFunc(routes[i:], isSite) {
				refusal = routeList{{Route: r.Route, noWebSocket: true}}
				refusal[0].Refuse = true
			}
			r.Protocol = "mqtt_ws"
		}
		all = append(append(all, r), refusal...)
	}
	return append(im.brokersFirst(all), refuseAll()...)
}

// brokersFirst moves each route to a broker ahead of the noWebSocket routes directly before it. Those routes would otherwise take its
// clients, because a WebSocket handshake is an HTTP request too.
func (im *importer) brokersFirst(routes []backendRoute) []backendRoute {
	var ordered []backendRoute
	for _, r := range routes {
		at := len(ordered)
		for at > 0 && ordered[at-1].noWebSocket && im.isWebSocketBackend(r.backend) {
			at--
		}
		ordered = slices.Insert(ordered, at, r)
	}
	return ordered
}
