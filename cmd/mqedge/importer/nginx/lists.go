package nginx

import (
	"path/filepath"
	"regexp"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// noteLists adds a note for each included list, such as a file of deny lines, that an imported server uses. Programs such as fail2ban
// change these files and reload nginx, but the generated configuration has only a copy. It reports whether an imported server uses anything
// in the block, and must be called after the import of all servers.
func (im *importer) noteLists(block *directive) (imported bool) {
	imported = im.usedByImport[block]
	// The parser moves resolved includes to inclusions. One that remains in the block has failed, or matches no file.
	lists := slices.Clone(block.inclusions)
	for _, d := range block.block {
		imported = im.noteLists(d) || imported
		if d.includesPattern() && d.readFailure == "" {
			lists = append(lists, inclusion{by: d, file: d.args[0]})
		}
	}
	for _, in := range lists {
		if imported && in.isList() {
			im.noteList(in)
		}
	}
	return imported
}

func (im *importer) noteList(in inclusion) {
	state, remedy := "is copied as it is now", "import again after each change"
	if len(in.content) == 0 {
		state = "has no entries now"
	}
	holdsRules := !in.by.parent.isVariableBlock() && in.by.parent.name != "upstream"
	if holdsRules && in.hasOnly("deny") {
		remedy += "; to block clients on a whole listener, it can instead write one address per line to the listener's deny_file"
	}
	im.note(in.by, "%s %s, and mqedge does not see later changes: if another program maintains this list, %s",
		convert.Quote(in.file), state, remedy)
}

// listName matches the usual names of access lists and their directories.
var listName = regexp.MustCompile(`(?i)allow|deny|denied|block|blacklist|whitelist|(\b|_|2)(bans?|banned|banlist|acls?)(\b|_)`)

// isList reports whether an included file is a list, rather than a part of the configuration such as a site or a snippet.
func (in inclusion) isList() bool {
	namedAsList := listName.MatchString(filepath.Base(filepath.Dir(in.by.args[0])) + "/" + filepath.Base(in.file))
	switch block, empty := in.by.parent, len(in.content) == 0; {
	case block.isVariableBlock():
		return true
	case !slices.Contains([]string{"stream", "http", "server", "location", "upstream"}, block.name):
		return false
	case empty && in.by.includesPattern(): // Most hosts have an empty conf.d or default.d, so only the name can tell.
		return namedAsList
	case empty: // A list may be empty for now. Stock files are mime.types and the like.
		return !in.by.includesStockFile()
	case block.name == "upstream":
		return in.hasOnly("server")
	case in.hasOnly("geo", "map"):
		return namedAsList
	}
	return slices.ContainsFunc(in.content, (*directive).listsAddress) &&
		in.hasOnly("allow", "deny", "set_real_ip_from", "real_ip_header", "real_ip_recursive")
}

func (d *directive) listsAddress() bool {
	return slices.Contains([]string{"allow", "deny", "set_real_ip_from"}, d.name) && !d.is("all")
}

func (in inclusion) hasOnly(names ...string) bool {
	return !slices.ContainsFunc(in.content, func(d *directive) bool { return !slices.Contains(names, d.name) })
}
