package haproxy

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// An empty file of addresses is probably filled by another program, so the import refers to it wherever it can.

// keepEmptyBlocklists refers to the empty files whose addresses would be refused, and returns their names. The first becomes deny_file, and
// the others are left for [ruleReader.withBlocklists].
func (r *ruleReader) keepEmptyBlocklists(lists ruleLists) (kept []string) {
	for _, each := range slices.Concat(lists...) {
		for _, f := range each.files() {
			if !f.empty || slices.Contains(kept, f.name) {
				continue
			}
			served, exempt := lists.served(situation{}).surely, lists.served(situation{listedIn: f.name}).surely
			if blocks := exempt.Without(served).Empty() && !same(exempt, served) && !exempt.Most(); !blocks {
				continue
			}
			if !exempt.Empty() {
				r.importer.note(f.from, "HAProxy serves %s even if they are added to %s, but mqedge would refuse them: keep these "+
					"addresses out of the file", exempt, convert.Quote(f.name))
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

// allowsSourceFiles reports whether routes can refer to empty files. A route cannot require an address to be both in a file and in another
// list, so the rules must not need that.
func (r *ruleReader) allowsSourceFiles() bool {
	f := r.frontend
	testsAddresses := func(b *section) bool { return b != f && b.testsAddresses() }
	if r.shared || r.routed && slices.ContainsFunc(r.importer.reachable(f), testsAddresses) {
		return false
	}
	own := *r
	own.section, own.hostChanged = f, r.hostChangedInFrontend
	rules, tests, narrows := slices.Concat(r.refusals...), 0, false
	for _, l := range f.own("use_backend") {
		rules = append(rules, rule{line: l, condition: own.condition(l, l.from(2))})
		if mapUse.MatchString(l.arg(1)) { // It may be a map of addresses.
			tests++
		}
	}
	for _, each := range rules {
		for _, term := range each.condition.terms {
			n := slicesx.Count(term, func(l literal) bool { return slices.ContainsFunc(l.tests, test.ofAddresses) })
			negates := each.condition.unless || slices.ContainsFunc(term, func(l literal) bool { return l.not })
			tests += n
			narrows = narrows || n > 1 || n == 1 && (negates || each.accept || each.rewrites)
		}
	}
	return tests == 1 || !narrows
}

func (t test) ofAddresses() bool { return t.files != nil || !t.from.Empty() && !t.from.Not().Empty() }

// testsAddresses reports whether a section may have a rule about the client's address.
func (s *section) testsAddresses() bool {
	return s.evaluates("src") || slices.ContainsFunc(s.lines, func(l *line) bool { return strings.Contains(l.text(), "LOCALHOST") })
}

// withSourceFiles returns the condition with a test of source_file for each empty file, if routes can have that.
func (r *ruleReader) withSourceFiles(c condition) condition {
	if !r.sourceFiles || !c.routable(r.listener) {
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

func (r *ruleReader) separateEmptyFiles(tests []test) (all []test) {
	for _, t := range tests {
		for _, f := range t.files {
			if f.empty {
				all = append(all, test{unknown: "src -f " + f.name, text: textTest{key: "source", files: []string{r.importer.File(f.name)}}})
			}
		}
		t.files = slicesx.Filter(t.files, func(f addressFile) bool { return !f.empty })
		all = append(all, t)
	}
	return all
}
