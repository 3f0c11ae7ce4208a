package configs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/proxy/forwarded"
)

// grpcRoute is a route that sends gRPC calls to an upstream. A listener's upstream key counts as a route too.
type grpcRoute struct {
	listener *Listener
	route    *Route // The zero Route for a listener's upstream key.
	at       string // The key path of the route, or else of the listener.
}

// OwnCalls returns, by upstream, the headers and the path prefix for the gRPC calls that mqedge makes itself, such as health checks.
// These calls take no route, but the server may still need what the routes add, such as a token. So they get the request_headers that
// contain no variables; if values conflict, the first listener or route wins. They get a path prefix if all routes have the same add_path.
func (c *Config) OwnCalls() map[string]forwarded.Calls {
	all := map[string]forwarded.Calls{}
	for upstream, routes := range c.grpcRoutes() {
		all[upstream] = ownCalls(routes)
	}
	return all
}

// grpcRoutes returns the routes to each upstream, ordered by listener name and then in matching order.
func (c *Config) grpcRoutes() map[string][]grpcRoute {
	routes := map[string][]grpcRoute{}
	for _, name := range sorted(c.Listeners) {
		l, at := c.Listeners[name], namePath("listeners", name)
		protocols := l.Protocols()
		for i := range l.Routes {
			if r := &l.Routes[i]; r.Upstream != "" && protocols[r.Upstream] == "grpc" {
				routes[r.Upstream] = append(routes[r.Upstream], grpcRoute{listener: l, route: r, at: fmt.Sprintf("%s.routes[%d]", at, i)})
			}
		}
		if l.Upstream != "" && l.Protocol == "grpc" {
			routes[l.Upstream] = append(routes[l.Upstream], grpcRoute{listener: l, route: new(Route), at: at})
		}
	}
	return routes
}

func ownCalls(routes []grpcRoute) forwarded.Calls {
	calls := forwarded.Calls{AddPath: routes[0].prefix()}
	routeCounts := map[forwarded.Edit]int{}
	for _, g := range routes {
		if g.prefix() != calls.AddPath {
			calls.AddPath = ""
		}
		for _, rule := range g.rules() {
			edit, constant := rule.Constant()
			if !constant || edit.Value == "" || edit.IsHost() {
				continue
			}
			edit.Name = strings.ToLower(edit.Name)
			routeCounts[edit]++
			if alreadySet := calls.Own.Replace(edit.Name); !alreadySet { // Replace only tests whether the list has this header.
				calls.Own = append(calls.Own, edit)
			}
		}
	}
	// Own, for mqedge's own calls, has the headers that any route sets. Common, for EMQX's hook calls, has those that every route sets.
	calls.Common = slices.DeleteFunc(slices.Clone(calls.Own), func(e forwarded.Edit) bool { return routeCounts[e] < len(routes) })
	return calls
}

func (g grpcRoute) rules() []forwarded.Rule {
	rules, _ := forwarded.ParseRules(g.listener.RequestHeaders, g.route.RequestHeaders) // The checks of these keys report errors.
	return rules
}

// prefix returns what the route puts in front of a call's unchanged path. With strip_path there is no such prefix, because add_path
// then replaces a part of the path.
func (g grpcRoute) prefix() string {
	if g.route.StripPath {
		return ""
	}
	return strings.TrimSuffix(g.route.AddPath, "/")
}

// headerPath returns the key path of a header: in the route if the route sets it, or else in the listener.
func (g grpcRoute) headerPath(name string) string {
	at := g.at
	if _, setByRoute := g.route.RequestHeaders[name]; !setByRoute {
		at, _, _ = strings.CutLast(at, ".routes[")
	}
	return namePath(at+".request_headers", name)
}

// checkHookRoutes checks how routes rewrite the calls to hook servers (upstreams with exhook), which mqedge also calls itself.
func (c *checker) checkHookRoutes() {
	all := c.cfg.grpcRoutes()
	for _, upstream := range sorted(all) {
		if u := c.cfg.Upstreams[upstream]; u != nil && u.ExHook != nil {
			c.checkHookPaths(upstream, all[upstream])
			c.checkHookHeaders(all[upstream])
		}
	}
}

func (c *checker) checkHookPaths(upstream string, routes []grpcRoute) {
	namesHooks := func(path string) bool { return strings.HasPrefix(path, "/emqx.exhook.") }
	for _, g := range routes {
		other := slices.IndexFunc(routes, func(other grpcRoute) bool { return other.prefix() != g.prefix() })
		switch r := g.route; {
		case r.StripPath && (r.AddPath != "" || slices.ContainsFunc(slices.Concat(r.Path, r.ExactPath), namesHooks)):
			c.errorf(g.at+".strip_path", "upstreams.%s would not recognise these calls as hooks: remove strip_path; "+
				"add_path alone adds a prefix, and exhook.call_as changes the version", upstream)
		case g.prefix() != "" && other >= 0:
			c.errorf(g.at+".add_path", "all calls to a hook server need the same prefix, but %s sends calls to upstreams.%s without this one: "+
				"use only routes with the same add_path for that upstream", routes[other].at, upstream)
		}
	}
}

func (c *checker) checkHookHeaders(routes []grpcRoute) {
	ownCallHeaders, reported := ownCalls(routes).Own, map[string]bool{}
	for _, g := range routes {
		for _, rule := range g.rules() {
			edit, constant := rule.Constant()
			at, sent := g.headerPath(edit.Name), forwarded.Edit{Name: strings.ToLower(edit.Name), Value: edit.Value}
			switch {
			case reported[at] || edit.IsHost():
			case !constant:
				c.warnf(at, "mqedge's own calls to hook servers, such as OnProviderLoaded, have no client and so lack this header: "+
					`write a value without variables, or set it to "" in the route of the hooks`)
			case edit.Value != "" && !slices.Contains(ownCallHeaders, sent):
				c.warnf(at, "mqedge's own calls to hook servers, such as OnProviderLoaded, use the value of an earlier listener or route: "+
					"write the same value in each")
			}
			reported[at] = true
		}
	}
}
