package nginx

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// written returns the path or the regular expression of a location.
func (r *webRoute) written() string { return r.location.args[len(r.location.args)-1] }

// modifier returns how a location is compared: =, ^~, ~, ~*, or "" for a plain prefix.
func (r *webRoute) modifier() string {
	return strings.Join(r.location.args[:len(r.location.args)-1], " ")
}

func (r *webRoute) isExpression() bool { return strings.HasPrefix(r.modifier(), "~") }

func isPlainPath(path string) bool {
	return strings.HasPrefix(path, "/") && !strings.ContainsAny(path, "*?") && !strings.ContainsFunc(path, convert.Control)
}

// readPaths sets the paths of a route. If mqedge cannot compare them as nginx does, it returns the risk. alone means that no other location
// passes requests on.
func (im *importer) readPaths(r *webRoute, alone bool) (risk string) {
	const unlike = "mqedge cannot match paths as this location does, so requests may take a route with other rules"
	modifier, path := r.modifier(), r.written()
	switch {
	case r.isExpression():
		if !im.readExpression(r, alone) {
			return unlike
		}
	case !isPlainPath(path) || modifier != "" && modifier != "=" && modifier != "^~":
		return unlike
	case modifier == "=":
		r.paths, r.exact = []string{path}, true
	case path != "/":
		r.paths = []string{path + "*"}
	}
	// Nested prefixes are compared like others. Nested expressions only apply within their outer location.
	if outer := r.location.parent; outer.name == "location" &&
		(r.isExpression() || modifier == "^~" || len(outer.args) != 1 || !strings.HasPrefix(path, outer.args[0])) {
		return unlike
	}
	return ""
}

// exception is a part of a regular expression that keeps it from matching some texts.
var exception = regexp.MustCompile(`\(\?![^()]*\)`)

// readExpression sets the paths of a location with a regular expression, and reports whether no request gets further than in nginx.
func (im *importer) readExpression(r *webRoute, alone bool) bool {
	expression := r.written()
	if r.refuses { // It is safe to refuse too much.
		expression = exception.ReplaceAllString(expression, "")
	}
	ignoresCase := r.modifier() != "~" || strings.Contains(expression, "(?i")
	if r.calls && !r.refuses { // The dots in the name of a service are rarely escaped, and are meant literally.
		expression = serviceDot.ReplaceAllString(expression, `$1\.$2`)
	}
	patterns, exact := convert.Patterns(expression, ignoresCase)
	var paths []string
	for _, p := range patterns {
		if rest, anywhere := strings.CutPrefix(p, "*"); anywhere { // Each path begins with a slash.
			paths = append(paths, "/"+p)
			if p = rest; !strings.HasPrefix(p, "/") {
				continue
			}
		}
		paths = append(paths, p)
	}
	if paths == nil || slices.ContainsFunc(paths, func(p string) bool { return !strings.HasPrefix(p, "/") || strings.Contains(p, "?") }) {
		return false
	}
	r.paths, r.exact = paths, slices.ContainsFunc(paths, func(p string) bool { return !strings.HasSuffix(p, "*") })
	switch {
	case ignoresCase && (r.pass == nil || !alone):
		return false
	case ignoresCase:
		im.noteStricter(r.location, "mqedge matches paths case-sensitively, so only %s is served", convert.Quote(strings.Join(paths, ", ")))
	case r.refuses && (!exact || expression != r.written()):
		im.noteStricter(r.location, "mqedge supports only * wildcards, so everything that matches %s is refused",
			convert.Quote(strings.Join(paths, ", ")))
	}
	return exact || r.refuses
}

var serviceDot = regexp.MustCompile(`(\w)\.(\w)`)

// withoutSlash returns a route for /app that belongs after the route for location /app/. nginx redirects such a request to /app/, so it
// must not reach the endpoints of a shorter location, whose rules may be weaker.
// parts are the routes of the location.
func withoutSlash(r webRoute, parts, all []webRoute) (bare webRoute, needed bool) {
	path, directory := strings.CutSuffix(r.written(), "/")
	taken := slices.ContainsFunc(parts, func(part webRoute) bool { return slices.Contains(part.paths, path) })
	if r.pass == nil || !directory || r.isExpression() || taken || path == "" {
		return bare, false
	}
	for _, other := range all {
		if other.written() == path {
			return bare, false
		}
		needed = needed || other.pass != nil && other.modifier() != "=" && strings.HasPrefix(path, other.written())
	}
	if r.exact || r.mqtt || r.calls || slices.ContainsFunc(parts, func(part webRoute) bool { return part.stripPath }) { // A route cannot redirect only one path, and clients of MQTT and gRPC follow no redirect.
		return webRoute{location: r.location, paths: []string{path}, exact: true, refuses: true}, needed
	}
	r.paths, r.stripPath, r.addPath = []string{path}, true, r.written() // Such a route adds the slash by a redirect.
	return r, needed
}

// sortRoutes puts routes in the order in which nginx tries their locations.
func (im *importer) sortRoutes(routes []webRoute) {
	early := beforeExpressions(routes)
	precedence := func(r *webRoute) int {
		switch {
		case r.modifier() == "=":
			return 3
		case early[r.location]:
			return 2
		case r.isExpression():
			return 1
		}
		return 0
	}
	slices.SortStableFunc(routes, func(a, b webRoute) int {
		if a.isExpression() && b.isExpression() {
			return 0 // nginx takes the first.
		}
		return cmp.Or(precedence(&b)-precedence(&a), len(b.written())-len(a.written()))
	})
}

// beforeExpressions returns the locations with ^~, and the longer ones that these would hide. Without expressions there are none.
func beforeExpressions(routes []webRoute) map[*directive]bool {
	if !slices.ContainsFunc(routes, func(r webRoute) bool { return r.isExpression() }) {
		return nil
	}
	early, prefixes := map[*directive]bool{}, map[string]bool{}
	for _, r := range routes {
		if r.modifier() == "^~" {
			early[r.location], prefixes[r.written()] = true, true
		}
	}
	for _, r := range routes {
		for end := range len(r.written()) {
			if r.modifier() != "" || !prefixes[r.written()[:end]] {
				continue
			}
			if early[r.location] = true; r.pass != nil {
				r.location.risk("nginx tries regular expression locations before this one, but mqedge does not, so their rules are lost "+
					"below %s", convert.Quote(r.written()))
			}
		}
	}
	return early
}
