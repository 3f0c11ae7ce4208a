package nginx

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// inexactKey is a key of a map that a route matches differently. Whether that is looser depends on the final destinations, which can come
// from further maps.
type inexactKey struct {
	from      *directive
	wider     string // It says why the route takes more clients than the key. If it is "", the route lacks some spellings instead.
	condition string // The condition of the route that lacks them.
}

// noteInexact reports the inexact keys among the choices of a server.
func (im *importer) noteInexact(choices []choice) {
	var refusalFollows, upstreamFollows bool
	for _, c := range slices.Backward(choices) {
		refuses := im.leadsNowhere(c.to)
		for _, k := range c.inexact {
			switch {
			case refuses && !upstreamFollows: // The clients are refused whether or not they match.
			case k.wider != "" && !refuses && refusalFollows:
				im.noteLooser(k.from, "%s, which also matches clients that nginx refuses", k.wider)
			case k.wider != "":
				im.noteStricter(k.from, "%s, which also takes clients away from other entries or the default", k.wider)
			case refuses:
				im.noteLooser(k.from, "nginx ignores case here, but mqedge does not, so a refused %s is served if its case differs", k.condition)
			default:
				im.noteStricter(k.from, "nginx ignores case here, but mqedge does not, so other spellings miss their route: list each "+
					"spelling that clients use in the routes' %s", k.condition)
			}
		}
		refusalFollows = refusalFollows || refuses
		upstreamFollows = upstreamFollows || !refuses
	}
}

// leadsNowhere reports whether a value is neither an upstream nor has a port, such as "" or "blocked". nginx then closes the connection.
func (im *importer) leadsNowhere(to string) bool {
	return im.blocks[to] == nil && !strings.ContainsAny(to, ":$")
}

// usualSpellings returns patterns for an expression that ignores case, in lower case and as it is written.
func usualSpellings(expression string) (patterns []string, exact bool) {
	if patterns, exact = convert.Patterns(expression, true); patterns == nil {
		return nil, false
	}
	written, writtenExact := convert.Patterns(strings.ReplaceAll(expression, "(?i)", ""), true)
	for _, p := range written {
		if writtenExact == exact && !slices.Contains(patterns, p) {
			patterns = append(patterns, p)
		}
	}
	return patterns, exact
}

// needsCapitals reports whether the lower case of some pattern is not among them.
func needsCapitals(patterns []string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return !slices.Contains(patterns, strings.ToLower(p)) })
}

func hasLetters(text string) bool { return strings.ToLower(text) != strings.ToUpper(text) }
