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
			// Compare the addresses that the rules serve now with those that they would serve if the file listed everybody.
			servedNow := lists.served(ordinaryClient()).definitely
			servedIfListed := lists.served(assumptions{listedIn: f.name}).definitely
			listingOnlyRefuses := servedIfListed.Without(servedNow).Empty() && !sameAddresses(servedIfListed, servedNow)
			exemptsHalfOrMore := servedIfListed.Most() // deny_file exempts nobody, so it would be a poor translation.
			if isBlocklist := listingOnlyRefuses && !exemptsHalfOrMore; !isBlocklist {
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

// allowsSourceFiles reports whether routes can name empty files in source_file. They cannot if a route might need to AND two address tests,
// because a route ORs source and source_file. An AND can span rules: if "allow if { src A }" skips a refusing route,
// "use_backend b if { src B }" needs a route for the clients in both A and B.
func (r *ruleReader) allowsSourceFiles() bool {
	f := r.frontend
	testsAddresses := func(b *section) bool { return b != f && b.testsAddresses() }
	if r.sharedWithGRPC { // A second ruleReader adds routes, whose tests are unknown here.
		return false
	}
	if r.hasSeveralOrRewritingBackends && slices.ContainsFunc(r.importer.usableBackends(f), testsAddresses) {
		return false
	}
	reader := r.forUseBackendLines(f)
	rules := slices.Concat(r.routeRules...) // The access rules that become routes.
	totalAddressTests, someTestIsAnded := 0, false
	for _, l := range f.ownLines("use_backend") {
		rules = append(rules, rule{line: l, condition: reader.parseCondition(l, l.from(2))})
		if mapUse.MatchString(l.arg(1)) { // It may be a map of addresses.
			totalAddressTests++
		}
	}
	for _, each := range rules {
		for _, term := range each.condition.terms {
			addressTests := slicesx.Count(term, func(l literal) bool { return slices.ContainsFunc(l.tests, aclTest.dependsOnAddress) })
			negates := each.condition.unless || slices.ContainsFunc(term, func(l literal) bool { return l.negated })
			totalAddressTests += addressTests
			andedWithLaterRules := negates || each.accept || each.rewrites // Later rules still decide about the matching clients.
			someTestIsAnded = someTestIsAnded || addressTests > 1 || addressTests == 1 && andedWithLaterRules
		}
	}
	mayAndTwoAddressTests := someTestIsAnded && totalAddressTests > 1
	return !mayAndTwoAddressTests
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
	if !r.emptyFilesAsSourceFile || !c.routable(r.listener) {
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

// separateEmptyFiles gives each empty file its own test among the ORed tests of an ACL.
func (r *ruleReader) separateEmptyFiles(tests []aclTest) (all []aclTest) {
	for _, t := range tests {
		for _, f := range t.files {
			if f.empty {
				// An address test would be copied as an empty list. A textTest becomes a route condition, here source_file.
				sourceFile := textTest{key: "source", files: []string{r.importer.File(f.name)}}
				all = append(all, aclTest{nonAddressExpr: "src -f " + f.name, text: sourceFile})
			}
		}
		t.files = slicesx.Filter(t.files, func(f addressFile) bool { return !f.empty })
		all = append(all, t)
	}
	return all
}
