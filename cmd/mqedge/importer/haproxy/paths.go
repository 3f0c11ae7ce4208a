package haproxy

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

var (
	backReference  = regexp.MustCompile(`\\(\d)`)
	regsubArgument = regexp.MustCompile(`^%\[path,regsub\(([^,()]+),([^,()\\]*)\)\]$`) // Such as %[path,regsub(^/old,/new)].
)

// rewriteOf translates a line with set-path or replace-path. It returns nil for other lines, and if routes cannot do what the line does.
func rewriteOf(l *line) *convert.Rewrite {
	args, _ := cutCondition(l.from(2))
	switch {
	case l.begins("http-request", "replace-path") && len(args) == 2 && !strings.Contains(args[1], "$"):
		return convert.NewRewrite(args[0], backReference.ReplaceAllString(args[1], "$$$1"))
	case l.begins("http-request", "set-path") && len(args) == 1:
		regsub := regsubArgument.FindStringSubmatch(args[0])
		expression, replacement := wordAt(regsub, 1), wordAt(regsub, 2)
		switch {
		case regsub == nil && strings.Contains(args[0], "$"), strings.Contains(replacement, "$"): // NewRewrite would read $ as a group.
		case regsub == nil:
			return convert.NewRewrite("(.*)", strings.ReplaceAll(args[0], "%[path]", "$1"))
		case strings.HasSuffix(expression, "$") || strings.HasSuffix(expression, ".*"):
			return convert.NewRewrite(expression, replacement)
		default: // regsub keeps the text after the match, whereas a Rewrite replaces the whole path.
			return convert.NewRewrite(expression+"(.*)", replacement+"$1")
		}
	}
	return nil
}

func (s *section) hasUnsupportedRewrite() bool {
	return slices.ContainsFunc(s.lines, func(l *line) bool { return changesRequests(l) && rewriteOf(l) == nil })
}

// forPathsBeforeRewrite converts the routes of the rules after a rewrite line. Those rules test the new path, but mqedge's routes see the
// path that the client sent. So if l turns /old/* into /new/*, a route for /new/a becomes a route for /old/a. ok is false if routes cannot
// express the result.
func (list routeList) forPathsBeforeRewrite(l *line) (routes routeList, ok bool) {
	const allPaths, dummyPath = "/*", "/"
	changes := []convert.Change{{From: allPaths, To: dummyPath}} // The new path matters only if a route tests it.
	if slices.ContainsFunc(list, func(r backendRoute) bool { return r.Path != nil }) {
		changes = rewriteOf(l).Changes(allPaths) // One for each group of paths that l treats alike.
	}
	for _, c := range changes {
		from := convert.AnyClient()
		if c.From != allPaths {
			from.Path = []string{c.From}
		}
		if inexpressible := c.To == ""; inexpressible {
			from.Refuse = true
			routes = append(routes, backendRoute{Route: from, rewrites: []*line{l}})
			continue
		}
		for _, r := range list {
			switch {
			case r.Path == nil || includes(r.Path, c.To): // r matches all the new paths.
				r.Path = from.Path
			case slices.ContainsFunc(r.Path, func(p string) bool { return overlapInPart(p, c.To) }):
				return nil, false // As for /*.php and /new/*: the pattern has no prefix to swap back.
			default: // Each pattern is within c.To, like /new/a, or outside it.
				if r.Path = clientPatterns(c, r.Path); r.Path == nil {
					continue
				}
			}
			if !r.Refuse {
				r.rewrites = append([]*line{l}, r.rewrites...)
			}
			routes = append(routes, r)
		}
	}
	return routes.simplified(), true
}

// clientPatterns maps patterns for the rewritten path back to patterns for the client's path. It drops those that c cannot produce.
func clientPatterns(c convert.Change, patterns []string) (all []string) {
	to, wild := strings.CutSuffix(c.To, "*")
	for _, p := range patterns {
		if rest, within := strings.CutPrefix(p, to); wild && within {
			all = append(all, strings.TrimSuffix(c.From, "*")+rest)
		}
	}
	return all
}

// changePaths replaces each route whose requests get another path by routes with strip_path and add_path.
//
// One case needs extra routes. Suppose that HAProxy sends /app/* to backend a without the prefix /app, and all other paths to backend b.
// mqedge strips exactly the route's path, so that path must be /app, which also matches a request for just /app. HAProxy sends that request
// to b. So the result is: exactly /app to b, then /app and everything below it to a, then the rest to b.
func (im *importer) changePaths(routes routeList) (all routeList) {
	noted := map[string]bool{} // /ws and /WS share one note.
	for i, r := range routes {
		if r.rewrites == nil {
			all = append(all, r)
			continue
		}
		l := r.rewrites[0]
		if len(r.rewrites) > 1 {
			im.noteLooser(r.rewrites[1], "mqedge cannot change a path a second time, so clients can reach other paths of the endpoints")
		}
		original, replacements := r.Route, []configs.Route{r.Route}
		if !original.Refuse {
			replacements = rewriteOf(l).Routes(original) // These refuse the paths whose rewrite no route can express.
		}
		for _, replacement := range replacements {
			r.Route = replacement
			if replacement.Refuse {
				r.RequestHeaders = nil
				if key := im.Origin(l.place()) + strings.ToLower(wordAt(r.Path, 0)); !noted[key] {
					noted[key] = true
					im.NoteRefusedPaths(l.place(), rewriteOf(l), r.Route)
				}
			}
			stripsPrefix := r.StripPath && r.Path != nil
			matchesMoreThanHAProxy := stripsPrefix && original.Path != nil && !includes(original.Path, r.Path...)
			if matchesMoreThanHAProxy { // The later routes decide about the bare prefix, so copies of them go first.
				laterRoutes := routes[i+1:].forBareDirectory(replacement)
				all = append(all, im.changePaths(laterRoutes)...)
			}
			all = append(all, r)
		}
	}
	return all
}

// forBareDirectory returns copies of the routes that match only the path of stripRoute, such as /app, and nothing below it.
//
// It stops at the first route that refuses, because mqedge cannot refuse /app without refusing /app/ too. So where HAProxy refuses /app,
// mqedge serves it like /app/, and the import does not report that difference.
func (list routeList) forBareDirectory(stripRoute configs.Route) routeList {
	bare, _ := list.narrowedTo(stripRoute)
	if i := slices.IndexFunc(bare, func(r backendRoute) bool { return r.Refuse }); i >= 0 {
		bare = bare[:i]
	}
	return bare.simplified()
}
