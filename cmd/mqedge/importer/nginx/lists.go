package nginx

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// noteLists adds a note for each included list, such as a file of allow lines, that an imported server uses. Programs such as fail2ban
// change these files and reload nginx, but the generated configuration has only a copy. It reports whether an imported server uses anything
// in the block, and must be called after the import of all servers.
func (im *importer) noteLists(block *directive) (imported bool) {
	imported = im.usedByImport[block]
	for _, d := range block.block {
		imported = im.noteLists(d) || imported
	}
	for _, in := range block.includedLists() {
		if imported && !im.isNotedAsLooser(in.by) {
			im.note(in.by, "%s", in.note())
		}
	}
	return imported
}

// checkDenyLists adds a risk for each included deny list of a block that applies to the server. The clients that are added to such a list
// later are refused by nginx, but not by mqedge.
func (a audit) checkDenyLists(block *directive) {
	for _, in := range block.includedLists() {
		var applies bool
		switch {
		case block.isVariableBlock():
			applies = block.refusesListed || in.isNamedAsDenyList() || slices.ContainsFunc(in.content, (*directive).leadsNowhere)
		case in.deniesAddresses():
			applies = slices.ContainsFunc(a.proxying, block.hasRulesFor)
		default: // The file may have a whole geo or map.
			applies = slices.ContainsFunc(in.content, func(d *directive) bool { return d.refusesListed && a.visited[d] })
		}
		if !applies {
			continue
		}
		if len(a.proxying) == 0 { // A server that only redirects admits nobody to an endpoint.
			a.noteLost(in.by, "updates of this list", "%s", in.note())
		} else {
			a.noteLooser(in.by, "%s", in.note())
		}
		a.server.denyLists = append(a.server.denyLists, in.by)
	}
}

// leadsNowhere reports whether an entry of a map or geo in stream {} has the empty value, with which proxy_pass refuses a client.
func (d *directive) leadsNowhere() bool {
	return d.section() == inStream && slices.Equal(d.args, []string{""})
}

// hasRulesFor reports whether an allow or deny in d applies to a block. The rules of an inner block replace all outer ones.
func (d *directive) hasRulesFor(block *directive) bool {
	for block != nil && block != d && !has(block, "allow") && !has(block, "deny") {
		block = block.parent
	}
	return block == d
}

// includedLists returns the lists among the files that a block includes.
func (d *directive) includedLists() []inclusion {
	if d.lists != nil || d.block == nil { // A block may have thousands of servers, each of which is audited.
		return d.lists
	}
	// The parser moves resolved includes to inclusions. One that remains in the block has failed, or matches no file.
	all := append([]inclusion{}, d.inclusions...)
	for _, child := range d.block {
		if child.includesPattern() && child.readFailure == "" {
			all = append(all, inclusion{by: child, file: child.args[0]})
		}
	}
	d.lists = slices.DeleteFunc(all, func(in inclusion) bool { return !in.isList() })
	return d.lists
}

func (in inclusion) note() string {
	state, remedy := "is copied as it is now", "import again after each change"
	if len(in.content) == 0 {
		state = "has no entries now"
	}
	holdsRules := !in.by.parent.isVariableBlock() && in.by.parent.name != "upstream"
	if holdsRules && in.hasOnly("deny") {
		remedy += "; to block clients on a whole listener, it can instead write one address per line to the listener's deny_file"
	}
	return fmt.Sprintf("%s %s, and mqedge does not see later changes: if another program maintains this list, %s",
		convert.Quote(in.file), state, remedy)
}

// deniesAddresses reports whether a list has a deny line for an address. Of an empty list, only the name can tell.
func (in inclusion) deniesAddresses() bool {
	if len(in.content) == 0 {
		return in.isNamedAsDenyList() && in.by.parent.name != "upstream"
	}
	return slices.ContainsFunc(in.content, func(d *directive) bool {
		endsAllowList := strings.HasSuffix(strings.Join(d.args, " "), "/0") // Such a range means the same as "all".
		return d.name == "deny" && d.listsAddress() && !endsAllowList && d.file == in.file
	})
}

// These match the usual names of access lists and their directories.
var (
	denyListName  = regexp.MustCompile(`(?i)deny|denied|blocked|blocklist|block[-_]?ips?(\b|_)|blacklist|(\b|_|2)(bans?|banned|banlist)(\b|_)`)
	otherListName = regexp.MustCompile(`(?i)allow|block|whitelist|(\b|_|2)acls?(\b|_)`)
)

// name returns the file's name with its directory, as far as the include spells that out.
func (in inclusion) name() string {
	return filepath.Base(filepath.Dir(in.by.args[0])) + "/" + filepath.Base(in.file)
}

func (in inclusion) isNamedAsDenyList() bool { return denyListName.MatchString(in.name()) }

// isList reports whether an included file is a list, rather than a part of the configuration such as a site or a snippet.
func (in inclusion) isList() bool {
	namedAsList := in.isNamedAsDenyList() || otherListName.MatchString(in.name())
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
