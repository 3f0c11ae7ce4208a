package haproxy

import (
	"fmt"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// addressFile is a file of addresses that an ACL names, as in "src -f FILE".
type addressFile struct {
	line  *line
	name  string
	empty bool
}

// writeAccess sets the listener's allow and deny, or their files, so that it admits exactly served. It prefers a file, so that the operator
// can change that file as before. peers are the rules about the senders of a PROXY header.
func (r *ruleReader) writeAccess(served convert.Addresses, peers, clients ruleLists) {
	im, l, lists := r.importer, r.listener, slices.Concat(peers, clients)
	r.admitted = served
	var kept []string
	if name := im.useAccessFile(served, lists, l); name != "" {
		kept = []string{name}
	} else {
		l.Allow, l.Deny = served.Lists()
		kept = r.keepEmptyBlocklists(clients)
	}
	for _, each := range slices.Concat(lists...) {
		for _, f := range each.files() {
			if each.hasConnLimit() {
				im.note(f.line, "%s", f.copiedNote("the limits of the listener"))
			} else if !slices.Contains(kept, f.name) {
				im.noteCopiedList(each, f, "allow and deny")
			}
		}
	}
}

// useAccessFile sets allow_file or deny_file if one file alone determines who is served. It returns the file's name, or "".
func (im *importer) useAccessFile(served convert.Addresses, lists ruleLists, l *configs.Listener) string {
	name := lists.soleAddressFile()
	if name == "" {
		return ""
	}
	list, err := configs.ReadAllowed(im.File(name))
	switch listed := convert.From(list...); {
	case err != nil:
		return ""
	case sameAddresses(served, listed):
		l.AllowFile = im.File(name)
	case sameAddresses(served, listed.Not()):
		l.DenyFile = im.File(name)
	default:
		return ""
	}
	return name
}

func sameAddresses(a, b convert.Addresses) bool { return a.Without(b).Empty() && b.Without(a).Empty() }

// soleAddressFile returns the only file of addresses in the rules, or "" if they also test other addresses. It ignores rules with a
// connection limit, because those refuse no address outright.
func (all ruleLists) soleAddressFile() string {
	var files []addressFile
	for _, list := range all {
		for _, r := range list {
			if r.hasConnLimit() {
				continue
			}
			for _, t := range r.condition.tests() {
				if t.files == nil && t.dependsOnAddress() {
					return ""
				}
				files = append(files, t.files...)
			}
		}
	}
	if len(files) != 1 {
		return ""
	}
	return files[0].name
}

// noteCopiedAddresses tells the operator that the addresses from the files of a rule that refuses nobody were copied. into names the place
// in the result.
func (im *importer) noteCopiedAddresses(r rule, into string) {
	for _, f := range r.files() {
		im.note(f.line, "%s", f.copiedNote(into))
	}
}

// noteCopiedLists is like noteCopiedAddresses for an access rule that becomes routes.
func (im *importer) noteCopiedLists(r rule) {
	for _, f := range r.files() {
		im.noteCopiedList(r, f, "the source conditions of the routes")
	}
}

// noteCopiedList counts a copied deny list as looser, because mqedge would serve the clients that are added to the file later.
func (im *importer) noteCopiedList(r rule, f addressFile, into string) {
	report := im.note
	if r.refusesListed(f) {
		report = im.noteLooser
	}
	report(f.line, "%s", f.copiedNote(into))
}

func (f addressFile) copiedNote(into string) string {
	if f.empty {
		return fmt.Sprintf("%s is empty, and the import cannot keep a file for this rule, so addresses that are added to it have no "+
			"effect: import again when it changes", convert.Quote(f.name))
	}
	return fmt.Sprintf("the addresses in %s are copied into %s, so later changes have no effect: import again after a change, because "+
		"overlapping lists are merged", convert.Quote(f.name), into)
}

// refusesListed reports whether being listed in a file counts against a client. That is so for FILE in both
// "reject if { src -f FILE }" and "accept unless { src -f FILE }".
func (r rule) refusesListed(f addressFile) bool {
	readsFile := func(t aclTest) bool { return slices.Contains(t.files, f) }
	return !r.rewrites && slices.ContainsFunc(slices.Concat(r.condition.terms...), func(l literal) bool {
		isNegated := l.negated != r.condition.unless
		return isNegated == r.accept && slices.ContainsFunc(l.tests, readsFile)
	})
}

// files returns the files of addresses that a rule tests.
func (r rule) files() (all []addressFile) {
	for _, t := range r.condition.tests() {
		all = append(all, t.files...)
	}
	return all
}

// hasConnLimit reports whether a rule tests a number of connections.
func (r rule) hasConnLimit() bool {
	return slices.ContainsFunc(r.condition.tests(), func(t aclTest) bool { return t.connLimit > 0 })
}
