package nginx

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/proxy/route"
)

// hostNames are the names of a server as patterns of mqedge. nginx looks for a host in the order of the first three fields.
type hostNames struct {
	exactOrLeading    []string // Exact names, and leading wildcards such as *.example.com.
	trailingWildcards []string // For example mail.*
	expressions       []string
	dotted            []string // Names written as .NAME, for which exactOrLeading has both NAME and *.NAME.
}

func (n hostNames) none() bool {
	return n.exactOrLeading == nil && n.trailingWildcards == nil && n.expressions == nil
}

func (n hostNames) all() []string {
	return slices.Concat(n.exactOrLeading, n.trailingWildcards, n.expressions)
}

// readHostNames converts server_name. It adds a note about each name that mqedge cannot compare as nginx does. See regexpRivalsOf.
func (im *importer) readHostNames(server *directive, rivals []*site) hostNames {
	var n hostNames
	for _, d := range server.named("server_name") {
		for _, name := range d.args {
			if !strings.HasPrefix(name, "~") {
				name = strings.ToLower(name)
			}
			rest, leadingDot := strings.CutPrefix(name, ".")
			beginning, trailingWildcard := strings.CutSuffix(name, ".*")
			switch {
			case name == "_" || name == "":
			case name[0] == '~':
				n.expressions = append(n.expressions, im.hostExpression(d, name, rivals)...)
			case strings.Contains(name, "$"):
				d.risk("mqedge cannot resolve the variable in %s, so clients of that name get the default server", convert.Quote(name))
			case trailingWildcard && convert.IsHost(beginning):
				n.trailingWildcards = append(n.trailingWildcards, name)
			case !convert.IsHost(strings.TrimPrefix(rest, "*.")):
				im.note(d, "%s is skipped, because it is not a valid host name", convert.Quote(name))
			case leadingDot:
				n.exactOrLeading, n.dotted = append(n.exactOrLeading, rest, "*."+rest), append(n.dotted, rest)
			default:
				n.exactOrLeading = append(n.exactOrLeading, name)
			}
		}
	}
	return n
}

// regexpRivalsOf returns the sites that could lose requests to s, because mqedge's * patterns may match more than a regular expression in
// its server_name. They are the default servers of its addresses, and later sites with a regular expression.
func (f families) regexpRivalsOf(s *site) (rivals []*site) {
	for _, sites := range [][]*site{f.ipv4, f.ipv6} {
		if !s.hasExpression() || !slices.Contains(sites, s) {
			continue
		}
		for i, other := range sites {
			isDefault := i == 0
			if other != s && (isDefault || other.server.order > s.server.order && other.hasExpression()) {
				rivals = append(rivals, other)
			}
		}
	}
	return rivals
}

func (s *site) hasExpression() bool {
	return slices.ContainsFunc(serverNames(s.server), func(name string) bool { return strings.HasPrefix(name, "~") })
}

func (im *importer) hostExpression(d *directive, name string, rivals []*site) []string {
	expression := name[1:]
	if strings.ToLower(expression) != expression { // nginx ignores case if the expression has capitals.
		expression = "(?i)" + expression
	}
	patterns, exact := convert.Patterns(expression, lowerCaseOnly)
	hasRules := func(s *site) bool { return !im.isUnrestricted(s) }
	switch {
	case patterns == nil || slices.ContainsFunc(patterns, func(p string) bool { return strings.ContainsAny(p, "/: ") }):
		d.risk("mqedge supports only * wildcards, which cannot express %s, so clients with such names get the default server",
			convert.Quote(name))
		return nil
	case exact || rivals == nil:
	case !slices.ContainsFunc(rivals, hasRules): // "Stricter" because the rivals lose requests. No client escapes an access rule.
		im.noteStricter(d, "%s becomes %s, because mqedge supports only * wildcards, so this site also gets some names that went to another "+
			"server", convert.Quote(name), convert.Quote(strings.Join(patterns, ", ")))
	default:
		d.risk("%s becomes %s, because mqedge supports only * wildcards, so this site also gets names that nginx sends elsewhere",
			convert.Quote(name), convert.Quote(strings.Join(patterns, ", ")))
	}
	return patterns
}

