package haproxy

import (
	"maps"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// clientSet is the clients that match any of the routes or, if except is set, none of them.
type clientSet struct {
	routes []configs.Route
	except bool
}

// matchingClients translates a condition into the conditions of routes. c.terms are ORed, so each term adds routes. The literals of a term
// are ANDed, so their routes are intersected. If routes cannot express the condition, obstacle tells the operator why.
func (c condition) matchingClients(l *configs.Listener) (found clientSet, obstacle string) {
	single := len(c.terms) == 1 && len(c.terms[0]) == 1
	if isOneNegatedACL := single && c.terms[0][0].negated != c.unless; isOneNegatedACL { // "if !acl" or "unless acl"
		found.routes, obstacle = c.terms[0][0].routes(l, false)
		found.except = true
		if len(found.routes) == 0 && obstacle == "" { // nobody is excepted
			return clientSet{routes: []configs.Route{convert.AnyClient()}}, ""
		}
		return found, obstacle
	}
	if c.unless && !single {
		return found, "several conditions after unless"
	}
	for _, term := range c.terms {
		all := []configs.Route{convert.AnyClient()}
		for _, literal := range term {
			invert := literal.negated && !single // A single literal gets here only as "if acl" or "unless !acl".
			alternatives, obstacle := literal.routes(l, invert)
			if obstacle != "" {
				return found, obstacle
			}
			var narrower []configs.Route
			for _, a := range all {
				for _, b := range alternatives {
					both, overlap, expressible := intersect(a, b)
					if !expressible {
						return found, "two conditions of the same kind"
					}
					if overlap {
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

// routes returns routes for the clients that match the literal's ACL. The caller applies "!" and unless, and can set invert to get
// routes for all other clients, which is possible only with address tests.
func (l literal) routes(listener *configs.Listener, invert bool) (all []configs.Route, obstacle string) {
	var sources convert.Addresses
	texts := map[string]textTest{}
	for _, t := range l.tests {
		switch {
		case t.connLimit > 0:
			return nil, "a number of connections"
		case t.nonAddressExpr == "": // An address test.
			sources = sources.Or(t.addresses)
		case t.text.isRoutableIn(listener) && !invert:
			texts[t.text.key] = texts[t.text.key].merge(t.text)
		case t.usuallyTrue && !invert && !l.negated:
			// Nearly all clients pass the test, so assume that all do. After "!", that would ignore the very clients that matter.
			sources = convert.Everyone()
		default:
			return nil, t.nonAddressExpr
		}
	}
	if invert {
		sources = sources.Not()
	}
	if sources.Not().Empty() {
		return []configs.Route{convert.AnyClient()}, ""
	}
	if !sources.Empty() {
		r := convert.AnyClient()
		r.Source = sources.Prefixes()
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
