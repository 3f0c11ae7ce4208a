package haproxy

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/proxy/route"
)

// maxRoutes limits the routes that rules are combined into, since each rule can multiply them.
const maxRoutes = 1000

// routeList is an ordered list of routes. A client takes the first route that it matches, and the last route matches all clients. A route
// cannot negate a condition, but a list can: the clients that meet the condition take an earlier route.
//
// In mqedge, the path /a also matches /a/b. In a routeList it matches only /a, as in HAProxy, unless its route has StripPath.
// [withExactPaths] converts it at the end.
type routeList []backendRoute

func refuseAll() routeList {
	all := convert.AnyClient()
	all.Refuse = true
	return routeList{{Route: all}}
}

// ifElseRoutes builds an if/else from routes: clients that meet c follow ifTrue, and all others follow ifFalse. c must be
// [condition.routable]. ok is false if routes cannot express the result exactly.
func (c condition) ifElseRoutes(l *configs.Listener, ifTrue, ifFalse routeList) (routes routeList, ok bool) {
	if c.unless {
		ifTrue, ifFalse = ifFalse, ifTrue
	}
	// A condition is an OR of terms, and a term is an AND of literals (ACLs). Build from the end: a client that passes a literal goes on to
	// the next literal, and a client that fails goes on to the next term.
	routes = ifFalse
	for _, term := range slices.Backward(c.terms) {
		termRoutes := ifTrue
		for _, each := range slices.Backward(term) {
			const invert = false                      // The swap below handles negation.
			alternatives, _ := each.routes(l, invert) // A routable condition cannot fail here.
			ifMatch, ifNoMatch := termRoutes, routes
			if each.negated {
				ifMatch, ifNoMatch = ifNoMatch, ifMatch
			}
			if termRoutes, ok = ifMatch.narrowedTo(alternatives...); !ok || len(termRoutes)+len(ifNoMatch) > maxRoutes {
				return nil, false
			}
			termRoutes = append(termRoutes, ifNoMatch...).simplified()
		}
		routes = termRoutes
	}
	return routes, true
}

// narrowedTo returns the routes, each restricted to the clients that meet one of the conditions.
func (list routeList) narrowedTo(conditions ...configs.Route) (narrowed routeList, ok bool) {
	for _, condition := range conditions {
		for _, r := range list {
			both, overlap, expressible := intersect(r.Route, condition)
			if !expressible {
				return nil, false
			}
			if overlap {
				r.Route = both
				narrowed = append(narrowed, r)
			}
		}
	}
	return narrowed, true
}

// simplified removes the routes that nobody takes, and those that the next one makes unnecessary.
func (list routeList) simplified() routeList {
	var kept routeList
	for _, r := range list {
		if slices.ContainsFunc(kept, func(before backendRoute) bool { return covers(before.Route, r.Route) }) {
			continue
		}
		for n := len(kept) - 1; n >= 0 && kept[n].sameResult(r) && covers(r.Route, kept[n].Route); n-- {
			kept = kept[:n]
		}
		kept = append(kept, r)
	}
	return kept
}

func (r backendRoute) sameResult(other backendRoute) bool {
	return r.Refuse == other.Refuse && (r.Refuse || r.backend == other.backend) && r.redirects == other.redirects &&
		slices.Equal(r.rewrites, other.rewrites)
}

// textCondition is one condition of a route, such as sni with sni_file.
type textCondition struct {
	patterns []string
	file     string
}

func (t textCondition) empty() bool { return t.patterns == nil && t.file == "" }

func textConditions(r configs.Route) [7]textCondition {
	return [...]textCondition{
		{r.SNI, r.SNIFile}, {r.ClientID, r.ClientIDFile}, {r.Username, r.UsernameFile}, {r.ClientCN, r.ClientCNFile},
		{r.Host, r.HostFile}, {r.Path, ""}, {nil, r.SourceFile},
	}
}

// covers reports whether every client of narrow surely meets the conditions of wide.
func covers(wide, narrow configs.Route) bool {
	if wide.Protocol != "" && wide.Protocol != narrow.Protocol {
		return false
	}
	narrowTexts := textConditions(narrow)
	for i, wideText := range textConditions(wide) {
		narrowText := narrowTexts[i]
		if !wideText.empty() && (narrowText.empty() || wideText.file != narrowText.file || !includes(wideText.patterns, narrowText.patterns...)) {
			return false
		}
	}
	return wide.Source == nil || narrow.Source != nil && convert.From(narrow.Source...).Without(convert.From(wide.Source...)).Empty()
}

// includes reports whether the patterns match all texts that the others match.
func includes(patterns []string, others ...string) bool {
	set := route.NewPatterns(patterns)
	return !slices.ContainsFunc(others, func(p string) bool { return !set.Match(p) })
}

// intersect restricts route a to the clients that also match b. overlap is false if there are none. expressible is false if a single route
// cannot describe them: it has one file and one list of alternatives per key, so it cannot require both /a* and /*b.
func intersect(a, b configs.Route) (both configs.Route, overlap, expressible bool) {
	inexpressible := func() (configs.Route, bool, bool) { return a, false, false }
	if a.SourceFile != "" && b.Source != nil || a.Source != nil && b.SourceFile != "" { // A route ORs source and source_file.
		return inexpressible()
	}
	bTexts := textConditions(b)
	for i, aText := range textConditions(a) {
		bText := bTexts[i]
		if aText.empty() || bText.empty() {
			continue
		}
		if aText.file != bText.file {
			return inexpressible()
		}
		if includes(aText.patterns, bText.patterns...) || includes(bText.patterns, aText.patterns...) {
			continue
		}
		for _, p := range aText.patterns {
			if slices.ContainsFunc(bText.patterns, func(q string) bool { return overlapInPart(p, q) }) {
				return inexpressible()
			}
		}
	}
	both, overlap = convert.Both(a, b)
	return both, overlap, true
}

// overlapInPart reports whether two patterns may have texts in common although neither includes the other.
func overlapInPart(p, q string) bool {
	pStart, _, pWild := strings.Cut(p, "*")
	qStart, _, qWild := strings.Cut(q, "*")
	if !pWild || !qWild {
		return false
	}
	pEnd, qEnd := p[strings.LastIndexByte(p, '*')+1:], q[strings.LastIndexByte(q, '*')+1:]
	return (strings.HasPrefix(pStart, qStart) || strings.HasPrefix(qStart, pStart)) && (strings.HasSuffix(pEnd, qEnd) || strings.HasSuffix(qEnd, pEnd)) &&
		!includes([]string{p}, q) && !includes([]string{q}, p)
}

// withExactPaths moves the patterns that do not end with * to exact_path, because path would also match all that is below them.
func withExactPaths(r configs.Route) configs.Route {
	if r.StripPath { // Its path is the prefix to strip.
		return r
	}
	patterns := r.Path
	r.Path = nil
	for _, p := range patterns {
		if strings.HasSuffix(p, "*") {
			r.Path = append(r.Path, p)
		} else {
			r.ExactPath = append(r.ExactPath, p)
		}
	}
	return r
}
