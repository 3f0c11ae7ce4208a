package nginx

import (
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

func (d *directive) place() convert.Place {
	return convert.Place{File: d.file, Line: d.line, Word: d.name, Order: d.order}
}

// named returns the directives of that name in the block itself.
func (d *directive) named(name string) []*directive {
	if d.index == nil { // A block may have thousands of servers, each of which looks for what it inherits from the block.
		d.index = map[string][]*directive{}
		for _, child := range d.block {
			d.index[child.name] = append(d.index[child.name], child)
		}
	}
	return d.index[name]
}

func has(d *directive, name string) bool { return len(d.named(name)) > 0 }

func within(inner, outer *directive) bool {
	for at := inner; at != nil; at = at.parent {
		if at == outer {
			return true
		}
	}
	return false
}

// inherited returns the directives of the block itself, or else those of the nearest outer block that has some. nginx inherits nothing into
// stream and http.
func (d *directive) inherited(name string) []*directive {
	for at := d; at != nil && at.parent != nil; at = at.parent {
		if found := at.named(name); found != nil {
			return found
		}
	}
	return nil
}

// soleDirective returns the only effective directive of that name, if it has a value.
func (im *importer) soleDirective(d *directive, name string) *directive {
	found := d.inherited(name)
	if len(found) == 0 {
		return nil
	}
	for _, again := range found[1:] {
		again.risk("this directive is a duplicate, which nginx does not allow, and only the first one is imported")
	}
	if len(found[0].args) != 1 {
		found[0].risk("this directive needs exactly one value, so a rule may be lost")
	}
	if len(found[0].args) == 0 {
		return nil
	}
	return found[0]
}

// flagOn reports whether a flag is on. It returns fallback if the flag is absent or invalid.
func (im *importer) flagOn(d *directive, name string, fallback bool) bool {
	switch found := im.soleDirective(d, name); {
	case found == nil:
		return fallback
	case strings.EqualFold(found.args[0], "on"):
		return true
	case strings.EqualFold(found.args[0], "off"):
		return false
	default:
		found.risk("%s is neither on nor off, so a rule may be lost", convert.Quote(found.args[0]))
		return fallback
	}
}

// literalValue returns the value of a directive, or "" if there is none or it contains a variable.
func (im *importer) literalValue(d *directive, name string) (value string, from *directive) {
	found := im.soleDirective(d, name)
	if found == nil {
		return "", nil
	}
	if strings.Contains(found.args[0], "$") {
		found.risk("mqedge does not support variables here, so this setting is lost")
		return "", found
	}
	if strings.ContainsFunc(found.args[0], convert.Control) {
		found.risk("the value contains a control character or invalid UTF-8, so this setting is lost")
		return "", found
	}
	return found.args[0], found
}
