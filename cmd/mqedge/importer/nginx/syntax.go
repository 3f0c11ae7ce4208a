package nginx

import (
	"slices"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// The parser library describes each form of a directive by a mask, but does not export the meaning of its bits. Bits 0 to 7 are for that many
// arguments.
const (
	takesBlock     = 0x100
	takesFlag      = 0x400
	takesAny       = 0x800
	takesOneOrMore = 0x1000
	takesTwoOrMore = 0x2000
)

// contextBit returns the bit of a mask that allows a directive in a block, or 0 for an unknown kind of block.
func contextBit(block *directive) uint {
	if block.parent == nil {
		return 0x40000
	}
	path := block.name
	switch block.name {
	case "server", "upstream", "if":
		path = block.parent.name + " " + block.name
	}
	return map[string]uint{
		"events": 0x80000, "stream": 0x400000, "stream server": 0x800000, "stream upstream": 0x1000000,
		"http": 0x2000000, "http server": 0x4000000, "location": 0x8000000, "http upstream": 0x10000000,
		"server if": 0x20000000, "location if": 0x40000000, "limit_except": 0x80000000,
	}[path]
}

// syntaxError returns what is wrong with the place or the arguments of a directive, or "". A missing semicolon shows up here, because the next
// directive becomes arguments of this one.
func (d *directive) syntaxError() string {
	masks, known := crossplane.DefaultDirectivesMatchFunc(d.name)
	if !known { // It belongs to another module or version.
		return d.missingSemicolon(0)
	}
	problem := "nginx does not allow this directive in this block"
	for _, mask := range masks {
		n := len(d.args)
		countFits := n < 8 && mask>>n&1 != 0 || mask&takesAny != 0 || mask&takesOneOrMore != 0 && n >= 1 || mask&takesTwoOrMore != 0 && n >= 2
		switch {
		case mask&contextBit(d.parent) == 0:
		case (mask&takesBlock != 0) != (d.block != nil):
			problem = "a semicolon or a brace is missing"
		case mask&takesFlag != 0 && n == 1:
			if d.is("on") || d.is("off") || d.name == "proxy_protocol" && d.is("v2") {
				return ""
			}
			problem = convert.Quote(d.args[0]) + " is neither on nor off"
		case d.name == "if", countFits: // addCondition checks the arguments of an "if".
			return d.missingSemicolon(minArguments(mask))
		default:
			problem = "it has the wrong number of arguments, perhaps because a semicolon is missing"
		}
	}
	return problem
}

func minArguments(mask uint) int {
	switch {
	case mask&takesOneOrMore != 0:
		return 1
	case mask&takesTwoOrMore != 0:
		return 2
	}
	for n := range 8 {
		if mask>>n&1 != 0 {
			return n
		}
	}
	return 0
}

// missingSemicolon returns an error text if the optional arguments, from index first on, seem to contain another directive.
func (d *directive) missingSemicolon(first int) string {
	if d.name == "listen" || d.name == "random" || d.name == "if" { // Their translators check each argument, and some are named like directives.
		return ""
	}
	for i := first; i < len(d.args); i++ {
		word, last := d.args[i], i == len(d.args)-1
		// Directives such as status or api are not listed, because these words are also usual as host names.
		unmistakable := strings.Contains(word, "_") ||
			slices.Contains([]string{"allow", "deny", "include", "listen", "modsecurity", "return", "rewrite"}, word)
		isInternal := word == "internal" && d.name != "server_name"
		isKnownDirective := !last && unmistakable && rowsByName()[word] != nil
		looksLikeFlag := !last && i > 0 && d.args[i+1] == "on"
		if isInternal || isKnownDirective || looksLikeFlag {
			return "a semicolon seems to be missing before " + convert.Quote(word)
		}
	}
	return ""
}

// entryError is syntaxError for a line of map, geo or split_clients.
func (d *directive) entryError() string {
	alone := len(d.args) == 0 && slices.Contains([]string{"hostnames", "volatile", "ranges", "proxy_recursive"}, d.name)
	if d.block != nil || len(d.args) != 1 && !alone {
		return "a key and one value are expected, perhaps a semicolon is missing"
	}
	return ""
}

// is reports whether the only argument of a directive is this word.
func (d *directive) is(word string) bool {
	return len(d.args) == 1 && strings.EqualFold(d.args[0], word)
}
