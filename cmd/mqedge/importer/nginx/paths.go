package nginx

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// pattern returns the path or the regular expression of a location.
func (r *webRoute) pattern() string { return r.location.args[len(r.location.args)-1] }

// modifier returns how a location is compared: =, ^~, ~, ~*, or "" for a plain prefix.
func (r *webRoute) modifier() string {
	return strings.Join(r.location.args[:len(r.location.args)-1], " ")
}

func (r *webRoute) isRegexp() bool { return strings.HasPrefix(r.modifier(), "~") }

func isPlainPath(path string) bool {
	return strings.HasPrefix(path, "/") && !strings.ContainsAny(path, "*?") && !strings.ContainsFunc(path, convert.Control)
}

// readPaths sets the paths of a route. If mqedge cannot compare them as nginx does, it returns the risk.
func (im *importer) readPaths(r *webRoute, onlyOneProxies bool) (risk string) {
	const cannotMatch = "mqedge cannot match paths as this location does, so requests may take a route with other rules"
	modifier, path := r.modifier(), r.pattern()
	switch {
	case r.isRegexp():
		if !im.readRegexpPaths(r, onlyOneProxies) {
			return cannotMatch
		}
	case !isPlainPath(path) || modifier != "" && modifier != "=" && modifier != "^~":
		return cannotMatch
	case modifier == "=":
		r.paths, r.exact = []string{path}, true
	case path != "/":
		r.paths = []string{path + "*"}
	}
	// Routes are a flat list, so a nested location must simply extend a plain outer prefix. A nested regular expression, for example, only
	// applies within its outer location.
	outer := r.location.parent
	extendsOuterPrefix := !r.isRegexp() && modifier != "^~" && len(outer.args) == 1 && strings.HasPrefix(path, outer.args[0])
	if outer.name == "location" && !extendsOuterPrefix {
		return cannotMatch
	}
	return ""
}

var negativeLookahead = regexp.MustCompile(`\(\?![^()]*\)`)

// readRegexpPaths sets the paths of a location with a regular expression. It returns false if mqedge could then admit a request that nginx
// refuses.
func (im *importer) readRegexpPaths(r *webRoute, onlyOneProxies bool) bool {
	expression := r.pattern()
	if r.refuses { // It is safe to refuse too much.
		expression = negativeLookahead.ReplaceAllString(expression, "")
	}
	ignoresCase := r.modifier() != "~" || strings.Contains(expression, "(?i")
	if r.isGRPC && !r.refuses { // The dots in the name of a service are rarely escaped, and are meant literally.
		expression = serviceDot.ReplaceAllString(expression, `$1\.$2`)
	}
	patterns, equivalent := convert.Patterns(expression, ignoresCase) // Unless equivalent, the patterns match more paths.
	var paths []string
	for _, p := range patterns {
		if rest, anywhere := strings.CutPrefix(p, "*"); anywhere { // A route's path must begin with a slash, so */x becomes /*/x and /x.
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
	// Under the key path, /a also matches /a/b. So one pattern without a final * moves the whole list to exact_path, which allows * too.
	r.paths, r.exact = paths, slices.ContainsFunc(paths, func(p string) bool { return !strings.HasSuffix(p, "*") })
	isSoleProxyingLocation := r.pass != nil && onlyOneProxies
	switch {
	case ignoresCase && !isSoleProxyingLocation: // /ADMIN would miss the route for /admin, and could take another.
		return false
	case ignoresCase:
		im.noteStricter(r.location, "mqedge matches paths case-sensitively, so only %s is served", convert.Quote(strings.Join(paths, ", ")))
	case r.refuses && (!equivalent || expression != r.pattern()):
		im.noteStricter(r.location, "mqedge supports only * wildcards, so everything that matches %s is refused",
			convert.Quote(strings.Join(paths, ", ")))
	}
	return equivalent || r.refuses
}

var serviceDot = regexp.MustCompile(`(\w)\.(\w)`)

// withoutSlash returns a route for /app that belongs after the route for location /app/. nginx redirects such a request to /app/, so the
// route is needed if the request would otherwise reach the endpoints of a shorter location, whose rules may be weaker. ownRoutes are the
// location's routes, of which a rewrite can produce several.
func withoutSlash(r webRoute, ownRoutes, siteRoutes []webRoute) (slashless webRoute, needed bool) {
	path, directory := strings.CutSuffix(r.pattern(), "/")
	alreadyRouted := slices.ContainsFunc(ownRoutes, func(part webRoute) bool { return slices.Contains(part.paths, path) })
	if r.pass == nil || !directory || r.isRegexp() || alreadyRouted || path == "" {
		return slashless, false
	}
	for _, other := range siteRoutes {
		if other.pattern() == path {
			return slashless, false
		}
		needed = needed || other.pass != nil && other.modifier() != "=" && strings.HasPrefix(path, other.pattern())
	}
	// mqedge redirects /app as a side effect of stripping the prefix /app and adding /app/. Such a route also passes on the paths under
	// /app/ unchanged, so it only suits a prefix location that strips nothing.
	cannotRedirect := r.exact || slices.ContainsFunc(ownRoutes, func(part webRoute) bool { return part.stripPath })
	clientsIgnoreRedirects := r.isMQTT || r.isGRPC
	if cannotRedirect || clientsIgnoreRedirects {
		return webRoute{location: r.location, paths: []string{path}, exact: true, refuses: true}, needed
	}
	r.paths, r.stripPath, r.addPath = []string{path}, true, r.pattern()
	return r, needed
}

// sortRoutes puts routes in the order in which nginx tries their locations.
func (im *importer) sortRoutes(routes []webRoute) {
	early := beforeRegexps(routes)
	precedence := func(r *webRoute) int {
		switch {
		case r.modifier() == "=":
			return 3
		case early[r.location]:
			return 2
		case r.isRegexp():
			return 1
		}
		return 0
	}
	slices.SortStableFunc(routes, func(a, b webRoute) int {
		if a.isRegexp() && b.isRegexp() {
			return 0 // nginx takes the first.
		}
		return cmp.Or(precedence(&b)-precedence(&a), len(b.pattern())-len(a.pattern()))
	})
}

// beforeRegexps returns the locations whose routes go before those of regular expressions, or nil if there are no regular expressions.
// "^~ /a" is such a location. So is a plain /a/b, which the route for /a would otherwise hide.
func beforeRegexps(routes []webRoute) map[*directive]bool {
	if !slices.ContainsFunc(routes, func(r webRoute) bool { return r.isRegexp() }) {
		return nil
	}
	early, prefixes := map[*directive]bool{}, map[string]bool{}
	for _, r := range routes {
		if r.modifier() == "^~" {
			early[r.location], prefixes[r.pattern()] = true, true
		}
	}
	for _, r := range routes {
		for end := range len(r.pattern()) {
			extendsEarlyPrefix := r.modifier() == "" && prefixes[r.pattern()[:end]]
			if !extendsEarlyPrefix {
				continue
			}
			early[r.location] = true
			if r.pass != nil {
				r.location.risk("nginx tries regular expression locations before this one, but mqedge does not, so their rules are lost "+
					"below %s", convert.Quote(r.pattern()))
			}
		}
	}
	return early
}
