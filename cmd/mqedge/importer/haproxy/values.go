package haproxy

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/proxy/route"
)

// comparison is how HAProxy compares a text that clients send with the values of an ACL or the keys of a map.
type comparison struct {
	key         string // The condition of routes for this text, or "".
	method      string // The argument of -m.
	converter   string // This is lower, upper or "".
	ignoresCase bool   // The test has -i.
	withPort    bool   // The text is a Host header that may include a port.
}

func (c comparison) ofHosts() bool { return c.key == "sni" || c.key == "host" }

// anyCase reports whether HAProxy gives every spelling of a text the same result.
func (c comparison) anyCase() bool { return c.ignoresCase || c.converter != "" }

// neverMatches returns why no client matches a value that is not a regular expression, or "".
func (c comparison) neverMatches(value string) (why string) {
	switch {
	case c.excludesCase(value):
		return "the text is converted to " + c.converter + " case first"
	case !c.ofHosts():
		return ""
	case strings.Contains(value, "*"):
		return "* is not a wildcard there"
	case strings.ContainsAny(value, " \t"):
		return "spaces and comments after a name count as part of it"
	case strings.HasPrefix(value, byteOrderMark):
		return "a byte order mark counts as part of the name"
	case c.method == "str" && (strings.Contains(value, "/") || !c.withPort && strings.Count(value, ":") == 1):
		return "it is compared with a host name alone"
	}
	return ""
}

// excludesCase reports whether a value has letters that the converter never leaves. HAProxy converts only ASCII.
func (c comparison) excludesCase(value string) bool {
	return !c.ignoresCase && strings.ContainsFunc(value, func(letter rune) bool {
		return c.converter == "lower" && 'A' <= letter && letter <= 'Z' || c.converter == "upper" && 'a' <= letter && letter <= 'z'
	})
}

// oddSpelling reports whether HAProxy matches a host name only in a spelling that few clients send, whereas mqedge matches all of them.
func (c comparison) oddSpelling(value string) bool {
	if !c.ofHosts() || c.method == "reg" {
		return false
	}
	hasCapitals := !c.anyCase() && value != strings.ToLower(value)
	return hasCapitals || c.method == "str" && strings.HasSuffix(value, ".")
}

// testOf returns the test for a list of values.
func (c comparison) testOf(values []string) textTest {
	t, listed := textTest{key: c.key}, map[string]bool{}
	if c.ofHosts() {
		for _, value := range values {
			listed[value] = true
		}
	}
	for _, value := range values {
		if host, _, hasPort := strings.Cut(value, ":"); c.key == "host" && hasPort && listed[host] {
			continue // mqedge compares hosts without their port.
		}
		if why := c.neverMatches(value); why != "" && c.method != "reg" {
			t.unmatched = append(t.unmatched, unmatched{value, why})
			continue
		}
		patterns, exact := c.patterns(value)
		if patterns == nil {
			t.inexpressible = append(t.inexpressible, value)
			continue
		}
		if c.oddSpelling(value) && !listed[route.HostName(value)] {
			t.oddlySpelledHost = value
		}
		t.patterns, t.matchesMore = append(t.patterns, patterns...), t.matchesMore || !exact
	}
	return t
}

// patterns returns the patterns for a value, or none if routes cannot express it. exact is false if they are for more texts.
func (c comparison) patterns(value string) (patterns []string, exact bool) {
	exact = true
	switch {
	case c.method == "reg":
		patterns, exact = c.expressionPatterns(value)
	case c.ofHosts():
		patterns = c.literalPatterns(strings.ToLower(value))
	case c.anyCase():
		spellings, _ := convert.Patterns("(?i)^"+regexp.QuoteMeta(value)+"$", false)
		for _, spelling := range spellings {
			patterns = append(patterns, c.literalPatterns(spelling)...)
		}
	default:
		patterns = c.literalPatterns(value)
	}
	if c.key == "path" {
		patterns = withLeadingSlash(patterns)
	}
	if len(patterns) == 0 || slices.ContainsFunc(patterns, func(p string) bool { return !isPattern(c.key, p) }) {
		return nil, false
	}
	return patterns, exact
}

func (c comparison) expressionPatterns(expression string) (patterns []string, exact bool) {
	switch {
	case c.ignoresCase, c.ofHosts() && c.converter == "":
		return convert.Patterns("(?i)"+expression, c.ofHosts())
	case c.converter == "":
		return convert.Patterns(expression, false)
	case c.ofHosts() && c.converter == "lower":
		patterns, exact = convert.Patterns(expression, true)
		return slices.DeleteFunc(patterns, c.excludesCase), exact
	}
	return nil, false
}

// literalPatterns returns the patterns for one spelling of a value.
func (c comparison) literalPatterns(value string) []string {
	if strings.Contains(value, "*") {
		return nil
	}
	switch c.method {
	case "str":
		return []string{value}
	case "beg":
		return []string{value + "*"}
	case "end":
		return []string{"*" + value}
	case "sub":
		return []string{"*" + value + "*"}
	case "dir", "dom":
		return c.wordPatterns(value)
	}
	return nil
}

// wordPatterns returns the patterns for a value that must stand between delimiters or the ends of the text.
func (c comparison) wordPatterns(value string) (all []string) {
	delimiters := "/?"
	if c.method == "dom" {
		delimiters = "/?.:"
	}
	value = strings.Trim(value, delimiters)
	before, after := []string{""}, []string{""}
	if c.key == "path" { // Every path begins with a delimiter.
		before = nil
	}
	for delimiter := range strings.SplitSeq(delimiters, "") {
		if neverOccurs := c.ofHosts() && delimiter != "." || c.key == "path" && delimiter == "?"; !neverOccurs {
			before, after = append(before, "*"+delimiter), append(after, delimiter+"*")
		}
	}
	for _, end := range after {
		for _, start := range before {
			all = append(all, start+value+end)
		}
	}
	return all
}
