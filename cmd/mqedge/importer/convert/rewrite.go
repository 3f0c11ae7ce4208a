package convert

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/proxy/route"
)

// Rewrite is a rule of nginx or HAProxy that rewrites request paths by a regular expression, such as ^/ws/(.*) to /mqtt/$1. mqedge's
// routes can only replace a prefix or a whole path, so [Rewrite.Routes] looks for routes with the same effect.
//
// It does so by applying the rule to a few sample paths. That is enough, because [NewRewrite] accepts only expressions that test a literal
// prefix and a slash after it.
type Rewrite struct {
	expression  *regexp.Regexp
	prefix      string
	replacement string
	otherwise   *Rewrite
}

var (
	// simpleExpression matches expressions such as ^/ws(/|$)(.*) and ^/ws/?$, but not ^/ws/(\d+). Group 1 is the literal prefix.
	// Group 2 is the rest: any parentheses, /, /? or (/|$), then an optional .* or .+, then an optional $.
	simpleExpression = regexp.MustCompile(`^\^?((?:\\?/(?:[^\\^$.*+?()\[\]{}|]|\\\W)*)?)` +
		`((?:/\??|\((?:\?:)?|\)\??|\(/\|\$\))*(?:\.[*+][)?]*)?\$?)$`)
	simpleReplacement = regexp.MustCompile(`^(?:[\w/.~@:=,+-]|\$\d)*$`)
	groupNumber       = regexp.MustCompile(`\$(\d)`)
)

