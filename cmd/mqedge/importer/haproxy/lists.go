package haproxy

import (
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// addressFile is a file of addresses that a test names.
type addressFile struct {
	from *line
	name string
}

// writeAccess writes who is served. If that is everybody in a file, or everybody else, mqedge reads the file itself, so that it can be changed as before.
func (im *importer) writeAccess(served convert.Addresses, lists ruleLists, l *configs.Listener) {
	if name := lists.file(); name != "" {
		path := im.File(name)
		if list, err := configs.ReadAllowed(path); err == nil {
			switch from := convert.From(list...); {
			case same(served, from):
				l.AllowFile = path
				return
			case same(served, from.Not()):
				l.DenyFile = path
				return
			}
		}
	}
	l.Allow, l.Deny = served.Lists()
	for _, list := range lists {
		for _, r := range list {
			im.noteCopied(r, "allow and deny")
		}
	}
}

func same(a, b convert.Addresses) bool { return a.Without(b).Empty() && b.Without(a).Empty() }

// file returns the only file of addresses in the rules, or "" if other addresses decide, too. Rules with a limit do not count: they refuse nobody in general.
func (all ruleLists) file() string {
	var files []addressFile
	for _, list := range all {
		for _, r := range list {
			tests := r.condition.tests()
			if slices.ContainsFunc(tests, func(t test) bool { return t.limit > 0 }) {
				continue
			}
			for _, t := range tests {
				if t.files == nil && !t.from.Empty() && !t.from.Not().Empty() {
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
	for _, t := range r.condition.tests() {
		for _, f := range t.files {
			if f.from != nil {
				im.note(f.from, "the addresses in %s are copied into %s: change them there from now on", convert.Quote(f.name), into)
			}
		}
	}
}
