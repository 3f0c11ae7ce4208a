package convert

import (
	"maps"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
)

// SharedWithCalls is the note about an address that has both gRPC servers and other applications.
const SharedWithCalls = "gRPC shares this address with other requests, so the listener has protocol auto: gRPC servers get only calls " +
	"over HTTP/2, and so no gRPC-Web, and calls to the other servers may be refused; a load balancer in front must not mix both on one connection"

// AddCalls makes l, which has routes for protocol auto, also serve gRPC as the listener calls does. Only the routes, the upstream and the
// request headers of calls are used.
//
// The original chooses a server without regard to the protocol, whereas a client of protocol auto skips the routes for other protocols. So
// each of the two listeners must refuse what belongs to the other. A client then cannot get past the route that the original chooses for it.
func AddCalls(l, calls *configs.Listener) {
	routes := slices.Clone(calls.Routes)
	if calls.Upstream != "" {
		rest := AnyClient()
		rest.Upstream = calls.Upstream
		routes = append(routes, rest)
	}
	for len(routes) > 0 && routes[len(routes)-1].Refuse { // Calls without a route are refused anyway.
		routes = routes[:len(routes)-1]
	}
	for i := range routes {
		routes[i].Protocol = "grpc"
	}
	// If the route of a client does not depend on its request, mqedge takes all its HTTP/2 connections for gRPC.
	if last := len(routes) - 1; last >= 0 && !readsRequest(routes[last]) {
		routes[last].Path = []string{"/*"}
	}
	if l.Redirect != "" {
		all := AnyClient()
		all.Redirect = l.Redirect
		l.Routes, l.Redirect = append(l.Routes, all), ""
	}
	if !maps.Equal(l.RequestHeaders, calls.RequestHeaders) {
		inherit(routes, calls.RequestHeaders)
		inherit(l.Routes, l.RequestHeaders)
		l.RequestHeaders = nil
	}
	l.Protocol, l.Routes = "auto", append(routes, l.Routes...)
}

func readsRequest(r configs.Route) bool { return r.Host != nil || r.HostFile != "" || r.Paths() != nil }

// inherit gives the request headers of a listener to those of its routes that pass requests on.
func inherit(routes []configs.Route, headers map[string]string) {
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
