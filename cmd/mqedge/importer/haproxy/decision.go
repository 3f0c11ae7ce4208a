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

// decision is a list of routes in their final order, of which the last is for all clients. Routes cannot negate a condition, but a decision
// can: those who meet it take an earlier route. Its paths are exact patterns; see [finalPaths].
type decision []routed

func refusal() decision {
	all := convert.AnyClient()
	all.Refuse = true
	return decision{{Route: all}}
}

// choose returns the decision that is then for clients who meet a routable condition, and otherwise for the others. ok is false if routes
// cannot express that exactly.
func (c condition) choose(l *configs.Listener, then, otherwise decision) (d decision, ok bool) {
	if c.unless {
		then, otherwise = otherwise, then
	}
	d = otherwise
	for _, term := range slices.Backward(c.terms) {
		met := then
		for _, each := range slices.Backward(term) {
			matching, _ := each.routes(l, false)
			yes, no := met, d
			if each.not {
				yes, no = no, yes
			}
			if met, ok = yes.within(matching...); !ok || len(met)+len(no) > maxRoutes {
				return nil, false
			}
			met = append(met, no...).simplified()
		}
		d = met
	}
	return d, true
}

// within returns the routes of d, each narrowed to the clients of the conditions.
func (d decision) within(conditions ...configs.Route) (narrowed decision, ok bool) {
	for _, condition := range conditions {
		for _, r := range d {
			both, some, exact := intersect(r.Route, condition)
			if !exact {
				return nil, false
			}
			if some {
				r.Route = both
				narrowed = append(narrowed, r)
			}
		}
	}
	return narrowed, true
}

// simplified removes the routes that nobody takes, and those that the next one makes unnecessary.
func (d decision) simplified() decision {
	var kept decision
	for _, r := range d {
		if slices.ContainsFunc(kept, func(before routed) bool { return covers(before.Route, r.Route) }) {
			continue
		}
		for n := len(kept) - 1; n >= 0 && kept[n].sameResult(r) && covers(r.Route, kept[n].Route); n-- {
			kept = kept[:n]
		}
		kept = append(kept, r)
	}
	return kept
}

func (r routed) sameResult(other routed) bool {
	return r.Refuse == other.Refuse && (r.Refuse || r.to == other.to) && r.redirects == other.redirects && slices.Equal(r.rewrites, other.rewrites)
}

// textCondition is a condition of a route on a text.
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
	theirs := textConditions(narrow)
	for i, mine := range textConditions(wide) {
		if !mine.empty() && (theirs[i].empty() || mine.file != theirs[i].file || !includes(mine.patterns, theirs[i].patterns...)) {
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

// intersect returns a for the clients that also meet the conditions of b, and whether there are some. exact is false if patterns overlap in
// a way that other patterns cannot express.
func intersect(a, b configs.Route) (both configs.Route, some, exact bool) {
	if a.SourceFile != "" && b.Source != nil || a.Source != nil && b.SourceFile != "" { // In one route, either would be enough.
		return a, false, false
	}
	theirs := textConditions(b)
	for i, mine := range textConditions(a) {
		if mine.empty() || theirs[i].empty() {
			continue
		}
		if mine.file != theirs[i].file {
			return a, false, false
		}
		if includes(mine.patterns, theirs[i].patterns...) || includes(theirs[i].patterns, mine.patterns...) {
			continue
		}
		for _, p := range mine.patterns {
			if slices.ContainsFunc(theirs[i].patterns, func(q string) bool { return overlapInPart(p, q) }) {
				return a, false, false
			}
		}
	}
	both, some = convert.Both(a, b)
	return both, some, true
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

// finalPaths moves the patterns that do not end with * to exact_path, because path would also match all that is below them.
func finalPaths(r configs.Route) configs.Route {
	if r.StripPath {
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
