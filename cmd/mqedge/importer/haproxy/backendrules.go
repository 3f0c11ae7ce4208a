package haproxy

import (
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// readBackendRules returns the rules that apply after a frontend has chosen b.
func (r *ruleReader) readBackendRules(b *section) ruleLists {
	lists := ruleLists{r.parseRules(b, "tcp-request", "content")}
	if b.http() {
		lists = append(lists, r.parseRules(b, "http-request"), r.parseRules(b, "redirect"))
	}
	r.importForwardFor(b)
	return lists
}

// backendRules are the access rules and headers of one backend, as routes. They cannot go into the listener's allow and deny, because those
// would also apply to the clients of other backends.
type backendRules struct {
	routes  routeList // Each route refuses some of the backend's clients, or passes them on to it.
	headers map[string]string
}

// withBackendRules expands each route into routes that also apply the rules of its backend.
func (r *ruleReader) withBackendRules(f *section, routes routeList) routeList {
	cache := map[*section]backendRules{}
	var all routeList
	for _, route := range routes {
		if route.Refuse || route.backend == f { // A listen section is its own backend, and the listener already has its rules.
			all = append(all, route)
			continue
		}
		rules, cached := cache[route.backend]
		if !cached {
			rules = r.translateBackendRules(route.backend)
			cache[route.backend] = rules
		}
		narrowed, ok := rules.routes.narrowedTo(route.Route)
		if !ok {
			r.importer.noteLooser(route.backend.head, "routes cannot combine the rules of this backend with the conditions that select it, so "+
				"clients that it refuses are served")
			narrowed = routeList{route}
		}
		for _, each := range narrowed {
			if !each.Refuse && len(rules.headers) > 0 {
				each.RequestHeaders = rules.headers
			}
			all = append(all, each)
		}
	}
	return all
}

// translateBackendRules turns the rules of a backend into routes, and adds notes about those that routes cannot express.
func (r *ruleReader) translateBackendRules(b *section) backendRules {
	reader := *r // A copy, so that set-src in one backend changes nothing for the others.
	reader.routeRules, reader.headers = nil, map[string]string{}
	im := r.importer
	allRules := reader.readBackendRules(b)
	addressRules := reader.separateRouteRules(allRules) // The other rules go into reader.routeRules.
	served, _ := im.servedAddresses(addressRules)
	for _, each := range slices.Concat(addressRules...) {
		im.noteCopiedLists(each)
		if each.hasConnLimit() {
			im.noteLooser(each.line, "skipped, so these clients have no connection limit: "+
				"set max_connections_per_ip, which applies to all clients of a listener")
		}
	}
	routes := reader.applyRules(routeList{{Route: convert.AnyClient(), backend: b}}, reader.routeRules)
	switch refusedAddresses := served.Not(); {
	case served.Empty():
		routes = refuseAll()
	case !refusedAddresses.Empty():
		refusal := convert.AnyClient()
		refusal.Refuse, refusal.Source = true, refusedAddresses.Prefixes()
		routes = append(routeList{{Route: refusal}}, routes...)
	}
	return backendRules{routes: routes, headers: reader.headers}
}

// hasRules reports whether a backend may refuse or change requests.
func (s *section) hasRules() bool {
	return s.allLines("http-request") != nil || s.allLines("tcp-request") != nil
}