// NewRewrite returns the rule that replaces each path in which the expression is found. $1 to $9 in the replacement are its groups. The
// result is nil if the rule is not simple enough for routes.
func NewRewrite(expression, replacement string) *Rewrite {
	m := simpleExpression.FindStringSubmatch(expression)
	compiled, err := regexp.Compile(expression)
	if m == nil || err != nil || strings.Count(m[2], "/") > 1 || !simpleReplacement.MatchString(replacement) {
		return nil
	}
	return &Rewrite{expression: compiled, prefix: strings.ReplaceAll(m[1], `\`, ""), replacement: groupNumber.ReplaceAllString(replacement, `$${$1}`)}
}

// Or returns a rule that applies other to the paths that w does not match. other must treat all of these paths alike, and may be nil.
func (w Rewrite) Or(other *Rewrite) *Rewrite {
	w.otherwise = other
	return &w
}

func (w *Rewrite) apply(path string) string {
	if w == nil {
		return path
	}
	groups := w.expression.FindStringSubmatchIndex(path)
	if groups == nil {
		return w.otherwise.apply(path)
	}
	return cmp.Or(string(w.expression.ExpandString(nil, w.replacement, path, groups)), "/")
}

// Change is what a [Rewrite] does to the paths that match a pattern.
type Change struct {
	From string
	// To has one of four forms. For the From /a/*:
	//   - /a/*: the paths stay as they are.
	//   - /b/*: their prefix is replaced.
	//   - /b: they all become this one path.
	//   - "": routes cannot express the change.
	To string
}

// inexpressible is the [Change].To of a change that no route can make.
const inexpressible = ""

// SwapsPrefix reports whether the change replaces only the first segments of paths.
func (c Change) SwapsPrefix() bool { return c.To != c.From && strings.HasSuffix(c.To, "*") }

// resultFor returns what becomes of a path or a pattern within c.From.
func (c Change) resultFor(paths string) string {
	switch {
	case c.To == c.From:
		return paths
	case c.SwapsPrefix():
		return strings.TrimSuffix(c.To, "*") + paths[len(c.From)-1:]
	}
	return c.To
}

func (c Change) includes(paths string) bool { return route.NewPatterns([]string{c.From}).Match(paths) }

// Changes divides the paths of a pattern by what the rule does to them. The first change that matches a path applies. For example, the
// rule from ^/ws/(.*) to /mqtt/$1 divides /* into /ws/*, which becomes /mqtt/*, and the rest, which stays.
//
// It lists each subset that the rule might treat differently, narrowest first, and then removes the redundant ones.
func (w *Rewrite) Changes(pattern string) []Change {
	start, suffix, wild := strings.Cut(pattern, "*")
	if !wild {
		return []Change{w.sampleChange(pattern)}
	}
	if suffix != "" { // As in /*.php.
		all := w.Changes(start + "*")
		if len(all) > 1 || all[0].SwapsPrefix() {
			return []Change{{From: pattern, To: inexpressible}}
		}
		return []Change{{From: pattern, To: all[0].resultFor(pattern)}}
	}
	var all []Change
	directory := strings.TrimSuffix(start, "/")
	if ruleIsNarrower := len(w.prefix) > len(start) && strings.HasPrefix(w.prefix, start); ruleIsNarrower {
		all = w.Changes(w.prefix + "*")
	}
	isAnchored := strings.HasPrefix(w.expression.String(), "^")
	prefixOccursBeforeWildcard := strings.Contains(start, w.prefix)
	mayMatchMidPath := !isAnchored && !prefixOccursBeforeWildcard
	if mayMatchMidPath { // For the pattern /a/*, an unanchored /ws/ also matches /a/*/ws/* and /a/ws/*.
		all = append(all, Change{From: start + "*" + w.prefix + "*", To: inexpressible})
		if directory != start && directory != "" {
			all = append(all, Change{From: directory + w.prefix + "*", To: inexpressible})
		}
	}
	// The expression can test for a slash after its prefix, so it may treat /ws, /ws/, /ws/* and the rest of /ws* differently.
	for _, from := range []string{start, directory + "/", directory + "/*", pattern} {
		if !slices.ContainsFunc(all, func(c Change) bool { return c.includes(from) }) {
			all = append(all, w.sampleChange(from))
		}
	}
	for i, c := range slices.Backward(all) { // A change is not needed if the next one for its paths has the same result.
		next := slices.IndexFunc(all[i+1:], func(later Change) bool { return later.includes(c.From) })
		if next >= 0 && all[i+1+next].resultFor(c.From) == c.To {
			all = slices.Delete(all, i, i+1)
		}
	}
	return all
}

// sampleChange returns what the rule does to one path, or to a pattern such as /a/*. Two different samples for the * show whether
// the rule keeps or discards that part.
func (w *Rewrite) sampleChange(from string) Change {
	const oneSegment, twoSegments = "\x01", "\x02/\x03/" // No expression names these characters.
	start, wild := strings.CutSuffix(from, "*")
	to := w.apply(start)
	if to != start && strings.HasSuffix(to, "//") { // Routes join a prefix and the rest of a path with one slash.
		to = strings.TrimRight(to, "/") + "/"
	}
	if wild {
		first, second := w.apply(start+oneSegment), w.apply(start+twoSegments)
		prefix, keepsOneSegment := strings.CutSuffix(first, oneSegment)
		keepsRest := keepsOneSegment && second == prefix+twoSegments
		switch {
		case first == second:
			to = first
		case keepsRest && prefix == start:
			to = from
		case keepsRest && strings.HasSuffix(start, "/") && strings.HasSuffix(prefix, "/"):
			to = strings.TrimRight(prefix, "/") + "/*"
		default:
			to = inexpressible
		}
	}
	if to != from && (!strings.HasPrefix(to, "/") || !simpleReplacement.MatchString(strings.TrimSuffix(to, "*"))) {
		to = inexpressible
	}
	return Change{From: from, To: to}
}

// Routes returns routes for the clients of r that change paths as the rule does, and refuse the paths for which that is impossible. In r
// and in the results, Path holds patterns such as /a/*. A result with StripPath has either a prefix to replace, such as /a, in Path, or a
// pattern in ExactPath, whose paths are replaced entirely.
func (w *Rewrite) Routes(r configs.Route) (routes []configs.Route) {
	patterns, changed := r.Path, false
	if patterns == nil {
		patterns = []string{"/*"}
	}
	for _, pattern := range patterns {
		for _, c := range w.Changes(pattern) {
			changed = changed || c.To != c.From
			stripsPrefix := c.SwapsPrefix() && c.From != "/*" // From /* to /mqtt/*, a prefix is only added.
			if !stripsPrefix {
				routes = append(routes, c.route(r))
				continue
			}
			// Suppose that c turns /ws/* into /mqtt/*. Its route also matches the bare path /ws. With AddPath /mqtt/, it redirects /ws to
			// /ws/, which then becomes /mqtt/. With AddPath /mqtt, it turns /ws into /mqtt.
			barePath, stripRoute := strings.TrimSuffix(c.From, "/*"), c.route(r)
			// Remove any earlier route for /ws. The switch adds one again if stripRoute does not suit that path.
			routes = slices.DeleteFunc(routes, func(r configs.Route) bool {
				return slices.Equal(slices.Concat(r.Path, r.ExactPath), []string{barePath})
			})
			switch bare := w.sampleChange(barePath); {
			case !(Change{From: pattern}).includes(barePath): // The pattern does not cover /ws.
			case bare.To+"*" == c.To: // The rule turns /ws into /mqtt/, where the redirect also ends up.
			case bare.To != inexpressible && bare.To+"/*" == c.To: // The rule turns /ws into /mqtt, so avoid the redirect.
				stripRoute.AddPath = bare.To
			default: // /ws needs its own route.
				routes = append(routes, bare.route(r))
			}
			routes = append(routes, stripRoute)
		}
	}
	if !changed {
		return []configs.Route{r}
	}
	return routes
}

// route returns a copy of r that matches c.From, and either makes the change or refuses the request.
func (c Change) route(r configs.Route) configs.Route {
	if r.Path = []string{c.From}; c.From == "/*" {
		r.Path = nil
	}
	switch {
	case c.To == c.From:
		return r
	case c.To == inexpressible:
		r.Refuse = true
		return r
	case !c.SwapsPrefix(): // ExactPath also accepts patterns.
		r.Path, r.ExactPath, r.StripPath = nil, []string{c.From}, true
	case r.Path != nil:
		r.Path, r.StripPath = []string{strings.TrimSuffix(c.From, "/*")}, true
	}
	if r.AddPath = strings.TrimSuffix(c.To, "*"); r.AddPath == "/" {
		r.AddPath = ""
	}
	return r
}

// NoteRefusedPaths adds the note about a route that [Rewrite.Routes] has made to refuse. It names a sample, because the route's pattern also
// matches paths that earlier routes serve.
func (d *Draft) NoteRefusedPaths(at Place, w *Rewrite, r configs.Route) {
	sample := "/x"
	if r.Path != nil {
		sample = strings.ReplaceAll(r.Path[0], "*", "x")
	}
	d.Stricter(at.About("paths such as "+Quote(sample)), "paths such as %s, which the original turns into %s, are refused, because "+
		"no single route changes all of them in that way: for each one that clients use, add a route with exact_path, strip_path and add_path "+
		"directly above the one that refuses it, and repeat the access rules for it (source, host, client_cn and routes with refuse), "+
		"or it bypasses them",
		Quote(sample), Quote(w.apply(sample)))
}
