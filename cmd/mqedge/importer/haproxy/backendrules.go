package haproxy

import (
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// ofBackend returns the rules that apply after a frontend has chosen b.
func (r *ruleReader) ofBackend(b *section) ruleLists {
	lists := ruleLists{r.list(b, "tcp-request", "content")}
	if b.http() {
		lists = append(lists, r.list(b, "http-request"), r.list(b, "redirect"))
	}
	r.forwardFor(b)
	return lists
}

// backendRules are the rules of one of several backends.
type backendRules struct {
	decision decision // for all clients that are sent to it
	headers  map[string]string
}

// withBackendRules replaces each route by those that the rules of its backend need.
func (r *ruleReader) withBackendRules(f *section, routes decision) decision {
	known := map[*section]backendRules{}
	var all decision
	for _, route := range routes {
		if route.Refuse || route.to == f { // The listener has the rules of f.
			all = append(all, route)
			continue
		}
		rules, read := known[route.to]
		if !read {
			rules = r.rulesOf(route.to)
			known[route.to] = rules
		}
		narrowed, ok := rules.decision.within(route.Route)
		if !ok {
			r.importer.noteLooser(route.to.head, "routes cannot combine the rules of this backend with the conditions that select it, so "+
				"clients that it refuses are served")
			narrowed = decision{route}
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

// rulesOf translates the rules of a backend, and adds notes about those that routes cannot have.
func (r *ruleReader) rulesOf(b *section) backendRules {
	own := *r // set-src in one backend changes nothing for the others
	own.refusals, own.headers = nil, map[string]string{}
	im, lists := r.importer, own.byAddress(own.ofBackend(b))
	served, _ := im.decide(lists)
	for _, each := range slices.Concat(lists...) {
		im.noteCopied(each, "the source conditions of the routes")
		if each.limits() {
			im.noteLooser(each.line, "skipped, so these clients have no connection limit: "+
				"set max_connections_per_ip, which applies to all clients of a listener")
		}
	}
	d := own.guarded(decision{{Route: convert.AnyClient(), to: b}}, own.refusals)
	switch refused := refusal(); {
	case served.Empty():
		d = refused
	case !served.Not().Empty():
		refused[0].Source = served.Not().Prefixes()
		d = append(refused, d...)
	}
	return backendRules{d, own.headers}
}

// hasRules reports whether a backend may refuse or change requests.
func (s *section) hasRules() bool {
	return s.under("http-request") != nil || s.under("tcp-request") != nil
}
