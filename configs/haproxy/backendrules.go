package haproxy

import (
	"slices"

	"github.com/mqedge/mqedge/configs/convert"
)

// ofBackend returns the rules that apply after a frontend has chosen b.
func (r *ruleReader) ofBackend(b *section) ruleLists {
	lists := ruleLists{r.list(b, "tcp-request", "content")}
	if b.http() {
		lists = append(lists, r.list(b, "http-request"))
	}
	return lists
}

// withRefusals puts a route that refuses before each one whose backend refuses some addresses. The routes are in their final order.
func (r *ruleReader) withRefusals(f *section, to leading) leading {
	known := map[*section]convert.Addresses{f: {}} // the listener has the rules of f
	var now leading
	servesSome := func(route routed) bool {
		refused, read := known[route.to]
		if !read {
			refused = r.refusedBy(route.to)
			known[route.to] = refused
		}
		if refused.Empty() {
			return true
		}
		from, some := convert.AnyClient(), !refused.Not().Empty()
		if some {
			from.Source = refused.Prefixes()
		}
		if both, ok := convert.Both(route.Route, from); ok {
			route.Route = both
			route.Refuse = true
			now.routes = append(now.routes, route)
		}
		return some
	}
	for _, route := range to.routes {
		if servesSome(route) {
			now.routes = append(now.routes, route)
		}
	}
	if to.rest != nil && servesSome(routed{Route: convert.AnyClient(), to: to.rest}) {
		now.rest = to.rest
	}
	return now
}

// refusedBy returns the addresses that a backend refuses, and adds notes about the rules that routes cannot have.
func (r *ruleReader) refusedBy(b *section) convert.Addresses {
	own := *r // set-src in one backend changes nothing for the others
	im, lists := r.importer, own.ofBackend(b)
	served, _, why := im.decide(lists)
	for _, each := range slices.Concat(lists...) {
		im.noteCopied(each, "the source of routes")
		if why != "" && each.unknown() != nil {
			im.noteDifference(each.line, each.unknown(), served, convert.Addresses{}, convert.Everyone())
		}
		if slices.ContainsFunc(each.condition.tests(), func(t test) bool { return t.limit > 0 }) {
			im.note(each.line, "left out, so these clients have no limit: set max_connections_per_ip, which is for all clients of a listener")
		}
	}
	return served.Not()
}
