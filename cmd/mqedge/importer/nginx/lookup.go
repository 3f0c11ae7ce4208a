package nginx

import (
	"regexp"
	"strings"

	"github.com/mqedge/mqedge/internal/slicesx"
)

// entries returns the lines of a map or geo that have a key and a value. The others are parameters, or the audit reports them.
func (d *directive) entries() []*directive {
	return slicesx.Filter(d.block, func(e *directive) bool { return len(e.args) == 1 && e.name != "include" })
}

// lookup returns the entry that a map chooses for a known text, or nil if it has none. ok is false if the importer cannot tell.
func (d *directive) lookup(text string) (entry *directive, ok bool) {
	var expressions []*directive
	for _, e := range d.entries() {
		switch key := unescape(e.name); {
		case key == "default":
			entry = e
		case strings.HasPrefix(key, "~"):
			expressions = append(expressions, e)
		case strings.EqualFold(strings.TrimPrefix(key, `\`), text):
			return e, true
		}
	}
	if text == "" { // nginx tries no expressions on an empty text.
		return entry, true
	}
	if has(d, "hostnames") {
		return nil, false
	}
	for _, e := range expressions {
		if matches, err := regexp.MatchString(expressionOf(unescape(e.name)), text); matches || err != nil {
			return e, err == nil
		}
	}
	return entry, true
}

// expressionOf returns the regular expression in a key of a map, which begins with ~ or ~*.
func expressionOf(key string) string {
	if expression, ignoresCase := strings.CutPrefix(key, "~*"); ignoresCase {
		return "(?i)" + expression
	}
	return key[1:]
}
