package nginx

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// table collects the entries of a map or geo.
type table struct {
	*importer
	key  string   // what they are compared with
	ipv4 ipv4Form // The forms that an IPv4 address can have in the variable.

	ports       []choice
	networks    []convert.Entry[netip.Prefix]
	names       []convert.Entry[string]
	beginnings  []convert.Entry[string] // such as mail.*
	expressions []choice
	without     *choice // for clients that send no text
	rest        choice
	from        map[string]*directive // the first entry for each value
}

func (t *table) readGeo(d *directive) {
	networks, others := d.networks()
	for _, e := range others {
		t.skip(e, "%s is not an address or a range", convert.Quote(e.name))
	}
	for _, n := range networks {
		to := n.entry.args[0]
		t.from[to] = cmp.Or(t.from[to], n.entry)
		if n.entry.name == "default" {
			t.rest = t.rest.leadingTo(n.entry, d)
		} else {
			t.networks = append(t.networks, convert.Entry[netip.Prefix]{Key: n.prefix, To: to})
		}
	}
	for _, e := range d.block { // The server gets no audit if these entries were its only way to an upstream.
		t.noteRemarks(e)
	}
}

func (t *table) readMap(d *directive) {
	hostnames := slices.ContainsFunc(d.block, func(e *directive) bool { return e.name == "hostnames" && len(e.args) == 0 })
	for _, e := range d.entries() {
		to, name := e.args[0], unescape(e.name)
		t.from[to] = cmp.Or(t.from[to], e)
		switch {
		case name == "default":
			t.rest = choice{conditions: convert.AnyClient(), to: to, from: e}
		case t.key == "source":
			t.address(e, name, to)
		case t.key == "port":
			if n, ok := convert.Number(name); ok && n > 0 && name[0] != '0' {
				t.ports = append(t.ports, choice{conditions: convert.AnyClient(), port: n, to: to, from: e})
			} else {
				t.skip(e, "%s is not a port", convert.Quote(name))
			}
		case name == "":
			t.without = &choice{conditions: convert.AnyClient(), to: to, from: e}
		case name[0] == '~':
			t.expression(e, name, to)
		default:
			t.name(e, strings.TrimPrefix(name, `\`), to, hostnames)
		}
	}
}

func (t *table) skip(e *directive, format string, args ...any) {
	e.risk(format+", so its clients get the next matching entry, or the default", args...)
}

// impossible reports whether no client sends such a text. Client ids and user names can have any characters.
func (t *table) impossible(text string) bool {
	return t.key == "sni" && strings.ContainsAny(text, "/: ")
}

// address reads a key of a map of addresses. Unlike geo, a map knows no networks.
func (t *table) address(e *directive, name, to string) {
	name = strings.ToLower(name)
	isPattern := strings.HasPrefix(name, "~") || has(e.parent, "hostnames") && strings.Trim(name, "*.") != name
	switch client, ok := addressText(strings.TrimPrefix(name, `\`), t.ipv4); {
	case ok:
		t.networks = append(t.networks, convert.Entry[netip.Prefix]{Key: client, To: to})
	case isPattern || name == "": // The variable is empty if a PROXY header names no client.
		t.skip(e, "%s is not an address or a range", convert.Quote(name))
	default:
		t.note(e, "this entry never matches, so it is skipped: %s; geo instead of map would compare addresses and networks",
			whyNoAddress(name))
	}
}

func (t *table) name(e *directive, name, to string, hostnames bool) {
	if t.key == "sni" {
		name = strings.ToLower(name)
	}
	rest, below := strings.CutPrefix(name, ".")
	beginning, begins := strings.CutSuffix(name, ".*")
	plain := strings.TrimPrefix(name, "*.")
	switch {
	case convert.Misencoded(name): // A client can send these bytes, but no route can match them.
		t.skip(e, "%s is not valid UTF-8", convert.Quote(name))
	case hostnames && below && !strings.Contains(rest, "*"):
		t.names = append(t.names, convert.Entry[string]{Key: rest, To: to}, convert.Entry[string]{Key: "*." + rest, To: to})
	case hostnames && begins && !strings.Contains(beginning, "*"):
		t.beginnings = append(t.beginnings, convert.Entry[string]{Key: name, To: to})
	case strings.Contains(name, "*") && !hostnames && t.key != "sni":
		t.literalStar(e, to)
	case below && !hostnames && t.key == "sni" && convert.IsHost(rest):
		t.note(e, "this entry never matches a host name: a leading dot stands for subdomains only with `hostnames;` in the map")
		t.names = append(t.names, convert.Entry[string]{Key: name, To: to})
	case strings.Contains(plain, "*") || plain != name && !hostnames:
		t.note(e, "skipped, because nginx compares this entry literally, so no client matches it; `hostnames;` in the map would make * a "+
			"wildcard")
	case strings.ContainsFunc(name, convert.Control) || t.impossible(name):
		t.note(e, "skipped, because no client can send this name")
	default:
		t.names = append(t.names, convert.Entry[string]{Key: name, To: to})
	}
}

// literalStar reports a client id or a user name with a *, which a route cannot match literally.
func (t *table) literalStar(e *directive, to string) {
	const text = "in nginx this * never matches as a wildcard, but in a route it would, so this entry is skipped, " +
		"and a client with exactly this %s gets the next matching entry, or the default"
	if t.leadsNowhere(to) {
		e.risk(text, t.key)
	} else {
		t.noteStricter(e, text, t.key)
	}
}

func (t *table) expression(e *directive, name, to string) {
	var inexact []inexactKey
	patterns, exact := convert.Patterns(expressionOf(name), t.key == "sni")
	if patterns == nil && t.key != "sni" { // There may only be too many spellings.
		patterns, exact = usualSpellings(expressionOf(name))
		inexact = append(inexact, inexactKey{from: e.parent, condition: t.key})
	}
	if patterns == nil || slices.ContainsFunc(patterns, t.impossible) {
		t.skip(e, "mqedge supports only * wildcards, which cannot express this regular expression")
		return
	}
	listed := convert.Quote(strings.Join(patterns, ", "))
	switch {
	case !exact:
		inexact = append(inexact, inexactKey{from: e, wider: "mqedge supports only * wildcards, so this becomes " + listed})
	case t.key == "sni" && needsCapitals(patterns):
		inexact = append(inexact, inexactKey{from: e, wider: "in nginx this never matches a name in lower case, but mqedge ignores " +
			"the case of " + listed})
	}
	if last := len(t.expressions) - 1; last >= 0 && t.expressions[last].to == to {
		patterns = append(patternsOf(t.key, t.expressions[last].conditions), patterns...)
		inexact = append(t.expressions[last].inexact, inexact...)
		t.expressions = t.expressions[:last]
	}
	t.expressions = append(t.expressions, choice{conditions: convert.TextRoute(t.key, patterns), to: to, from: e, inexact: inexact})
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
		all = append(all, choice{conditions: r, to: group[0].To, from: t.from[group[0].To]})
	}
	slices.SortStableFunc(t.beginnings, func(a, b convert.Entry[string]) int { return len(b.Key) - len(a.Key) })
	groups := convert.NameGroups(t.names)
	for _, e := range t.beginnings {
		groups = append(groups, []convert.Entry[string]{e})
	}
	for _, group := range groups {
		var names []string
		for _, e := range group {
			names = append(names, e.Key)
		}
		c := choice{conditions: convert.TextRoute(t.key, names), to: group[0].To, from: t.from[group[0].To]}
		if t.key != "sni" && slices.ContainsFunc(names, hasLetters) {
			c.inexact = []inexactKey{{from: c.from.parent, condition: t.key}}
		}
		all = append(all, c)
	}
	all = append(all, t.expressions...)
	if t.without != nil && t.without.to != t.rest.to {
		if t.rest.to != "" {
			t.rest.conditions = convert.TextRoute(t.key, []string{"*"})
			all = append(all, t.rest)
		} else {
			t.without.from.risk("nginx serves only the clients that send no name, but mqedge also sends those with an unknown name to %s", convert.Quote(t.without.to))
		}
		return append(all, *t.without)
	}
	return append(all, t.rest)
}
