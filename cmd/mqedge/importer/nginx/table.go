package nginx

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// table collects the entries of a map or geo by type, and turns them into choices: route conditions, each with its value.
//
// A note only informs. A risk means that mqedge could admit clients that nginx refuses, so servers that use the table are left out.
// An inexactKey marks a route as too wide (whyWider) or case-sensitive (routeKey), and later becomes a note or a risk.
type table struct {
	*importer
	routeKey string   // What a map's keys are compared with: source, port, sni, client_id or username.
	ipv4     ipv4Form // The forms that an IPv4 address can have in the variable.

	ports             []choice
	networks          []convert.Entry[netip.Prefix]
	names             []convert.Entry[string]
	trailingWildcards []convert.Entry[string] // For example mail.*
	expressions       []choice
	emptyKey          *choice // The entry with the key "", or nil.
	fallback          choice
	firstEntry        map[string]*directive // By value.
}

func (t *table) readGeo(d *directive) {
	networks, others := d.networks()
	for _, e := range others {
		t.skipWithRisk(e, "%s is not an address or a range", convert.Quote(e.name))
	}
	for _, n := range networks {
		to := n.entry.args[0]
		t.firstEntry[to] = cmp.Or(t.firstEntry[to], n.entry)
		if n.entry.name == "default" {
			t.fallback = t.fallback.withValueOf(n.entry, d)
		} else {
			t.networks = append(t.networks, convert.Entry[netip.Prefix]{Key: n.prefix, To: to})
		}
	}
	// Report the skipped entries now. Without them the server may have no upstream, and its deferred notes would never appear.
	for _, e := range d.block {
		t.addDeferredNotes(e)
	}
}

