package nginx

import (
	"fmt"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// note adds information about a directive.
func (im *importer) note(d *directive, format string, args ...any) {
	im.Note(d.place(), format, args...)
}

// lost notes that clients or endpoints will miss a feature that a directive gave them.
func (im *importer) lost(d *directive, feature, format string, args ...any) {
	im.Lost(d.place(), feature, format, args...)
}

// noteStricter notes that some clients are no longer served because of a directive.
func (im *importer) noteStricter(d *directive, format string, args ...any) {
	im.Stricter(d.place(), format, args...)
}

// noteLooser blocks the server that is being imported, for a risk that a directive has in this server.
func (im *importer) noteLooser(d *directive, format string, args ...any) {
	im.Looser(d.place(), format, args...)
}

// risk blocks every server that has the directive in its scope. It is for what is read once and used by several, such as a map or an upstream.
func (d *directive) risk(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(d.risks, text) {
		d.risks = append(d.risks, text)
	}
}

// remark leaves information that becomes a note if an imported server has the directive in its scope.
func (d *directive) remark(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(d.remarks, text) {
		d.remarks = append(d.remarks, text)
	}
}

// noteRemarks adds the remarks of a directive as notes.
func (im *importer) noteRemarks(d *directive) {
	for _, text := range d.remarks {
		im.note(d, "%s", text)
	}
}

// audit compares the whole scope of a server with the table of directives: the blocks around it, all that is in it, and the upstreams and
// variables that it uses. It does not depend on what the translation has looked at, so a directive cannot be lost by being overlooked.
type audit struct {
	*importer
	passing []*directive // The blocks whose clients get to endpoints: locations, or a stream server.
	seen    map[*directive]bool
}

// audit must be called after the translation of a server, within [convert.Draft.Server].
func (im *importer) audit(server *directive, passing []*directive) {
	a := audit{im, passing, map[*directive]bool{}}
	for at := server.parent; at != nil; at = at.parent {
		for _, d := range im.inheritable(at) {
			a.check(d)
		}
	}
	a.check(server)
}

// auditNames is audit for a site that is left out at an address that others keep. Its clients are refused by name, so only its names matter.
func (im *importer) auditNames(server *directive) {
	a := audit{im, nil, map[*directive]bool{}}
	for _, d := range server.block {
		if d.name == "server_name" || d.unread != "" || slices.Contains(d.args, "server_name") {
			a.check(d)
		}
	}
}

// inheritable returns the directives of an outer block that concern all servers in it.
func (im *importer) inheritable(block *directive) []*directive {
	if _, done := im.outer[block]; !done { // A block may have thousands of servers.
		im.outer[block] = slices.DeleteFunc(slices.Clone(block.block), func(d *directive) bool {
			separate := d.setsVariable() || slices.Contains([]string{"server", "upstream", "stream", "http"}, d.name)
			return separate && d.syntaxError() == ""
		})
	}
	return im.outer[block]
}

func (d *directive) setsVariable() bool {
	return d.name == "map" || d.name == "geo" || d.name == "split_clients"
}

func (a audit) check(d *directive) {
	if a.seen[d] {
		return
	}
	a.seen[d], a.audited[d] = true, true
	if !a.judge(d) {
		return
	}
	a.noteRemarks(d)
	for _, text := range d.risks {
		a.noteLooser(d, "%s", text)
	}
	for _, arg := range d.args {
		for _, name := range anyVariable.FindAllString(arg, -1) {
			if definition := a.variables[variable(name)]; definition != nil {
				a.check(definition.directive)
			}
		}
	}
	for _, upstream := range d.upstreams {
		a.check(upstream)
	}
	// Other blocks, such as types or mail, have a syntax of their own, and their row covers their content.
	if d.block != nil && (placeBit(d) != 0 || d.setsVariable()) {
		for _, child := range d.block {
			a.check(child)
		}
	}
}

// judge adds the note that a directive deserves by the table, and reports whether its syntax is valid.
func (a audit) judge(d *directive) (valid bool) {
	entry := d.parent.setsVariable()
	problem := d.syntaxError
	if entry {
		problem = d.entryError
	}
	if text := problem(); text != "" {
		a.noteLooser(d, "%s, so a rule may be lost", text)
		return false
	}
	r, known := d.row()
	switch {
	case d.unread != "" && d.isUsual():
		a.noteMissing(d)
	case d.unread != "" && d.isTopLevel(): // nginx allows no access rules there. See noteUnread.
	case d.unread != "":
		a.noteLooser(d, "%s, and it may contain access rules: %s", d.unread, copyRemedy)
	case d.name == "include":
		a.Detail(d.place(), "no file matches this pattern, so nothing is included")
	case entry:
	case !known:
		a.noteLooser(d, "%s", r.note)
	case r.note == "" || d.translated || !r.effect.isHarmless() && !a.applies(d):
	case r.effect == looser:
		a.noteLooser(d, "%s", r.note)
	case r.effect == stricter:
		a.noteStricter(d, "%s", r.note)
	case r.effect == missed && (d.is("0") || d.is("off")): // It turns the feature off.
	case r.effect == missed:
		a.lost(d, d.name, "%s", r.note)
	case d.section() == inHTTP && !a.applies(d):
	case r.effect == automatic:
		a.Detail(d.place(), "%s", r.note)
	default:
		a.note(d, "%s", r.note)
	}
	return true
}

// applies reports whether a directive concerns any client that gets to an endpoint.
func (a audit) applies(d *directive) bool {
	return d.parent.name == "upstream" || slices.ContainsFunc(a.passing, func(block *directive) bool {
		nearest := block.inherited(d.name)
		return within(block, d.parent) && (nearest == nil || !nearest[0].is("off"))
	})
}

// noteUnused adds notes about the upstreams and variables of a block that no imported server uses.
func (im *importer) noteUnused(block *directive) {
	for _, d := range block.block {
		if (d.name == "upstream" || d.setsVariable()) && len(d.args) > 0 && !im.audited[d] {
			im.Detail(d.place(), "skipped, because no imported server uses %s", convert.Quote(d.args[len(d.args)-1]))
		}
	}
}
