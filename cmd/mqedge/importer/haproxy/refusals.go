package haproxy

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// split divides a list of rules into the part that depends on addresses alone, and the part that needs routes, because it tests a path, a
// host or another text. A client that passes both parts passes the list, unless there is a looser note.
func (r *ruleReader) split(list ruleList) (byAddress, byRoutes ruleList) {
	im := r.importer
	if !slices.ContainsFunc(list, r.needsRoutes) {
		return list, nil
	}
	excepted := false // An earlier rule accepts some requests, so later ones do not apply to all of an address.
	last := slices.IndexFunc(list, rule.decidesForAll)
	for i, each := range list {
		switch {
		case r.needsRoutes(each):
			byRoutes = append(byRoutes, each)
			if reached := last < 0 || i <= last; reached {
				im.noteInexact(each)
			}
			if each.accept {
				excepted = true
				byAddress = append(byAddress, rule{line: each.line, accept: true, condition: each.condition.possible()})
			}
		case each.condition.routable(r.listener):
			byAddress = append(byAddress, each)
			if each.accept || excepted {
				byRoutes = append(byRoutes, each)
			}
		default:
			byAddress = append(byAddress, each)
			about := convert.Quote(each.subject())
			if !each.accept && excepted {
				im.noteLooser(each.line, "routes cannot express %s, so clients that this rule refuses may be served", about)
			}
			if each.accept && slices.ContainsFunc(list[i:], func(later rule) bool { return !later.accept }) {
				im.noteStricter(each.line, "routes cannot express %s, so the later rules also apply to the clients that this rule accepts",
					about)
			}
		}
	}
	for len(byRoutes) > 0 && byRoutes[len(byRoutes)-1].accept {
		byRoutes = byRoutes[:len(byRoutes)-1]
	}
	return byAddress, byRoutes
}

// needsRoutes reports whether a rule tests a text, and routes can do what it does. A refusal is no replacement for a redirect or a password.
func (r *ruleReader) needsRoutes(each rule) bool {
	if each.rewrites || r.redirects(each) {
		return true
	}
	if each.action == "redirect" || each.action == "auth" || each.line.begins("tcp-request", "connection") {
		return false
	}
	return each.condition.routable(r.listener) && slices.ContainsFunc(each.condition.tests(), func(t test) bool { return t.unknown != "" })
}

// decidesForAll reports whether no client gets past a rule.
func (r rule) decidesForAll() bool {
	return !r.rewrites && !r.limits() && r.condition.undecided().surely.Not().Empty()
}

// subject returns the condition of a rule as it is written.
func (r rule) subject() string {
	_, condition := cutCondition(r.line.words)
	return strings.Join(condition[min(1, len(condition)):], " ")
}

// noteInexact adds notes about the tests of a rule whose patterns match more or fewer texts than in HAProxy.
func (im *importer) noteInexact(r rule) {
	if r.action == "return" || r.action == "use-service" {
		im.noteStricter(r.line, "HAProxy answers these requests itself, and mqedge refuses them")
	}
	for _, term := range r.condition.terms {
		for _, l := range term {
			admits := r.accept != (l.not != r.condition.unless) // A match helps a client to get in.
			for _, t := range l.tests {
				if t.text.matchesMore {
					im.differs(admits, r.line, widerPatterns, t.text)
				}
				if t.text.spaceInSample {
					im.differs(admits, r.line, spacedSample)
				}
				if t.text.needsExactCase {
					im.differs(!admits, r.line, casedPatterns, t.text)
				}
				if t.text.inexpressible != nil {
					im.differs(!admits, r.line, "%s", skippedNote(t.text.inexpressible...))
				}
				if t.text.oddlySpelledHost != "" && !admits {
					im.noteStricter(r.line, oddHosts, convert.Quote(t.text.oddlySpelledHost))
				}
			}
		}
	}
}

const (
	widerPatterns = "mqedge supports only * wildcards, and %s matches more than the original expression"
	casedPatterns = "mqedge matches paths case-sensitively, so this applies only to %s"
	spacedSample  = "this test never matched as intended, because HAProxy reads the words after the space in its sample as values, " +
		"but mqedge applies it: if you want that, remove the space and import again"
	oddHosts = "HAProxy matches %s only in this spelling and never matched the usual one, but mqedge matches both"
)

// routable reports whether routes of the listener can express all tests of a condition.
func (c condition) routable(l *configs.Listener) bool {
	return !slices.ContainsFunc(c.tests(), func(t test) bool { return t.limit > 0 || t.unknown != "" && !t.text.isRoutableIn(l) })
}

// possible returns a condition for the addresses that can meet c with some request.
func (c condition) possible() condition {
	return condition{terms: [][]literal{{{tests: []test{{from: c.undecided().perhaps}}}}}}
}

// guarded returns the routes with the refusals of the lists.
func (r *ruleReader) guarded(routes decision, lists ruleLists) decision {
	for _, list := range slices.Backward(lists) {
		accepted := routes
		for _, each := range slices.Backward(list) {
			if !each.accept && r.needsRoutes(each) { // The other rules also decide about allow and deny.
				each.condition = r.withSourceFiles(each.condition)
			}
			then, possible := accepted, true
			switch {
			case each.rewrites:
				then, possible = routes.before(each.line)
			case !each.accept:
				then = refusal()
				then[0].redirects = r.redirects(each)
			}
			r.importer.noteCopied(each, "the source conditions of the routes")
			if next, ok := each.condition.choose(r.listener, then, routes); ok && possible {
				routes = next
			} else {
				r.importer.differs(!each.accept, each.line, "skipped, because routes cannot combine %s with the other rules",
					convert.Quote(each.subject()))
			}
		}
	}
	return routes
}
