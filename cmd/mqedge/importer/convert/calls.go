package convert

import (
	"maps"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
)

// SharedWithCalls is the note about an address that has both gRPC servers and web servers.
const SharedWithCalls = "gRPC shares this address with other requests, so the listener has protocol auto: gRPC servers get only calls " +
	"over HTTP/2, and so no gRPC-Web, and calls to the other servers may be refused; a load balancer in front must not mix both on one connection"

// AddCalls merges grpcListener into l, so that one address serves both gRPC calls and other requests. l gets protocol auto, so its routes
// must already name their protocols. Only the routes, the upstream and the request headers of grpcListener are used.
//
// nginx and HAProxy choose a server regardless of the protocol, whereas on an auto listener a client skips the routes for other protocols.
// A client could thus skip the route that the old proxy chose for it, and reach a later one. The caller must prevent that: if the old
// proxy sends /admin to a web server, grpcListener must refuse /admin. Likewise, l must refuse the hosts and paths of the gRPC servers.
func AddCalls(l, grpcListener *configs.Listener) {
	routes := slices.Clone(grpcListener.Routes)
	if grpcListener.Upstream != "" {
		rest := AnyClient()
		rest.Upstream = grpcListener.Upstream
		routes = append(routes, rest)
	}
	for len(routes) > 0 && routes[len(routes)-1].Refuse { // gRPC calls that match no route are refused anyway.
		routes = routes[:len(routes)-1]
	}
	for i := range routes {
		routes[i].Protocol = "grpc"
	}
	// If a gRPC route does not depend on the request, mqedge treats all HTTP/2 connections that match it as gRPC. The catch-all path makes
	// mqedge check the content type of the first request instead.
	if last := len(routes) - 1; last >= 0 && !dependsOnRequest(routes[last]) {
		routes[last].Path = []string{"/*"}
	}
	if l.Redirect != "" {
		all := AnyClient()
		all.Redirect = l.Redirect
		l.Routes, l.Redirect = append(l.Routes, all), ""
	}
	if !maps.Equal(l.RequestHeaders, grpcListener.RequestHeaders) {
		copyHeadersToRoutes(routes, grpcListener.RequestHeaders)
		copyHeadersToRoutes(l.Routes, l.RequestHeaders)
		l.RequestHeaders = nil
	}
	l.Protocol, l.Routes = "auto", append(routes, l.Routes...)
}

func dependsOnRequest(r configs.Route) bool {
	return r.Host != nil || r.HostFile != "" || r.Paths() != nil
}

// copyHeadersToRoutes adds a listener's request headers to each route that has an upstream. A route's own headers take precedence.
func copyHeadersToRoutes(routes []configs.Route, headers map[string]string) {
	for i, r := range routes {
		if r.Upstream == "" || len(headers) == 0 {
			continue
		}
		all := maps.Clone(headers)
		for name, value := range r.RequestHeaders {
			maps.DeleteFunc(all, func(other, _ string) bool { return strings.EqualFold(other, name) })
			all[name] = value
		}
		routes[i].RequestHeaders = all
	}
}
