package haproxy

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// The import usually copies the addresses of "src -f FILE" into the configuration. But an empty file is probably filled later by another
// program, so the import writes the file's path instead wherever it can.

// keepEmptyBlocklists finds the empty files that act as blocklists, and returns their names. The first becomes deny_file, and the others
// are left for [ruleReader.withBlocklists].
func (r *ruleReader) keepEmptyBlocklists(lists ruleLists) (kept []string) {
	for _, each := range slices.Concat(lists...) {
		for _, f := range each.files() {
			if !f.empty || slices.Contains(kept, f.name) {
				continue
			}
			// Evaluate the rules for all addresses twice: with the file empty, and as if it listed everybody.
			var ordinaryClient assumptions
			servedNow, servedIfListed := lists.served(ordinaryClient).definitely, lists.served(assumptions{listedIn: f.name}).definitely
			listingOnlyRefuses := servedIfListed.Without(servedNow).Empty() && !sameAddresses(servedIfListed, servedNow)
			halfStayServed := servedIfListed.Most()
			if isBlocklist := listingOnlyRefuses && !halfStayServed; !isBlocklist {
				continue
			}
			if !servedIfListed.Empty() {
				r.importer.note(f.line, "HAProxy serves %s even if they are added to %s, but mqedge would refuse them: keep these "+
					"addresses out of the file", servedIfListed, convert.Quote(f.name))
			}
			if path := r.importer.File(f.name); kept == nil {
				r.listener.DenyFile = path
			} else {
				r.blocklists = append(r.blocklists, path)
			}
			kept = append(kept, f.name)
		}
	}
	return kept
}

// withBlocklists puts a refusal for each further blocklist before the routes.
func (r *ruleReader) withBlocklists(routes []configs.Route) (all []configs.Route) {
	for _, path := range r.blocklists {
		refused := convert.FileRoute("source", path)
		refused.Refuse = true
		all = append(all, refused)
	}
	return append(all, routes...)
}

// allowsSourceFiles reports whether routes can name empty files in source_file. A route ORs source and source_file, so the result is false
// if a route might need to AND two address tests, such as a frontend's and a backend's.
func (r *ruleReader) allowsSourceFiles() bool {
	f := r.frontend
	testsAddresses := func(b *section) bool { return b != f && b.testsAddresses() }
	if r.sharedWithGRPC { // Two ruleReaders write this listener's routes.
		return false
	}
	if r.backendRulesInRoutes && slices.ContainsFunc(r.importer.usableBackends(f), testsAddresses) {
		return false
	}
	reader := *r // A copy that parses conditions as the frontend's use_backend lines see them.
	reader.section, reader.hostChanged = f, r.hostChangedInFrontend
	rules, addressTests, needsAnd := slices.Concat(r.routeRules...), 0, false
	for _, l := range f.ownLines("use_backend") {
		rules = append(rules, rule{line: l, condition: reader.parseCondition(l, l.from(2))})
		if mapUse.MatchString(l.arg(1)) { // It may be a map of addresses.
			addressTests++
		}
	}
	for _, each := range rules {
		for _, term := range each.condition.terms {
			n := slicesx.Count(term, func(l literal) bool { return slices.ContainsFunc(l.tests, aclTest.dependsOnAddress) })
			negates := each.condition.unless || slices.ContainsFunc(term, func(l literal) bool { return l.negated })
			addressTests += n
			// Clients that match a negated test, an accept or a path rewrite go on to later routes, which must then include this test.
			matchContinues := negates || each.accept || each.rewrites
			needsAnd = needsAnd || n > 1 || n == 1 && matchContinues
		}
	}
	return addressTests == 1 || !needsAnd // An AND takes two tests.
}

// dependsOnAddress reports whether a test names a file of addresses, or is true for some addresses but not all.
func (t aclTest) dependsOnAddress() bool {
	return t.files != nil || !t.addresses.Empty() && !t.addresses.Not().Empty()
}

// testsAddresses reports whether a section may have a rule about the client's address.
func (s *section) testsAddresses() bool {
	return s.evaluates("src") || slices.ContainsFunc(s.lines, func(l *line) bool { return strings.Contains(l.text(), "LOCALHOST") })
}

// withSourceFiles returns the condition with a test of source_file for each empty file, if routes can have that.
func (r *ruleReader) withSourceFiles(c condition) condition {
	if !r.useSourceFiles || !c.routable(r.listener) {
		return c
	}
	changed := condition{unless: c.unless}
	for _, term := range c.terms {
		term = slices.Clone(term)
		for i := range term {
			term[i].tests = r.separateEmptyFiles(term[i].tests)
		}
		changed.terms = append(changed.terms, term)
	}
	return changed
}

func (r *ruleReader) separateEmptyFiles(tests []aclTest) (all []aclTest) {
	for _, t := range tests {
		for _, f := range t.files {
			if f.empty {
				// The file's future addresses are unknown, so this counts as a non-address test.
				sourceFile := textTest{key: "source", files: []string{r.importer.File(f.name)}}
				all = append(all, aclTest{nonAddressExpr: "src -f " + f.name, text: sourceFile})
			}
		}
		t.files = slicesx.Filter(t.files, func(f addressFile) bool { return !f.empty })
		all = append(all, t)
	}
	return all
}
