package haproxy

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

var (
	backReference = regexp.MustCompile(`\\(\d)`)
	substitution  = regexp.MustCompile(`^%\[path,regsub\(([^,()]+),([^,()\\]*)\)\]$`)
)

// rewriteOf translates a line with set-path or replace-path. It returns nil for other lines, and if routes cannot do what the line does.
func rewriteOf(l *line) *convert.Rewrite {
	args, _ := cutCondition(l.from(2))
	switch {
	case l.begins("http-request", "replace-path") && len(args) == 2 && !strings.Contains(args[1], "$"):
		return convert.NewRewrite(args[0], backReference.ReplaceAllString(args[1], "$$$1"))
	case l.begins("http-request", "set-path") && len(args) == 1:
		switch m := substitution.FindStringSubmatch(args[0]); {
		case m == nil && strings.Contains(args[0], "$"), m != nil && strings.Contains(m[2], "$"): // It does not name a group here.
		case m == nil:
			return convert.NewRewrite("(.*)", strings.ReplaceAll(args[0], "%[path]", "$1"))
		case strings.HasSuffix(m[1], "$") || strings.HasSuffix(m[1], ".*"):
			return convert.NewRewrite(m[1], m[2])
		default:
			return convert.NewRewrite(m[1]+"(.*)", m[2]+"$1")
		}
	}
	return nil
}

// rewrites reports whether a section changes requests in a way that mqedge cannot.
func (s *section) rewrites() bool {
	return slices.ContainsFunc(s.lines, func(l *line) bool { return changesRequests(l) && rewriteOf(l) == nil })
}

// before returns the decision for requests whose path a line changes before d looks at it. Its routes have the paths that clients send.
// ok is false if routes cannot express that.
func (d decision) before(l *line) (earlier decision, ok bool) {
	changes := []convert.Change{{From: "/*", To: "/"}} // If no route compares paths, the new path does not matter.
	if slices.ContainsFunc(d, func(r routed) bool { return r.Path != nil }) {
		changes = rewriteOf(l).Changes("/*")
	}
	for _, c := range changes {
		from := convert.AnyClient()
		if c.From != "/*" {
			from.Path = []string{c.From}
		}
		if c.To == "" {
			from.Refuse = true
			earlier = append(earlier, routed{Route: from, rewrites: []*line{l}})
			continue
		}
		for _, r := range d {
			switch {
			case r.Path == nil || includes(r.Path, c.To):
				r.Path = from.Path
			case slices.ContainsFunc(r.Path, func(p string) bool { return overlapInPart(p, c.To) }):
				return nil, false
			default:
				if r.Path = origins(c, r.Path); r.Path == nil {
					continue
				}
			}
			if !r.Refuse {
				r.rewrites = append([]*line{l}, r.rewrites...)
			}
			earlier = append(earlier, r)
		}
	}
	return earlier.simplified(), true
}

// origins returns the patterns that a change turns into those of the given ones that lie within its result.
func origins(c convert.Change, patterns []string) (all []string) {
	to, wild := strings.CutSuffix(c.To, "*")
	for _, p := range patterns {
		if rest, within := strings.CutPrefix(p, to); wild && within {
			all = append(all, strings.TrimSuffix(c.From, "*")+rest)
		}
	}
	return all
}

// changePaths replaces each route whose requests get another path by routes with strip_path and add_path.
func (im *importer) changePaths(routes decision) (all decision) {
	noted := map[string]bool{} // One note is enough for all spellings of a path.
	for i, r := range routes {
		if r.rewrites == nil {
			all = append(all, r)
			continue
		}
		l := r.rewrites[0]
		if len(r.rewrites) > 1 {
			im.noteLooser(r.rewrites[1], "mqedge cannot change a path a second time, so clients can reach other paths of the endpoints")
		}
		original, changed := r.Route, []configs.Route{r.Route}
		if !r.Refuse {
			changed = rewriteOf(l).Routes(r.Route)
		}
		for _, r.Route = range changed {
			if r.Refuse {
				r.RequestHeaders = nil
				if key := im.Origin(l.place()) + strings.ToLower(at(r.Path, 0)); !noted[key] {
					noted[key] = true
					im.NoteRefusedPaths(l.place(), rewriteOf(l), r.Route)
				}
			}
			if r.StripPath && r.Path != nil && original.Path != nil && !includes(original.Path, r.Path...) {
				all = append(all, im.changePaths(routes[i+1:].withoutSlash(r.Route))...)
			}
			all = append(all, r)
		}
	}
	return all
}

// withoutSlash returns the routes of d for /app, which a route that strips /app/ would otherwise take away from them. It stops at a refusal,
// because that would hold for /app/ too.
func (d decision) withoutSlash(strip configs.Route) decision {
	bare, _ := d.within(strip)
	if i := slices.IndexFunc(bare, func(r routed) bool { return r.Refuse }); i >= 0 {
		bare = bare[:i]
	}
	return bare.simplified()
}
