package nginx

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/proxy/route"
)

// hostNames are the names of a server as patterns of mqedge. nginx looks for a host in this order.
type hostNames struct {
	plain       []string // and those that begin with *.
	beginnings  []string // such as mail.*
	expressions []string
	dotted      []string // written as .NAME; plain has both NAME and *.NAME for these
}

func (n hostNames) none() bool { return n.plain == nil && n.beginnings == nil && n.expressions == nil }

func (n hostNames) all() []string { return slices.Concat(n.plain, n.beginnings, n.expressions) }

// readHostNames converts server_name. It adds a note about each name that mqedge cannot compare as nginx does. See rivalsOf.
func (im *importer) readHostNames(server *directive, rivals []*site) hostNames {
	var n hostNames
	for _, d := range server.named("server_name") {
		for _, name := range d.args {
			if !strings.HasPrefix(name, "~") {
				name = strings.ToLower(name)
			}
			rest, both := strings.CutPrefix(name, ".")
			beginning, begins := strings.CutSuffix(name, ".*")
			switch {
			case name == "_" || name == "":
			case name[0] == '~':
				n.expressions = append(n.expressions, im.hostExpression(d, name, rivals)...)
			case strings.Contains(name, "$"):
				d.risk("mqedge cannot resolve the variable in %s, so clients of that name get the default server", convert.Quote(name))
			case begins && convert.IsHost(beginning):
				n.beginnings = append(n.beginnings, name)
			case !convert.IsHost(strings.TrimPrefix(rest, "*.")):
				im.note(d, "%s is skipped, because it is not a valid host name", convert.Quote(name))
			case both:
				n.plain, n.dotted = append(n.plain, rest, "*."+rest), append(n.dotted, rest)
			default:
				n.plain = append(n.plain, name)
			}
		}
	}
	return n
}

// rivalsOf returns the sites from which a widened regular expression of s could take names: the default servers of its addresses, and
// later sites with an expression.
func (f families) rivalsOf(s *site) (rivals []*site) {
	for _, sites := range [][]*site{f.ipv4, f.ipv6} {
		if !s.hasExpression() || !slices.Contains(sites, s) {
			continue
		}
		for i, other := range sites {
			if other != s && (i == 0 || other.server.order > s.server.order && other.hasExpression()) {
				rivals = append(rivals, other)
			}
		}
	}
	return rivals
}

func (s *site) hasExpression() bool {
	return slices.ContainsFunc(s.server.named("server_name"), func(d *directive) bool {
		return slices.ContainsFunc(d.args, func(name string) bool { return strings.HasPrefix(name, "~") })
	})
}

// hostExpression returns patterns for a regular expression.
func (im *importer) hostExpression(d *directive, name string, rivals []*site) []string {
	expression := name[1:]
	if strings.ToLower(expression) != expression { // then nginx ignores case
		expression = "(?i)" + expression
	}
	patterns, exact := convert.Patterns(expression, true)
	switch {
	case patterns == nil || slices.ContainsFunc(patterns, func(p string) bool { return strings.ContainsAny(p, "/: ") }):
		d.risk("mqedge supports only * wildcards, which cannot express %s, so clients with such names get the default server",
			convert.Quote(name))
		return nil
	case exact || rivals == nil:
	case !slices.ContainsFunc(rivals, func(s *site) bool { return !im.isOpen(s) }):
		im.noteStricter(d, "%s becomes %s, because mqedge supports only * wildcards, so this site also gets some names that went to another "+
			"server", convert.Quote(name), convert.Quote(strings.Join(patterns, ", ")))
	default:
		d.risk("%s becomes %s, because mqedge supports only * wildcards, so this site also gets names that nginx sends elsewhere",
			convert.Quote(name), convert.Quote(strings.Join(patterns, ", ")))
	}
	return patterns
}

// unclaimedNames returns the plain names of sites, which are in the order of the file, without those that nginx ignores because an
// earlier site has them. It ignores all of .NAME if either NAME or *.NAME is taken.
func unclaimedNames(sites []*member) map[*member][]string {
	names, taken := map[*member][]string{}, map[string]bool{}
	for _, s := range sites {
		for _, name := range s.names.plain {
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
	site  *member
	hosts []string
}

// hostGroups returns the hosts of sites in the order in which nginx looks for them. The first site gets all other hosts, so its names are only there if they would
// go elsewhere.
func hostGroups(sites []*member) []hostGroup {
	inFile := slices.SortedFunc(slices.Values(sites), func(a, b *member) int { return cmp.Compare(a.server.order, b.server.order) })
	plain := unclaimedNames(inFile)
	var later []hostGroup // one for each name
	for _, s := range inFile {
		for _, name := range s.names.beginnings {
			later = append(later, hostGroup{s, []string{name}})
		}
	}
	slices.SortStableFunc(later, func(a, b hostGroup) int { return len(b.hosts[0]) - len(a.hosts[0]) })
	for _, s := range inFile {
		if s.names.expressions != nil {
			later = append(later, hostGroup{s, s.names.expressions})
		}
	}
	for len(later) > 0 && later[len(later)-1].site == sites[0] {
		later = later[:len(later)-1]
	}
	var patterns []string
	for _, s := range sites[1:] {
		patterns = slices.Concat(patterns, plain[s])
	}
	for _, g := range later {
		patterns = slices.Concat(patterns, g.hosts)
	}
	others := route.NewPatterns(patterns)
	var entries []convert.Entry[string]
	keys := map[string]*member{}
	for _, s := range sites {
		to := s.key()
		keys[to] = s
		for _, name := range plain[s] {
			if s != sites[0] || others.Match(name) || strings.HasPrefix(name, "*") && len(later) > 0 {
				entries = append(entries, convert.Entry[string]{Key: name, To: to})
			}
		}
	}
	var all []hostGroup
	for _, group := range convert.NameGroups(entries) {
		g := hostGroup{site: keys[group[0].To]}
		for _, e := range group {
			g.hosts = append(g.hosts, e.Key)
		}
		all = append(all, g)
	}
	for _, g := range later {
		if last := len(all) - 1; last >= 0 && all[last].site.key() == g.site.key() {
			all[last].hosts = slices.Concat(all[last].hosts, g.hosts)
		} else {
			all = append(all, g)
		}
	}
	return all
}
