package haproxy

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/proxy/route"
)

// backendMap is the map with which a use_backend line chooses a backend.
type backendMap struct {
	from      *line
	sample    string
	byNetwork bool // It is a map_ip. Other maps compare text.
	entries   []convert.Entry[string]
	otherwise string // The backend for a value that is not in the map. It does not apply to clients without a value.
}

// mapRoute is a route for entries of a map, with the name of their backend.
type mapRoute struct {
	configs.Route
	backend string
}

var mapUse = regexp.MustCompile(`^%\[([^\]]+?),map(?:_(str|ip))?\(([^,()]+)(?:,([^,()]*))?\)\]$`)

// computedName begins the notes about a use_backend line whose backends the importer cannot find, or cannot write routes for.
const computedName = "this backend name is computed for each connection, which the importer supports only as one lookup in a readable " +
	"map of names or addresses, without a prefix, a suffix or a condition"

// readMap reads the map of a use_backend line that has no condition.
func (im *importer) readMap(l *line) (m backendMap, ok bool) {
	use := mapUse.FindStringSubmatch(l.arg(1))
	if use == nil || len(l.words) != 2 {
		return m, false
	}
	lines, err := patternLines(im.File(use[3]))
	if err != nil {
		return m, false
	}
	m = backendMap{from: l, sample: strings.ToLower(use[1]), byNetwork: use[2] == "ip", otherwise: use[4]}
	for _, text := range lines {
		end := strings.IndexAny(text+" ", " \t")
		m.entries = append(m.entries, convert.Entry[string]{Key: text[:end], To: strings.Trim(text[end:], " \t")})
	}
	return m, true
}

// namesOf returns the backends that a use_backend line can lead to.
func (im *importer) namesOf(l *line) []string {
	if !strings.Contains(l.arg(1), "%[") {
		return []string{l.arg(1)}
	}
	m, _ := im.readMap(l)
	names := []string{m.otherwise}
	for _, e := range m.entries {
		names = append(names, e.To)
	}
	return names
}

// computedRules returns the use_backend lines of a frontend for which the importer cannot tell to which backends they lead.
func (im *importer) computedRules(f *section) []*line {
	return slices.DeleteFunc(f.own("use_backend"), func(l *line) bool {
		_, isMap := im.readMap(l)
		return isMap || !strings.Contains(l.arg(1), "%[")
	})
}

// noteComputed adds a note to each computed rule of a frontend that is left out for lack of servers, because the rule may lead to some.
func (im *importer) noteComputed(f *section) {
	for _, l := range im.computedRules(f) {
		im.noteStricter(l, computedName+": write a use_backend rule for each backend, and import again")
	}
}

// mapped returns where clients go if a map chooses for them. HAProxy skips the later rules then, and uses fallback if the map names no
// backend.
func (r *ruleReader) mapped(l *line, later, fallback leading) leading {
	im := r.importer
	m, ok := im.readMap(l)
	if ok && r.lacksSample(l, m.sample, true) {
		return fallback
	}
	if !ok || !r.supports(m) {
		im.differs(later.rest != nil || later.routes != nil, l, computedName+", so these clients %s", later.name())
		return later
	}
	im.note(l, "the entries of the map are copied into the routes: import again after a change, because a route that you add "+
		"lacks the access rules of its backend")
	im.noteUnmatched(l, m.removeDuplicates())
	im.noteUnmatched(l, m.commented())

	c := r.comparisonOf(m.sample)
	rest := r.leadTo(l, mapRoute{convert.AnyClient(), m.otherwise}, fallback)
	var routes []mapRoute
	if m.ofAddresses() {
		routes = r.addressRoutes(m)
	} else {
		routes = im.nameRoutes(m, c, rest.to)
	}
	if mayLackValue := !m.ofAddresses() && c.key != "path"; mayLackValue && rest.to != fallback.rest {
		routes = append(routes, mapRoute{convert.TextRoute(c.key, []string{"*"}), m.otherwise})
		rest.to = fallback.rest
	}
	var d decision
	for _, each := range routes {
		d = append(d, r.leadTo(l, each, fallback))
	}
	return append(d, rest).leading()
}

// leadTo finds the backend of a route.
func (r *ruleReader) leadTo(l *line, m mapRoute, fallback leading) routed {
	b := r.importer.backends[m.backend]
	if b == nil {
		b = fallback.rest
	}
	if !r.serves(b) {
		if !hasComment(m.backend) { // Such an entry has its own note.
			r.noteRefused(l, m.backend)
		}
		m.Refuse, b = true, nil
	}
	return routed{Route: m.Route, to: b}
}