// unclaimedNames returns each site's exact names and leading wildcards, without those that nginx ignores because an earlier site has them.
// nginx ignores all of .NAME if either NAME or *.NAME is taken. sites must be in the order of the file.
func unclaimedNames(sites []*listenerSite) map[*listenerSite][]string {
	names, taken := map[*listenerSite][]string{}, map[string]bool{}
	for _, s := range sites {
		for _, name := range s.names.exactOrLeading {
			base := strings.TrimPrefix(name, "*.")
			conflicts := taken[name] || slices.Contains(s.names.dotted, base) && (taken[base] || taken["*."+base])
			if !conflicts {
				names[s] = append(names[s], name)
			}
		}
		for _, name := range names[s] {
			taken[name] = true
		}
	}
	return names
}

// hostGroup is a list of hosts whose requests go to one site.
type hostGroup struct {
	site  *listenerSite
	hosts []string
}

// hostGroups returns the hosts of sites in the order in which nginx looks for them. sites[0] is the default server and gets all unlisted
// hosts, so its names are listed only where another site's pattern could capture them.
func hostGroups(sites []*listenerSite) []hostGroup {
	inFile := slices.SortedFunc(slices.Values(sites), func(a, b *listenerSite) int { return cmp.Compare(a.server.order, b.server.order) })
	namesOf := unclaimedNames(inFile)
	var lowPriority []hostGroup // Trailing wildcards, longest first, and then regular expressions.
	for _, s := range inFile {
		for _, name := range s.names.trailingWildcards {
			lowPriority = append(lowPriority, hostGroup{s, []string{name}})
		}
	}
	slices.SortStableFunc(lowPriority, func(a, b hostGroup) int { return len(b.hosts[0]) - len(a.hosts[0]) })
	for _, s := range inFile {
		if s.names.expressions != nil {
			lowPriority = append(lowPriority, hostGroup{s, s.names.expressions})
		}
	}
	// The default server's groups at the end are redundant, because its catch-all routes follow.
	for len(lowPriority) > 0 && lowPriority[len(lowPriority)-1].site == sites[0] {
		lowPriority = lowPriority[:len(lowPriority)-1]
	}
	var patterns []string
	for _, s := range sites[1:] {
		patterns = slices.Concat(patterns, namesOf[s])
	}
	for _, g := range lowPriority {
		patterns = slices.Concat(patterns, g.hosts)
	}
	competingPatterns := route.NewPatterns(patterns)
	// Group exact names and leading wildcards by site, most specific first.
	var entries []convert.Entry[string]
	siteByKey := map[string]*listenerSite{}
	for _, s := range sites {
		to := s.groupingKey() // Only refused sites, which are interchangeable, share a key.
		siteByKey[to] = s
		for _, name := range namesOf[s] {
			// Match cannot tell that two wildcards overlap, as *.example.com and mail.* do.
			mayOverlapLowPriority := strings.HasPrefix(name, "*") && len(lowPriority) > 0
			if isDefault := s == sites[0]; !isDefault || competingPatterns.Match(name) || mayOverlapLowPriority {
				entries = append(entries, convert.Entry[string]{Key: name, To: to})
			}
		}
	}
	var all []hostGroup
	for _, group := range convert.NameGroups(entries) {
		g := hostGroup{site: siteByKey[group[0].To]}
		for _, e := range group {
			g.hosts = append(g.hosts, e.Key)
		}
		all = append(all, g)
	}
	// Append the low-priority groups, and merge neighbours for the same site.
	for _, g := range lowPriority {
		if last := len(all) - 1; last >= 0 && all[last].site.groupingKey() == g.site.groupingKey() {
			all[last].hosts = slices.Concat(all[last].hosts, g.hosts)
		} else {
			all = append(all, g)
		}
	}
	return all
}
