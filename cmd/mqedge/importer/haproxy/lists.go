package haproxy

import (
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// addressFile is a file of addresses that a test names.
type addressFile struct {
	from  *line
	name  string
	empty bool
}

// writeAccess writes who is served. Where it can, mqedge reads a file of addresses itself, so that the file can be changed as before.
// peers are the rules about the senders of a PROXY header.
func (r *ruleReader) writeAccess(served convert.Addresses, peers, clients ruleLists) {
	im, l, lists := r.importer, r.listener, slices.Concat(peers, clients)
	r.admitted = served
	var kept []string
	if name := im.keepDecidingFile(served, lists, l); name != "" {
		kept = []string{name}
	} else {
		l.Allow, l.Deny = served.Lists()
		kept = r.keepEmptyBlocklists(clients)
	}
	for _, each := range slices.Concat(lists...) {
		for _, f := range each.files() {
			if each.limits() {
				im.noteCopiedFile(f, "the limits of the listener")
			} else if !slices.Contains(kept, f.name) {
				im.noteCopiedFile(f, "allow and deny")
			}
		}
	}
}

// keepDecidingFile refers to a file if everybody in it is served, or everybody else. It returns its name, or "".
func (im *importer) keepDecidingFile(served convert.Addresses, lists ruleLists, l *configs.Listener) string {
	name := lists.file()
	if name == "" {
		return ""
	}
	list, err := configs.ReadAllowed(im.File(name))
	switch from := convert.From(list...); {
	case err != nil:
		return ""
	case same(served, from):
		l.AllowFile = im.File(name)
	case same(served, from.Not()):
		l.DenyFile = im.File(name)
	default:
		return ""
	}
	return name
}

func same(a, b convert.Addresses) bool { return a.Without(b).Empty() && b.Without(a).Empty() }

// file returns the only file of addresses in the rules, or "" if other addresses decide, too. Rules with a limit do not count: they refuse nobody in general.
func (all ruleLists) file() string {
	var files []addressFile
	for _, list := range all {
		for _, r := range list {
			if r.limits() {
				continue
			}
			for _, t := range r.condition.tests() {
				if t.files == nil && t.ofAddresses() {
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

// noteCopied adds notes about the files whose addresses are in the configuration now.
func (im *importer) noteCopied(r rule, into string) {
	for _, f := range r.files() {
		im.noteCopiedFile(f, into)
	}
}

func (im *importer) noteCopiedFile(f addressFile, into string) {
	if f.empty {
		im.note(f.from, "%s is empty, and the import cannot keep a file for this rule, so addresses that are added to it have no "+
			"effect: import again when it changes", convert.Quote(f.name))
		return
	}
	im.note(f.from, "the addresses in %s are copied into %s: import again after a change, because overlapping lists are merged",
		convert.Quote(f.name), into)
}

// files returns the files of addresses that a rule tests.
func (r rule) files() (all []addressFile) {
	for _, t := range r.condition.tests() {
		all = append(all, t.files...)
	}
	return all
}

// limits reports whether a rule tests a number of connections.
func (r rule) limits() bool {
	return slices.ContainsFunc(r.condition.tests(), func(t test) bool { return t.limit > 0 })
}
