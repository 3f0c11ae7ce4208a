package haproxy

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs/convert"
)

// stripRules match the usual ways to remove a prefix from the path. Their first group is the prefix.
var stripRules = []*regexp.Regexp{
	regexp.MustCompile(`^replace-path \^?((?:/[\w-]+)+)(?:/\??\(\.\*\)\$? /\\1|\(/?\.\*\)\$? \\1|\(/(?:\)\?|\|\$\))\(\.\*\)\$? /\\2)$`),
	regexp.MustCompile(`^set-path %\[path,regsub\(\^((?:/[\w-]+)+)(?:/\??,/|,)\)\]$`),
}

// strips returns the line by which a backend removes a prefix from all paths, and that prefix. There is none if later rules would see the
// changed path, since routes see the original one.
func (s *section) strips() (*line, string) {
	i := slices.IndexFunc(s.lines, changesRequests)
	if i < 0 || s.kind == "frontend" || s.own("use_backend") != nil || s.own("redirect") != nil {
		return nil, ""
	}
	if slices.ContainsFunc(s.lines[i+1:], func(l *line) bool {
		_, condition := cutCondition(l.words)
		return changesRequests(l) || l.begins("http-request") && condition != nil
	}) {
		return nil, ""
	}
	args, condition := cutCondition(s.lines[i].from(1))
	for _, rule := range stripRules {
		m := rule.FindStringSubmatch(strings.Join(args, " "))
		if m != nil && slices.Contains([]string{"", "if { path_beg " + m[1] + " }", "if { path_beg " + m[1] + "/ }"}, strings.Join(condition, " ")) {
			return s.lines[i], m[1]
		}
	}
	return nil, ""
}

// rewrites reports whether a section changes requests in a way that mqedge cannot.
func (s *section) rewrites() bool {
	strip, _ := s.strips()
	return strip == nil && slices.ContainsFunc(s.lines, changesRequests)
}

// stripped puts a route with strip_path before each one whose backend removes a prefix.
func (im *importer) stripped(routes decision) decision {
	var all decision
	for _, r := range routes {
		if r.Refuse {
			all = append(all, r)
			continue
		}
		switch l, prefix := r.to.strips(); {
		case l == nil:
		case r.Path == nil || includes(r.Path, prefix+"/*"):
			strip := r
			strip.Path, strip.StripPath = []string{prefix}, true
			all = append(all, strip)
			if r.Path != nil && includes([]string{prefix, prefix + "/*"}, r.Path...) {
				continue
			}
		case slices.ContainsFunc(r.Path, func(p string) bool { return strings.HasPrefix(p, prefix) || overlapInPart(p, prefix+"/*") }):
			im.stricter(l, "strip_path can only remove the whole path of a route, so requests for %s keep their prefix",
				convert.Quote(strings.Join(r.Path, ", ")))
		}
		all = append(all, r)
	}
	return all
}