// reachedBackendRules returns the use_backend rules up to the first map that can be imported, and adds a note to each of the others.
func (r *ruleReader) reachedBackendRules() []*line {
	rules := r.frontend.own("use_backend")
	for i, l := range rules {
		if m, ok := r.importer.readMap(l); ok && (r.supports(m) || r.lacksSample(l, m.sample, true)) {
			for _, later := range rules[i+1:] {
				r.importer.note(later, "this rule never matched in HAProxy, because a map before it decides for all clients")
			}
			return rules[:i+1]
		}
	}
	return rules
}

// supports reports whether routes have a condition for the sample of a map.
func (r *ruleReader) supports(m backendMap) bool {
	return m.ofAddresses() || !m.byNetwork && textTest{key: r.comparisonOf(m.sample).key}.isRoutableIn(r.listener)
}

func (m *backendMap) ofAddresses() bool { return m.sample == "src" || m.sample == "src,lower" }

// removeDuplicates keeps the first entry for each key, and returns the others that name another backend.
func (m *backendMap) removeDuplicates() (hidden []unmatched) {
	first := map[string]string{}
	m.entries = slices.DeleteFunc(m.entries, func(e convert.Entry[string]) bool {
		to, again := first[e.Key]
		if !again {
			first[e.Key] = e.To
		} else if to != e.To {
			hidden = append(hidden, unmatched{e.Key + " " + e.To, "an earlier entry has the same key"})
		}
		return again
	})
	return hidden
}

// commented returns the entries that have more text after their backend.
func (m *backendMap) commented() (all []unmatched) {
	for _, e := range m.entries {
		if hasComment(e.To) {
			all = append(all, unmatched{e.Key + " " + e.To, "the rest of the line counts as part of the backend's name"})
		}
	}
	return all
}

func hasComment(backend string) bool { return strings.ContainsAny(backend, " \t#") }

// maxSpellings limits the patterns that the other spellings of its keys add to a map, so that the routes stay readable.
const maxSpellings = 1000

// nameRoutes returns the routes for a map of texts. others is the backend of clients without an entry, or nil.
func (im *importer) nameRoutes(m backendMap, c comparison, others *section) []mapRoute {
	var names []convert.Entry[string]
	var never []unmatched
	var oneSpelling []string
	for _, e := range m.entries {
		if why := c.neverMatches(e.Key); why != "" {
			never = append(never, unmatched{e.Key, why})
			continue
		}
		if !isPattern(c.key, e.Key) || strings.Contains(e.Key, "*") {
			im.noteLooser(m.from, "%s", skippedNote(e.Key))
			continue
		}
		spellings, _ := c.patterns(e.Key)
		if tooMany := len(spellings) > 1 && len(names) > maxSpellings; spellings == nil || tooMany {
			spellings = []string{e.Key}
			if im.backends[e.To] != others {
				oneSpelling = append(oneSpelling, e.Key)
			}
		}
		for _, spelling := range spellings {
			names = append(names, convert.Entry[string]{Key: spelling, To: e.To})
		}
	}
	im.noteUnmatched(m.from, never)
	im.noteOddHosts(m, c)
	if oneSpelling != nil {
		im.differs(others != nil, m.from, "mqedge matches %s case-sensitively, so other spellings of %s are treated as if they were not "+
			"in the map", c.key, firstOf(oneSpelling))
	}
	var routes []mapRoute
	for _, group := range convert.NameGroups(names) {
		routes = append(routes, mapRoute{convert.TextRoute(c.key, keysOf(group)), group[0].To})
	}
	return routes
}

// noteOddHosts adds notes about the host names of a map that HAProxy matches only in an unusual spelling.
func (im *importer) noteOddHosts(m backendMap, c comparison) {
	backends := map[string]string{}
	var odd []convert.Entry[string]
	for _, e := range m.entries {
		if c.oddSpelling(e.Key) && c.neverMatches(e.Key) == "" {
			odd = append(odd, e)
		} else {
			backends[e.Key] = e.To
		}
	}
	var alone []string
	for _, e := range odd {
		name := route.HostName(e.Key)
		if to, listed := backends[name]; !listed {
			backends[name], alone = e.To, append(alone, e.Key)
		} else if to != e.To {
			im.noteLooser(m.from, "the map has different backends for two spellings of %s, but mqedge sends both to the same one",
				convert.Quote(name))
		}
	}
	if alone != nil {
		im.note(m.from, oddHosts, firstOf(alone))
	}
}

func keysOf[K comparable](entries []convert.Entry[K]) (keys []K) {
	for _, e := range entries {
		keys = append(keys, e.Key)
	}
	return keys
}
