package haproxy

import (
	"maps"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// clients are those that take one of the routes, or all except them.
type clients struct {
	routes []configs.Route
	except bool
}

// clients returns for whom a condition is true, or what it depends on if routes cannot say that.
func (c condition) clients(l *configs.Listener) (found clients, unclear string) {
	single := len(c.terms) == 1 && len(c.terms[0]) == 1
	if single && c.terms[0][0].not != c.unless {
		found.routes, unclear = c.terms[0][0].routes(l, false)
		found.except = true
		if len(found.routes) == 0 && unclear == "" { // nobody is excepted
			return clients{routes: []configs.Route{convert.AnyClient()}}, ""
		}
		return found, unclear
	}
	if c.unless && !single {
		return found, "several conditions after unless"
	}
	for _, term := range c.terms {
		all := []configs.Route{convert.AnyClient()}
		for _, literal := range term {
			alternatives, unclear := literal.routes(l, literal.not && !single)
			if unclear != "" {
				return found, unclear
			}
			var narrower []configs.Route
			for _, a := range all {
				for _, b := range alternatives {
					both, some, exact := intersect(a, b)
					if !exact {
						return found, "two conditions of the same kind"
					}
					if some {
						narrower = append(narrower, both)
					}
				}
			}
			all = narrower
		}
		found.routes = append(found.routes, all...)
	}
	return found, ""
}

// routes returns routes for the clients of which a test is true, or with not those of which none is.
func (l literal) routes(listener *configs.Listener, not bool) (all []configs.Route, unclear string) {
	var from convert.Addresses
	texts := map[string]textTest{}
	for _, t := range l.tests {
		switch {
		case t.limit > 0:
			return nil, "a number of connections"
		case t.unknown == "":
			from = from.Or(t.from)
		case t.text.isRoutableIn(listener) && !not:
			texts[t.text.key] = texts[t.text.key].merge(t.text)
		case t.usual && !not && !l.not:
			from = convert.Everyone()
		default:
			return nil, t.unknown
		}
	}
	if not {
		from = from.Not()
	}
	if from.Not().Empty() {
		return []configs.Route{convert.AnyClient()}, ""
	}
	if !from.Empty() {
		r := convert.AnyClient()
		r.Source = from.Prefixes()
		all = append(all, r)
	}
	for _, key := range slices.Sorted(maps.Keys(texts)) {
		if t := texts[key]; t.patterns != nil {
			all = append(all, convert.TextRoute(key, t.patterns))
		}
		for _, file := range texts[key].files {
			all = append(all, convert.FileRoute(key, file))
		}
	}
	return all, ""
}