func (t *table) readMap(d *directive) {
	hostnames := slices.ContainsFunc(d.block, func(e *directive) bool { return e.name == "hostnames" && len(e.args) == 0 })
	for _, e := range d.entries() {
		to, name := e.args[0], unescape(e.name)
		t.firstEntry[to] = cmp.Or(t.firstEntry[to], e)
		switch {
		case name == "default":
			t.fallback = t.fallback.withValueOf(e, d)
		case t.routeKey == "source":
			t.readAddress(e, name, to)
		case t.routeKey == "port":
			if n, ok := convert.Number(name); ok && n > 0 && name[0] != '0' {
				t.ports = append(t.ports, choice{conditions: convert.AnyClient(), port: n, value: to, from: e})
			} else {
				t.skipWithRisk(e, "%s is not a port", convert.Quote(name))
			}
		case name == "":
			t.emptyKey = &choice{conditions: convert.AnyClient(), value: to, from: e}
		case name[0] == '~':
			t.readExpression(e, name, to)
		default:
			t.readName(e, strings.TrimPrefix(name, `\`), to, hostnames)
		}
	}
}

func (t *table) skipWithRisk(e *directive, format string, args ...any) {
	e.risk(format+", so its clients get the next matching entry, or the default", args...)
}

// impossible reports whether no client sends such a text. Client ids and user names can have any characters.
func (t *table) impossible(text string) bool {
	return t.routeKey == "sni" && strings.ContainsAny(text, "/: ")
}

// readAddress reads a key of a map of addresses. Unlike geo, a map knows no networks.
func (t *table) readAddress(e *directive, name, to string) {
	name = strings.ToLower(name)
	isPattern := strings.HasPrefix(name, "~") || has(e.parent, "hostnames") && strings.Trim(name, "*.") != name
	switch client, ok := clientWithAddress(strings.TrimPrefix(name, `\`), t.ipv4); {
	case ok:
		t.networks = append(t.networks, convert.Entry[netip.Prefix]{Key: client, To: to})
	case isPattern || name == "": // The variable is empty if a PROXY header names no client.
		t.skipWithRisk(e, "%s is not an address or a range", convert.Quote(name))
	default:
		t.note(e, "this entry never matches, so it is skipped: %s; geo instead of map would compare addresses and networks",
			whyNoAddress(name))
	}
}

// readName reads a key that is not a regular expression. With "hostnames;" in the map, .NAME, *.NAME and NAME.* are wildcards.
func (t *table) readName(e *directive, name, to string, hostnames bool) {
	if t.routeKey == "sni" {
		name = strings.ToLower(name)
	}
	domain, leadingDot := strings.CutPrefix(name, ".")
	beginning, trailingWildcard := strings.CutSuffix(name, ".*")
	plain := strings.TrimPrefix(name, "*.")
	starInClientIDOrUsername := strings.Contains(name, "*") && !hostnames && t.routeKey != "sni"
	starInHostName := strings.Contains(plain, "*") || plain != name && !hostnames
	switch {
	case convert.Misencoded(name): // A client can send these bytes, but no route can match them.
		t.skipWithRisk(e, "%s is not valid UTF-8", convert.Quote(name))
	case hostnames && leadingDot && !strings.Contains(domain, "*"):
		t.names = append(t.names, convert.Entry[string]{Key: domain, To: to}, convert.Entry[string]{Key: "*." + domain, To: to})
	case hostnames && trailingWildcard && !strings.Contains(beginning, "*"):
		t.trailingWildcards = append(t.trailingWildcards, convert.Entry[string]{Key: name, To: to})
	case starInClientIDOrUsername:
		t.reportLiteralStar(e, to)
	case leadingDot && !hostnames && t.routeKey == "sni" && convert.IsHost(domain):
		t.note(e, "this entry never matches a host name: a leading dot stands for subdomains only with `hostnames;` in the map")
		t.names = append(t.names, convert.Entry[string]{Key: name, To: to})
	case starInHostName: // This * is no wildcard either, but no real host name contains one.
		t.note(e, "skipped, because nginx compares this entry literally, so no client matches it; `hostnames;` in the map would make * a "+
			"wildcard")
	case strings.ContainsFunc(name, convert.Control) || t.impossible(name):
		t.note(e, "skipped, because no client can send this name")
	default:
		t.names = append(t.names, convert.Entry[string]{Key: name, To: to})
	}
}

// reportLiteralStar reports a client id or a user name with a *, which a route cannot match literally.
func (t *table) reportLiteralStar(e *directive, to string) {
	const text = "in nginx this * never matches as a wildcard, but in a route it would, so this entry is skipped, " +
		"and a client with exactly this %s gets the next matching entry, or the default"
	if t.leadsNowhere(to) { // The entry refuses its client, so skipping it may admit that client.
		e.risk(text, t.routeKey)
	} else {
		t.noteStricter(e, text, t.routeKey)
	}
}

func (t *table) readExpression(e *directive, name, to string) {
	var inexact []inexactKey
	patterns, exact := convert.Patterns(expressionOf(name), t.routeKey == "sni")
	if patterns == nil && t.routeKey != "sni" {
		// A ~* expression needs a pattern for each mix of upper and lower case, which may be too many. Retry with just two spellings.
		patterns, exact = lowerAndWrittenPatterns(expressionOf(name))
		inexact = append(inexact, inexactKey{from: e.parent, routeKey: t.routeKey})
	}
	if patterns == nil || slices.ContainsFunc(patterns, t.impossible) {
		t.skipWithRisk(e, "mqedge supports only * wildcards, which cannot express this regular expression")
		return
	}
	listed := convert.Quote(strings.Join(patterns, ", "))
	switch {
	case !exact:
		inexact = append(inexact, inexactKey{from: e, whyWider: "mqedge supports only * wildcards, so this becomes " + listed})
	case t.routeKey == "sni" && lacksLowerCasePattern(patterns):
		inexact = append(inexact, inexactKey{from: e, whyWider: "in nginx this never matches a name in lower case, but mqedge ignores " +
			"the case of " + listed})
	}
	if last := len(t.expressions) - 1; last >= 0 && t.expressions[last].value == to { // Merge neighbours with the same value.
		patterns = append(patternsOf(t.routeKey, t.expressions[last].conditions), patterns...)
		inexact = append(t.expressions[last].inexact, inexact...)
		t.expressions = t.expressions[:last]
	}
	t.expressions = append(t.expressions, choice{conditions: convert.TextRoute(t.routeKey, patterns), value: to, from: e, inexact: inexact})
}

func patternsOf(key string, r configs.Route) []string {
	return map[string][]string{"sni": r.SNI, "client_id": r.ClientID, "username": r.Username}[key]
}

// choices returns the entries in the order in which nginx looks for them.
func (t *table) choices() []choice {
	all := t.ports
	for _, group := range convert.NetworkGroups(t.networks) {
		r := convert.AnyClient()
		for _, e := range group {
			r.Source = append(r.Source, e.Key)
		}
		all = append(all, choice{conditions: r, value: group[0].To, from: t.firstEntry[group[0].To]})
	}
	slices.SortStableFunc(t.trailingWildcards, func(a, b convert.Entry[string]) int { return len(b.Key) - len(a.Key) })
	groups := convert.NameGroups(t.names)
	for _, e := range t.trailingWildcards {
		groups = append(groups, []convert.Entry[string]{e})
	}
	for _, group := range groups {
		var names []string
		for _, e := range group {
			names = append(names, e.Key)
		}
		c := choice{conditions: convert.TextRoute(t.routeKey, names), value: group[0].To, from: t.firstEntry[group[0].To]}
		if t.routeKey != "sni" && slices.ContainsFunc(names, hasLetters) { // A map ignores case, but these routes do not.
			c.inexact = []inexactKey{{from: c.from.parent, routeKey: t.routeKey}}
		}
		all = append(all, c)
	}
	all = append(all, t.expressions...)
	if t.emptyKey != nil && t.emptyKey.value != t.fallback.value {
		// No route can match an absent name, but * matches every other name. So nginx's default becomes a route for *, and the entry
		// for "" becomes the default. A default that refuses is reported as a risk instead.
		if defaultRefuses := t.fallback.value == ""; !defaultRefuses {
			t.fallback.conditions = convert.TextRoute(t.routeKey, []string{"*"})
			all = append(all, t.fallback)
		} else {
			t.emptyKey.from.risk("nginx serves only the clients that send no name, but mqedge also sends those with an unknown name to %s",
				convert.Quote(t.emptyKey.value))
		}
		return append(all, *t.emptyKey)
	}
	return append(all, t.fallback)
}
