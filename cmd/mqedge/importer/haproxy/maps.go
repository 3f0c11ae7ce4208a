package haproxy

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/proxy/route"
)

// backendMap is the map with which a use_backend line chooses a backend.
type backendMap struct {
	line      *line
	sample    string // The value to look up, such as src or req.ssl_sni.
	isMapIP   bool   // map_ip compares networks. Other maps compare text.
	entries   []convert.Entry[string]
	otherwise string // The backend for a value that is not in the map. It does not apply to clients without a value.
}

// mapRoute is a route for entries of a map, with the name of their backend.
type mapRoute struct {
	configs.Route
	backend string
}

// maxMapLines is more than the configuration, into which the entries are copied, can hold.
const maxMapLines = 500_000

var mapUse = regexp.MustCompile(`^%\[([^\]]+?),map(?:_(str|ip))?\(([^,()]+)(?:,([^,()]*))?\)\]$`)

// computedNote begins the notes about a use_backend line whose backends the importer cannot find, or cannot write routes for.
const computedNote = "this backend name is computed for each connection, which the importer supports only as one lookup in a readable " +
	"map of names or addresses, without a prefix, a suffix or a condition"

// computesBackend reports whether the backend of a use_backend line is a log format, such as site_%[req.ssl_sni] or port_%fp.
func (l *line) computesBackend() bool { return strings.Contains(l.arg(1), "%") }

// readMap reads the map of a use_backend line that has no condition.
func (im *importer) readMap(l *line) (m backendMap, ok bool) {
	use := mapUse.FindStringSubmatch(l.arg(1))
	if use == nil || len(l.words) != 2 {
		return m, false
	}
	data, err := im.readList(use[3])
	if err = cmp.Or(err, checkLineCount(use[3], data, maxMapLines)); err != nil {
		im.note(l, "%v", err)
		return m, false
	}
	m = backendMap{line: l, sample: strings.ToLower(use[1]), isMapIP: use[2] == "ip", otherwise: use[4]}
	for _, text := range patternLines(data) {
		end := strings.IndexAny(text+" ", " \t")
		m.entries = append(m.entries, convert.Entry[string]{Key: text[:end], To: strings.Trim(text[end:], " \t")})
	}
	return m, true
}

