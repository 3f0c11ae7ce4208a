package haproxy

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// split returns the rules for the keys allow and deny, which test only addresses, and the rules for routes, which can also test a path, a
// host or another text. A client must pass both lists. Where they differ from the original, split adds a note.
//
// For example, take "allow if { path /a }" and then "deny if { src X }". The address list must admit X, which might request /a. So only
// the routes can refuse X's other requests, and both rules go into both lists.
func (r *ruleReader) split(list ruleList) (byAddress, byRoutes ruleList) {
	im := r.importer
	if !slices.ContainsFunc(list, r.needsRoutes) {
		return list, nil
	}
	afterRouteAccept := false
	lastReachable := slices.IndexFunc(list, rule.decidesForAll)
	for i, each := range list {
		switch {
		case r.needsRoutes(each):
			byRoutes = append(byRoutes, each)
			if reached := lastReachable < 0 || i <= lastReachable; reached {
				im.noteInexact(each)
			}
			if each.accept {
				afterRouteAccept = true
				byAddress = append(byAddress, rule{line: each.line, accept: true, condition: each.condition.possibleAddresses()})
			}
		case each.condition.routable(r.listener): // Usually a pure address rule.
			byAddress = append(byAddress, each)
			if each.accept || afterRouteAccept {
				byRoutes = append(byRoutes, each)
			}
		default:
			byAddress = append(byAddress, each)
			about := convert.Quote(each.conditionText())
			if !each.accept && afterRouteAccept {
				im.noteLooser(each.line, "routes cannot express %s, so clients that this rule refuses may be served", about)
			}
			if each.accept && slices.ContainsFunc(list[i:], func(later rule) bool { return !later.accept }) {
				im.noteStricter(each.line, "routes cannot express %s, so the later rules also apply to the clients that this rule accepts",
					about)
			}
		}
	}
	for len(byRoutes) > 0 && byRoutes[len(byRoutes)-1].accept { // A final accept skips nothing.
		byRoutes = byRoutes[:len(byRoutes)-1]
	}
	return byAddress, byRoutes
}

// needsRoutes reports whether a rule becomes routes: a path rewrite, a redirect to https, or an access rule that tests more than addresses.
// Its condition must be routable. Routes cannot authenticate or redirect elsewhere, so such rules stay in the address list.
func (r *ruleReader) needsRoutes(each rule) bool {
	if each.rewrites || r.isRoutableRedirect(each) {
		return true
	}
	if each.action == "redirect" || each.action == "auth" || each.line.begins("tcp-request", "connection") {
		return false
	}
	return each.condition.routable(r.listener) &&
		slices.ContainsFunc(each.condition.tests(), func(t aclTest) bool { return t.nonAddressExpr != "" })
}

// decidesForAll reports whether no client gets past a rule.
func (r rule) decidesForAll() bool {
	if r.rewrites || r.hasConnLimit() {
		return false
	}
	mayNotMatch := r.condition.boundsByAddress().definitely.Not()
	return mayNotMatch.Empty()
}

func (r rule) conditionText() string {
	_, condition := cutCondition(r.line.words)
	return strings.Join(condition[min(1, len(condition)):], " ")
}

// noteInexact adds notes about the tests of a rule whose patterns match more or fewer texts than in HAProxy.
func (im *importer) noteInexact(r rule) {
	if r.answers() && !r.isHealthCheck {
		im.noteStricter(r.line, ownAnswerNote)
	}
	for _, term := range r.condition.terms {
		for _, l := range term {
			isNegated := l.negated != r.condition.unless
			matchAdmits := r.accept && !isNegated || !r.accept && isNegated
			looserIfWider, looserIfNarrower := matchAdmits, !matchAdmits
			for _, t := range l.tests {
				if t.text.matchesMore {
					im.noteLooserOrStricter(looserIfWider, r.line, widerPatternsNote, t.text)
				}
				if t.text.spaceInSample {
					im.noteLooserOrStricter(looserIfWider, r.line, spaceInSampleNote)
				}
				if t.text.needsExactCase {
					im.noteLooserOrStricter(looserIfNarrower, r.line, exactCaseNote, t.text)
				}
				if t.text.copied != nil && looserIfNarrower && !r.rewrites {
					im.noteLooser(r.line, copiedNamesNote, convert.Quote(t.text.copied[0].name))
				}
				if t.text.inexpressible != nil {
					im.noteLooserOrStricter(looserIfNarrower, r.line, "%s", skippedNote(t.text.inexpressible...))
				}
				if t.text.oddlySpelledHost != "" && !matchAdmits {
					im.noteStricter(r.line, oddHostNote, convert.Quote(t.text.oddlySpelledHost))
				}
			}
		}
	}
}

const (
	ownAnswerNote     = "HAProxy answers these requests itself, and mqedge refuses them"
	widerPatternsNote = "mqedge supports only * wildcards, and %s matches more than the original expression"
	exactCaseNote     = "mqedge matches paths case-sensitively, so this applies only to %s"
	spaceInSampleNote = "this test never matched as intended, because HAProxy reads the words after the space in its sample as values, " +
		"but mqedge applies it: if you want that, remove the space and import again"
	copiedNamesNote = "mqedge has only a copy of %s, so it serves the clients that are added to that file later"
	oddHostNote     = "HAProxy matches %s only in this spelling and never matched the usual one, but mqedge matches both"
)

// routable reports whether routes of the listener can express all tests of a condition.
func (c condition) routable(l *configs.Listener) bool {
	return !slices.ContainsFunc(c.tests(), func(t aclTest) bool {
		return t.connLimit > 0 || t.nonAddressExpr != "" && !t.text.isRoutableIn(l)
	})
}

// possibleAddresses returns a condition for the addresses that can meet c with some request.
func (c condition) possibleAddresses() condition {
	addressTest := aclTest{addresses: c.boundsByAddress().possibly}
	soleTerm := []literal{{tests: []aclTest{addressTest}}}
	return condition{terms: [][]literal{soleTerm}}
}

// applyRules puts access and rewrite rules in front of routes. It starts with the last rule, and wraps the routes so far in an if/else for
// each rule: matching clients are refused, get a new path, or skip the rest of the list.
func (r *ruleReader) applyRules(routes routeList, lists ruleLists) routeList {
	for _, list := range slices.Backward(lists) {
		afterList := routes
		for _, each := range slices.Backward(list) {
			// mqedge rereads a source_file at run time. Accepts and pure address rules get none, because their copies in allow and deny
			// would stay fixed.
			if !each.accept && r.needsRoutes(each) {
				each.condition = r.withSourceFiles(each.condition)
			}
			ifTrue, expressible := afterList, true
			switch {
			case each.rewrites:
				ifTrue, expressible = routes.forPathsBeforeRewrite(each.line)
			case !each.accept:
				ifTrue = refuseAll()
				ifTrue[0].redirects = r.isRoutableRedirect(each)
			}
			r.importer.noteCopiedLists(each)
			if next, ok := each.condition.ifElseRoutes(r.listener, ifTrue, routes); ok && expressible {
				routes = next
			} else {
				r.importer.noteLooserOrStricter(!each.accept, each.line, "skipped, because routes cannot combine %s with the other rules",
					convert.Quote(each.conditionText()))
			}
		}
	}
	return routes
}
