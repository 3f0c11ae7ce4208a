package nginx

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// inexactKey is a key of an nginx map whose imported route does not match exactly the same clients. Either the route is wider, as when
// ~^dev\d+$ becomes dev*, or it is case-sensitive where nginx is not.
// Whether that admits more clients than nginx depends on the final destinations, which can come from further maps.
type inexactKey struct {
	from     *directive
	whyWider string // Why the route matches more clients than the key. It is "" if the difference is case sensitivity.
	routeKey string // The case-sensitive condition of the route: client_id or username.
}

// noteInexact reports the inexact keys among choices: a proxy_pass's possible values, in route order. A wider route takes clients from
// later routes, and a case-sensitive one loses clients to them.
func (im *importer) noteInexact(choices []choice) {
	var refusalFollows, upstreamFollows bool
	for _, c := range slices.Backward(choices) {
		refuses := im.leadsNowhere(c.value)
		for _, k := range c.inexact {
			isWider := k.whyWider != ""
			isCaseSensitive := !isWider
			switch {
			case refuses && !upstreamFollows: // The clients are refused whether or not they match.
			case isWider && !refuses && refusalFollows:
				im.noteLooser(k.from, "%s, which also matches clients that nginx refuses", k.whyWider)
			case isWider:
				im.noteStricter(k.from, "%s, which also takes clients away from other entries or the default", k.whyWider)
			case isCaseSensitive && refuses:
				im.noteLooser(k.from, "nginx ignores case here, but mqedge does not, so a refused %s is served if its case differs", k.routeKey)
			case isCaseSensitive:
				im.noteStricter(k.from, "nginx ignores case here, but mqedge does not, so other spellings miss their route: list each "+
					"spelling that clients use in the routes' %s", k.routeKey)
			}
		}
		refusalFollows = refusalFollows || refuses
		upstreamFollows = upstreamFollows || !refuses
	}
}

// leadsNowhere reports whether a value is neither an upstream nor has a port, such as "" or "blocked". nginx then closes the connection.
func (im *importer) leadsNowhere(to string) bool {
	return im.upstreamBlocks[to] == nil && !strings.ContainsAny(to, ":$")
}

// lowerCaseOnly makes [convert.Patterns] choose the lower case where an expression accepts both cases.
const lowerCaseOnly = true

// lowerAndWrittenPatterns returns patterns for only two spellings of a case-insensitive regular expression: lower case, and as written.
// exact is false if the patterns also match other texts.
func lowerAndWrittenPatterns(expression string) (patterns []string, exact bool) {
	if patterns, exact = convert.Patterns(expression, lowerCaseOnly); patterns == nil {
		return nil, false
	}
	// Without (?i), literal letters keep their case. lowerCaseOnly then affects only classes such as [Aa].
	written, writtenExact := convert.Patterns(strings.ReplaceAll(expression, "(?i)", ""), lowerCaseOnly)
	if writtenExact != exact { // One flag cannot describe both spellings, so keep only the lower case.
		return patterns, exact
	}
	for _, p := range written {
		if !slices.Contains(patterns, p) {
			patterns = append(patterns, p)
		}
	}
	return patterns, exact
}

// lacksLowerCasePattern reports whether the list has a pattern such as EU-* without also having eu-*. Its route then matches more than
// nginx does, because mqedge ignores the case of server names.
func lacksLowerCasePattern(patterns []string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return !slices.Contains(patterns, strings.ToLower(p)) })
}

func hasLetters(text string) bool { return strings.ToLower(text) != strings.ToUpper(text) }