func (im *importer) backendNames(l *line) []string {
	if !l.computesBackend() {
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
	return slices.DeleteFunc(f.ownLines("use_backend"), func(l *line) bool {
		_, isMap := im.readMap(l)
		return isMap || !l.computesBackend()
	})
}

// noteComputedBackendNames is for a frontend that seems to lack servers, because a computed name may hide them.
func (im *importer) noteComputedBackendNames(f *section) {
	for _, l := range im.computedRules(f) {
		im.noteStricter(l, computedNote+": write a use_backend rule for each backend, and import again")
	}
}

// applyMap returns the choice of backends for a line such as "use_backend %[req.ssl_sni,map(FILE)]". HAProxy ignores the rules after such a
// line, and uses fallback, the default_backend, if the map names no backend. If the map cannot be imported, applyMap returns later, the
// result of the rules after the line.
func (r *ruleReader) applyMap(l *line, later, fallback backendChoice) backendChoice {
	im := r.importer
	m, ok := im.readMap(l)
	if ok && r.mapSampleIsAlwaysEmpty(m) {
		return fallback
	}
	if !ok || !r.supports(m) {
		looserThanHAProxy := later.catchAll != nil || later.reversedRoutes != nil // Later rules serve the map's clients.
		im.noteLooserOrStricter(looserThanHAProxy, l, computedNote+", so these clients %s", later.describe())
		if later.catchAll == nil {
			r.frontend.refusedComputed = append(r.frontend.refusedComputed, l)
		}
		return later
	}
	im.noteUnmatched(l, m.removeDuplicates())
	im.noteUnmatched(l, m.commented())

	c := r.comparisonOf(m.sample)
	routeKey := c.key // Such as sni or path.
	backendIfUnlisted := r.resolveBackend(l, mapRoute{convert.AnyClient(), m.otherwise}, fallback).backend
	var routes []mapRoute
	if m.looksUpClientAddress() {
		routes = r.addressRoutes(m)
	} else {
		routes = im.nameRoutes(m, c, backendIfUnlisted)
	}
	// A client without any value, such as one without SNI, gets default_backend. If unlisted values go elsewhere, they need a route for "*".
	catchAll := backendIfUnlisted
	if mayLackValue := !m.looksUpClientAddress() && routeKey != "path"; mayLackValue && backendIfUnlisted != fallback.catchAll {
		routes = append(routes, mapRoute{convert.TextRoute(routeKey, []string{"*"}), m.otherwise})
		catchAll = fallback.catchAll
	}
	var list routeList
	for _, each := range routes {
		list = append(list, r.resolveBackend(l, each, fallback))
	}
	report := im.note
	refusesListed := slices.ContainsFunc(m.entries, func(e convert.Entry[string]) bool { return im.backends[e.To].isDisabledOrEmpty() })
	if isDenyList := refusesListed && backendIfUnlisted != nil; isDenyList {
		report = im.noteLooser
	}
	report(l, "the entries of the map are copied into the routes: import again after a change, because a route that you add "+
		"lacks the access rules of its backend")
	return append(list, backendRoute{Route: convert.AnyClient(), backend: catchAll}).backendChoice()
}

func (r *ruleReader) resolveBackend(l *line, m mapRoute, fallback backendChoice) backendRoute {
	b := r.importer.backends[m.backend]
	if b == nil {
		b = fallback.catchAll
	}
	if !r.canUse(b) {
		if !hasComment(m.backend) { // Such an entry has its own note.
			r.noteIfRefused(l, m.backend)
		}
		m.Refuse, b = true, nil
	}
	return backendRoute{Route: m.Route, backend: b}
}

// reachedBackendRules returns the use_backend rules up to the first map that can be imported, and adds a note to each of the others.
func (r *ruleReader) reachedBackendRules() []*line {
	rules := r.frontend.ownLines("use_backend")
	for i, l := range rules {
		if m, ok := r.importer.readMap(l); ok && (r.supports(m) || r.mapSampleIsAlwaysEmpty(m)) {
			for _, later := range rules[i+1:] {
				r.importer.note(later, "this rule never matched in HAProxy, because a map before it decides for all clients")
			}
			return rules[:i+1]
		}
	}
	return rules
}

func (r *ruleReader) mapSampleIsAlwaysEmpty(m backendMap) bool {
	const comparesWithValues = true // So a false boolean is not empty: it could match the key 0.
	return r.sampleIsAlwaysEmpty(m.line, m.sample, comparesWithValues)
}

// supports reports whether routes have a condition for the sample of a map.
func (r *ruleReader) supports(m backendMap) bool {
	if m.looksUpClientAddress() {
		return true
	}
	sampleTest := textTest{key: r.comparisonOf(m.sample).key}
	return !m.isMapIP && sampleTest.isRoutableIn(r.listener)
}

func (m *backendMap) looksUpClientAddress() bool { return m.sample == "src" || m.sample == "src,lower" }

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

// maxSpellings limits the patterns for upper and lower case variants of a map's keys, such as /ws and /WS, so that routes stay readable.
const maxSpellings = 1000

// nameRoutes returns the routes for a map of texts. others is the backend of clients without an entry, or nil.
func (im *importer) nameRoutes(m backendMap, c comparison, others *section) []mapRoute {
	var names []convert.Entry[string]
	var never []unmatched
	var exactCaseKeys []string
	for _, e := range m.entries {
		if why := c.neverMatches(e.Key); why != "" {
			never = append(never, unmatched{e.Key, why})
			continue
		}
		wouldBecomeWildcard := strings.Contains(e.Key, "*")
		if !isValidRouteValue(c.key, e.Key) || wouldBecomeWildcard {
			im.noteLooser(m.line, "%s", skippedNote(e.Key))
			continue
		}
		spellings, _ := c.patterns(e.Key)
		if tooMany := len(spellings) > 1 && len(names) > maxSpellings; spellings == nil || tooMany {
			spellings = []string{e.Key}
			if im.backends[e.To] != others {
				exactCaseKeys = append(exactCaseKeys, e.Key)
			}
		}
		for _, spelling := range spellings {
			names = append(names, convert.Entry[string]{Key: spelling, To: e.To})
		}
	}
	im.noteUnmatched(m.line, never)
	im.noteOddHosts(m, c)
	if exactCaseKeys != nil {
		im.noteLooserOrStricter(others != nil, m.line,
			"mqedge matches %s case-sensitively, so other spellings of %s are treated as if they were not "+
				"in the map", c.key, firstOf(exactCaseKeys))
	}
	var routes []mapRoute
	for _, group := range convert.NameGroups(names) {
		routes = append(routes, mapRoute{convert.TextRoute(c.key, keysOf(group)), group[0].To})
	}
	return routes
}

// noteOddHosts adds notes about keys such as "Example.com" or "example.com.". HAProxy matches only that spelling, but mqedge matches all.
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
	var onlyOddlySpelled []string
	for _, e := range odd {
		name := route.HostName(e.Key)
		if to, listed := backends[name]; !listed {
			backends[name], onlyOddlySpelled = e.To, append(onlyOddlySpelled, e.Key)
		} else if to != e.To {
			im.noteLooser(m.line, "the map has different backends for two spellings of %s, but mqedge sends both to the same one",
				convert.Quote(name))
		}
	}
	if onlyOddlySpelled != nil {
		im.note(m.line, oddHostNote, firstOf(onlyOddlySpelled))
	}
}

func keysOf[K comparable](entries []convert.Entry[K]) (keys []K) {
	for _, e := range entries {
		keys = append(keys, e.Key)
	}
	return keys
}
