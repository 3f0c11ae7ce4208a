package haproxy

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/proxy/route"
)

// comparison is how HAProxy compares a text that clients send, such as a server name or a path, with an ACL's values or a map's keys.
type comparison struct {
	key         string // The route key for this text, such as sni, or "" if routes cannot test it.
	method      string // The argument of -m, such as str (whole text), reg (regular expression), beg or found.
	converter   string // This is lower, upper or "".
	ignoresCase bool   // The test has -i.
	withPort    bool   // The text is a Host header that may include a port.
}

func (c comparison) comparesHostNames() bool { return c.key == "sni" || c.key == "host" }

// anyCase reports whether HAProxy gives every spelling of a text, in upper or lower case, the same result.
func (c comparison) anyCase() bool { return c.ignoresCase || c.converter != "" }

// neverMatches returns why no client matches a value that is not a regular expression, or "".
func (c comparison) neverMatches(value string) (why string) {
	switch {
	case c.ruledOutByConverter(value):
		return "the text is converted to " + c.converter + " case first"
	case !c.comparesHostNames():
		return ""
	case strings.Contains(value, "*"):
		return "* is not a wildcard there"
	case strings.ContainsAny(value, " \t"):
		return "spaces and comments after a name count as part of it"
	case strings.HasPrefix(value, byteOrderMark):
		return "a byte order mark counts as part of the name"
	case c.method == "str" && (strings.Contains(value, "/") || !c.withPort && includesPort(value)):
		return "it is compared with a host name alone"
	}
	return ""
}

func includesPort(host string) bool { return strings.Count(host, ":") == 1 } // IPv6 addresses have more colons.

// ruledOutByConverter reports whether a value has letters that the converter never outputs. HAProxy converts only ASCII.
func (c comparison) ruledOutByConverter(value string) bool {
	return !c.ignoresCase && strings.ContainsFunc(value, func(letter rune) bool {
		return c.converter == "lower" && 'A' <= letter && letter <= 'Z' || c.converter == "upper" && 'a' <= letter && letter <= 'z'
	})
}

// oddSpelling reports whether HAProxy matches a host name only in a rare spelling, whereas mqedge matches every spelling.
func (c comparison) oddSpelling(value string) bool {
	if !c.comparesHostNames() || c.method == "reg" {
		return false
	}
	hasCapitals := !c.anyCase() && value != strings.ToLower(value)
	return hasCapitals || c.method == "str" && strings.HasSuffix(value, ".")
}

func (c comparison) testOf(values []string) textTest {
	t, listed := textTest{key: c.key}, map[string]bool{}
	if c.comparesHostNames() {
		for _, value := range values {
			listed[value] = true
		}
	}
	listsUsualSpelling := func(host string) bool { return listed[route.HostName(host)] } // Lower case, without a final dot.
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
		if c.oddSpelling(value) && !listsUsualSpelling(value) {
			t.oddlySpelledHost = value
		}
		t.patterns, t.matchesMore = append(t.patterns, patterns...), t.matchesMore || !exact
	}
	return t
}

// patterns returns the patterns for a value, or none if routes cannot express it. exact is false if they match more than the value.
func (c comparison) patterns(value string) (patterns []string, exact bool) {
	exact = true
	switch {
	case c.method == "reg":
		patterns, exact = c.expressionPatterns(value)
	case c.comparesHostNames():
		patterns = c.literalPatterns(strings.ToLower(value))
	case c.anyCase():
		const lowerCaseOnly = false
		spellings, _ := convert.Patterns("(?i)^"+regexp.QuoteMeta(value)+"$", lowerCaseOnly)
		for _, spelling := range spellings {
			patterns = append(patterns, c.literalPatterns(spelling)...)
		}
	default:
		patterns = c.literalPatterns(value)
	}
	if c.key == "path" {
		patterns = withLeadingSlash(patterns)
	}
	if len(patterns) == 0 || slices.ContainsFunc(patterns, func(p string) bool { return !isValidRouteValue(c.key, p) }) {
		return nil, false
	}
	return patterns, exact
}

func (c comparison) expressionPatterns(expression string) (patterns []string, exact bool) {
	// Routes ignore the case of host names, so their expressions count as case-insensitive, and need only lower-case patterns.
	lowerCaseOnly := c.comparesHostNames()
	isUnconvertedHostName := c.comparesHostNames() && c.converter == ""
	isLowercasedHostName := c.comparesHostNames() && c.converter == "lower"
	switch {
	case c.ignoresCase, isUnconvertedHostName:
		return convert.Patterns("(?i)"+expression, lowerCaseOnly)
	case c.converter == "":
		return convert.Patterns(expression, lowerCaseOnly)
	case isLowercasedHostName: // HAProxy never matches a pattern with capitals.
		patterns, exact = convert.Patterns(expression, lowerCaseOnly)
		return slices.DeleteFunc(patterns, c.ruledOutByConverter), exact
	}
	return nil, false // Routes cannot convert the text's case before they match it.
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
		if neverOccurs := c.comparesHostNames() && delimiter != "." || c.key == "path" && delimiter == "?"; !neverOccurs {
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
