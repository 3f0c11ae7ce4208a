package convert

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/proxy/route"
)

// Rewrite is a rule that replaces the paths of requests. Its expression tells paths apart only by a prefix and a slash after it, so a few
// samples show what it does to all of them.
type Rewrite struct {
	expression  *regexp.Regexp
	prefix      string
	replacement string
	otherwise   *Rewrite
}

var (
	// simpleExpression has the groups prefix and tail.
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
	// To is From if the paths stay, one path that replaces them all, or a pattern such as /b/* for /a/*. It is "" if routes cannot
	// express the change.
	To string
}

// SwapsPrefix reports whether the change replaces only the first segments of paths.
func (c Change) SwapsPrefix() bool { return c.To != c.From && strings.HasSuffix(c.To, "*") }

// of returns what becomes of a path or a pattern within c.From.
func (c Change) of(paths string) string {
	switch {
	case c.To == c.From:
		return paths
	case c.SwapsPrefix():
		return strings.TrimSuffix(c.To, "*") + paths[len(c.From)-1:]
	}
	return c.To
}

func (c Change) includes(paths string) bool { return route.NewPatterns([]string{c.From}).Match(paths) }

// Changes divides the paths of a pattern by what the rule does to them. The first change that matches a path applies.
func (w *Rewrite) Changes(pattern string) []Change {
	start, end, wild := strings.Cut(pattern, "*")
	if !wild {
		return []Change{w.change(pattern)}
	}
	if end != "" {
		all := w.Changes(start + "*")
		if len(all) > 1 || all[0].SwapsPrefix() {
			return []Change{{From: pattern}}
		}
		return []Change{{pattern, all[0].of(pattern)}}
	}
	var all []Change
	directory := strings.TrimSuffix(start, "/")
	if len(w.prefix) > len(start) && strings.HasPrefix(w.prefix, start) {
		all = w.Changes(w.prefix + "*")
	}
	if !strings.Contains(start, w.prefix) && !strings.HasPrefix(w.expression.String(), "^") { // It is also found further on in a path.
		all = append(all, Change{From: start + "*" + w.prefix + "*"})
		if directory != start && directory != "" {
			all = append(all, Change{From: directory + w.prefix + "*"})
		}
	}
	for _, from := range []string{start, directory + "/", directory + "/*", pattern} {
		if !slices.ContainsFunc(all, func(c Change) bool { return c.includes(from) }) {
			all = append(all, w.change(from))
		}
	}
	for i, c := range slices.Backward(all) { // A change is not needed if the next one for its paths has the same result.
		if next := slices.IndexFunc(all[i+1:], func(later Change) bool { return later.includes(c.From) }); next >= 0 && all[i+1+next].of(c.From) == c.To {
			all = slices.Delete(all, i, i+1)
		}
	}
	return all
}

// change returns what the rule does to one path, or to those with a prefix if it treats them alike.
func (w *Rewrite) change(from string) Change {
	const short, long = "\x01", "\x02/\x03/" // No expression names these characters.
	start, wild := strings.CutSuffix(from, "*")
	to := w.apply(start)
	if to != start && strings.HasSuffix(to, "//") { // Routes join a prefix and the rest of a path with one slash.
		to = strings.TrimRight(to, "/") + "/"
	}
	if wild {
		a, b := w.apply(start+short), w.apply(start+long)
		prefix, keepsRest := strings.CutSuffix(a, short)
		switch keepsRest = keepsRest && b == prefix+long; {
		case a == b:
			to = a
		case keepsRest && prefix == start:
			to = from
		case keepsRest && strings.HasSuffix(start, "/") && strings.HasSuffix(prefix, "/"):
			to = strings.TrimRight(prefix, "/") + "/*"
		default:
			to = ""
		}
	}
	if to != from && (!strings.HasPrefix(to, "/") || !simpleReplacement.MatchString(strings.TrimSuffix(to, "*"))) {
		to = ""
	}
	return Change{from, to}
}

// Routes returns routes for the clients of r that change paths as the rule does, and refuse the paths for which that is impossible. Path
// holds patterns for whole paths, in r and in each resulting route without StripPath.
func (w *Rewrite) Routes(r configs.Route) (routes []configs.Route) {
	patterns, changed := r.Path, false
	if patterns == nil {
		patterns = []string{"/*"}
	}
	for _, pattern := range patterns {
		for _, c := range w.Changes(pattern) {
			changed = changed || c.To != c.From
			if !c.SwapsPrefix() || c.From == "/*" {
				routes = append(routes, c.route(r))
				continue
			}
			// A route that strips a directory also takes the directory's name without a slash, and redirects it unless AddPath lacks the slash too.
			name, swap := strings.TrimSuffix(c.From, "/*"), c.route(r)
			routes = slices.DeleteFunc(routes, func(r configs.Route) bool { return slices.Equal(slices.Concat(r.Path, r.ExactPath), []string{name}) })
			switch bare := w.change(name); {
			case !(Change{From: pattern}).includes(name), bare.To+"*" == c.To:
			case bare.To != "" && bare.To+"/*" == c.To:
				swap.AddPath = bare.To
			default:
				routes = append(routes, bare.route(r))
			}
			routes = append(routes, swap)
		}
	}
	if !changed {
		return []configs.Route{r}
	}
	return routes
}

// route returns r for the paths of the change.
func (c Change) route(r configs.Route) configs.Route {
	if r.Path = []string{c.From}; c.From == "/*" {
		r.Path = nil
	}
	switch {
	case c.To == c.From:
		return r
	case c.To == "":
		r.Refuse = true
		return r
	case !c.SwapsPrefix():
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
