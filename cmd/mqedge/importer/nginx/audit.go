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

// noteLost notes that clients or endpoints will miss a feature that a directive gave them.
func (im *importer) noteLost(d *directive, feature, format string, args ...any) {
	im.Lost(d.place(), feature, format, args...)
}

// noteStricter notes that some clients are no longer served because of a directive.
func (im *importer) noteStricter(d *directive, format string, args ...any) {
	im.Stricter(d.place(), format, args...)
}

// noteLooser reports a risk: because of a directive, mqedge may admit clients that nginx refuses. The server that is being imported is then
// left out, unless the operator accepts the risk.
func (im *importer) noteLooser(d *directive, format string, args ...any) {
	im.Looser(d.place(), format, args...)
}

// risk defers a noteLooser to the audit of each server that has the directive in its scope. It is for what is read once and used by many
// servers, such as a map or an upstream.
func (d *directive) risk(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(d.risks, text) {
		d.risks = append(d.risks, text)
	}
}

// deferNote is like risk, but defers a plain note.
func (d *directive) deferNote(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(d.deferredNotes, text) {
		d.deferredNotes = append(d.deferredNotes, text)
	}
}

func (im *importer) addDeferredNotes(d *directive) {
	for _, text := range d.deferredNotes {
		im.note(d, "%s", text)
	}
}

// audit compares the whole scope of a server with the table in directives.go: the blocks around it, its content, and the upstreams and
// variables that it uses. It does not depend on what the translation has looked at, so a directive cannot be lost by being overlooked.
type audit struct {
	*importer
	server   *directive
	proxying []*directive        // The blocks whose clients get to endpoints: locations, or a stream server.
	visited  map[*directive]bool // The directives already checked for this server.
}

// audit must be called after the translation of a server, within [convert.Draft.Server].
func (im *importer) audit(server *directive, proxying []*directive) {
	a := audit{im, server, proxying, map[*directive]bool{}}
	for at := server.parent; at != nil; at = at.parent {
		for _, d := range im.inheritable(at) {
			a.check(d)
		}
	}
	a.check(server)
	for at := server.parent; at != nil; at = at.parent {
		a.checkDenyLists(at)
	}
}

// auditNames audits an http server that is left out, while other servers at its address get a listener. That listener refuses the server's
// clients by host name, so only directives that may hold its names matter.
func (im *importer) auditNames(server *directive) {
	a := audit{im, server, nil, map[*directive]bool{}}
	for _, d := range server.block {
		swallowsServerName := slices.Contains(d.args, "server_name") // A semicolon is missing before server_name.
		if d.name == "server_name" || d.readFailure != "" || swallowsServerName {
			a.check(d)
		}
	}
}

// inheritable returns the directives of an outer block that concern all servers in it.
func (im *importer) inheritable(block *directive) []*directive {
	if _, done := im.inheritables[block]; !done { // A block may have thousands of servers.
		im.inheritables[block] = slices.DeleteFunc(slices.Clone(block.block), func(d *directive) bool {
			separate := d.isVariableBlock() || slices.Contains([]string{"server", "upstream", "stream", "http"}, d.name)
			return separate && d.syntaxError() == ""
		})
	}
	return im.inheritables[block]
}

func (d *directive) isVariableBlock() bool {
	return d.name == "map" || d.name == "geo" || d.name == "split_clients"
}

func (a audit) check(d *directive) {
	if a.visited[d] {
		return
	}
	a.visited[d], a.usedByImport[d] = true, true
	if !a.noteByTable(d) {
		return
	}
	a.addDeferredNotes(d)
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
	// Unknown kinds of block, such as types or mail, have a syntax of their own, and their row in the table covers their content.
	isKnownBlock := d.block != nil && (contextBit(d) != 0 || d.isVariableBlock())
	if isKnownBlock {
		for _, child := range d.block {
			a.check(child)
		}
		a.checkDenyLists(d)
	}
}

// noteByTable adds the note that the table prescribes for a directive, and reports whether the directive's syntax is valid.
// See [effect] for the kinds of row. A harmless row loses no clients, and an automatic one also leaves the operator nothing to set.
func (a audit) noteByTable(d *directive) (valid bool) {
	isEntry := d.parent.isVariableBlock()
	problem := d.syntaxError
	if isEntry {
		problem = d.entryError
	}
	if text := problem(); text != "" {
		a.noteLooser(d, "%s, so a rule may be lost", text)
		return false
	}
	r, known := d.effectRow()
	isUnreadableInclude := d.readFailure != ""
	// The first matching case wins, so the order matters. Each empty case keeps a directive from getting the note of a later case.
	switch {
	// Includes come first, because their row has no note, and one in a map would pass for an entry. An unreadable include is a risk, so its
	// two exceptions precede that case. A readable include is only still in the tree if its pattern matches no file.
	case isUnreadableInclude && d.includesStockFile(): // A well-known file, such as mime.types.
		a.noteMissing(d)
	case isUnreadableInclude && d.isTopLevel(): // nginx allows no access rules there. noteUnread reports that servers may be missing.
	case isUnreadableInclude:
		a.noteLooser(d, "%s, and it may contain access rules: %s", d.readFailure, copyRemedy)
	case d.name == "include":
		a.Detail(d.place(), "no file matches this pattern, so nothing is included")
	case isEntry: // An entry's name is a key, not a directive, so the next case would report it as unknown.
	case !known: // An unknown directive is a risk even if it affects no proxied client, which the next case would excuse.
		a.noteLooser(d, "%s", r.note)
	case r.note == "" || d.translated || !r.effect.isHarmlessOrAutomatic() && !a.affectsProxiedClients(d):
		// The row has no note, this form was translated, or a harmful effect reaches no proxied client. This overrides all cases below.
	case r.effect == looser:
		a.noteLooser(d, "%s", r.note)
	case r.effect == stricter:
		a.noteStricter(d, "%s", r.note)
	case r.effect == featureLost && (d.is("0") || d.is("off")): // The feature is turned off, so the next case's loss does not occur.
	case r.effect == featureLost:
		a.noteLost(d, d.name, "%s", r.note)
	case d.section() == inHTTP && !a.affectsProxiedClients(d):
		// Only the effects harmless and automatic get this far. In http, they too get the notes below only if they affect a proxied client.
	case r.effect == automatic:
		a.Detail(d.place(), "%s", r.note)
	default:
		a.note(d, "%s", r.note)
	}
	return true
}

// affectsProxiedClients reports whether a directive is in an upstream, or is in effect in a block whose clients get to endpoints.
func (a audit) affectsProxiedClients(d *directive) bool {
	return d.parent.name == "upstream" || slices.ContainsFunc(a.proxying, func(block *directive) bool {
		nearest := block.inherited(d.name)
		turnedOff := nearest != nil && nearest[0].is("off") // Any other inner value counts as leaving the feature on.
		return within(block, d.parent) && !turnedOff
	})
}

// noteUnused adds notes about the upstreams and variables of a block that no imported server uses.
func (im *importer) noteUnused(block *directive) {
	for _, d := range block.block {
		if (d.name == "upstream" || d.isVariableBlock()) && len(d.args) > 0 && !im.usedByImport[d] {
			im.Detail(d.place(), "skipped, because no imported server uses %s", convert.Quote(d.args[len(d.args)-1]))
		}
	}
}
