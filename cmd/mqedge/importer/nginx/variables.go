package nginx

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// choice is the value that a text with variables has for some clients.
type choice struct {
	conditions configs.Route // without an upstream
	port       int           // of the listener, or 0 for all
	to         string        // "": nginx refuses them
	from       *directive
}

// definition is a map, geo or split_clients that sets a variable.
type definition struct {
	*directive
	read   bool
	values []choice
	why    string // there are none
}

// These keep a file from growing without limit, since the values of a variable can contain others, and even itself.
const (
	maxChoices = 20_000
	maxValue   = 1000 // bytes
)

var anyVariable = regexp.MustCompile(`\$(?:\{\w+\}|\w+)`)

// readVariables records which variables are set by other values.
func (im *importer) readVariables(block *directive) {
	clear(im.variables)
	for _, name := range []string{"map", "geo", "split_clients"} {
		for _, d := range block.named(name) {
			if len(d.args) > 0 && d.block != nil {
				im.variables[variable(d.args[len(d.args)-1])] = &definition{directive: d}
			}
		}
	}
}

// choices returns the values of a text, in the order of routes. The last one is for all clients that take no other. left is how many may be
// looked at.
func (im *importer) choices(text string, from *directive, left *int) (all []choice, why string) {
	at, d := anyVariable.FindStringIndex(text), (*definition)(nil)
	if at != nil {
		d = im.variables[variable(text[at[0]:at[1]])]
	}
	if d == nil { // a variable that is left has no target
		return []choice{{conditions: convert.AnyClient(), to: text, from: from}}, ""
	}
	if !d.read {
		d.read = true
		d.values, d.why = im.values(d.directive)
	}
	if d.why != "" {
		return nil, convert.Quote(from.name) + " depends on " + convert.Quote(text[at[0]:at[1]]) + ", and " + d.why + ": use a separate " +
			"listener for each destination"
	}
	for _, v := range d.values {
		if *left--; *left < 0 || len(text) > maxValue {
			return nil, convert.Quote(from.name) + " has too many possible values"
		}
		whole := text[:at[0]] + v.to + text[at[1]:]
		if strings.HasPrefix(whole, ":") { // a port without a host
			whole = ""
		}
		inner := []choice{{conditions: convert.AnyClient(), to: whole, from: v.from}}
		if d.name != "geo" || !strings.Contains(v.to, "$") { // whose values are no variables
			if inner, why = im.choices(whole, v.from, left); why != "" {
				return nil, why
			}
		}
		for _, c := range inner {
			if v.conditions.Share != convert.AllClients && c.conditions.Share != convert.AllClients {
				return nil, convert.Quote(from.name) + " depends on nested split_clients, which mqedge does not support: " +
					"use a separate listener for each destination"
			}
			both, ok := convert.Both(v.conditions, c.conditions)
			if !ok || v.port != 0 && c.port != 0 && v.port != c.port {
				continue
			}
			all = append(all, choice{both, cmp.Or(v.port, c.port), c.to, c.from})
		}
	}
	return all, ""
}

// values returns the values that a map, geo or split_clients sets.
func (im *importer) values(d *directive) (all []choice, why string) {
	source := ""
	if len(d.args) > 1 {
		source = variable(d.args[0])
	}
	if inner := im.variables[source]; d.name == "map" && inner != nil {
		return im.mapped(d, inner)
	}
	t := table{importer: im, rest: choice{conditions: convert.AnyClient(), from: d}}
	switch {
	case d.name == "split_clients":
		return t.shares(d)
	case d.name == "geo" && (len(d.args) == 1 || isAddress(source)):
		t.key = "source"
	case d.name == "geo":
		return nil, "mqedge cannot route by " + convert.Quote(d.args[0])
	case source == "server_port":
		t.key = "port"
	case isAddress(source):
		t.key = "source"
	default:
		if t.key = nameKey(source); t.key == "" {
			t.key = im.scripted(source)
		}
		if t.key == "" {
			return nil, "mqedge cannot route by " + convert.Quote(d.args[0])
		}
	}
	t.read(d)
	return t.choices(), ""
}

// mapped returns the values of a map of a variable that another block sets.
func (im *importer) mapped(d *directive, inner *definition) (all []choice, why string) {
	if inner.read && inner.values == nil && inner.why == "" {
		return nil, "that variable is defined in terms of itself"
	}
	if !inner.read {
		inner.read = true
		inner.values, inner.why = im.values(inner.directive)
	}
	if inner.why != "" {
		return nil, inner.why
	}
	results := map[string]*directive{}
	for _, e := range d.block {
		name := unescape(e.name)
		if len(e.args) != 1 || strings.HasPrefix(name, "~") {
			return nil, "mqedge cannot route by regular expressions on " + convert.Quote(d.args[0])
		}
		results[strings.TrimPrefix(name, `\`)] = e
	}
	for _, c := range inner.values {
		if strings.Contains(c.to, "$") {
			return nil, "mqedge cannot route by " + convert.Quote(c.to)
		}
		e := cmp.Or(results[c.to], results["default"])
		if c.to, c.from = "", d; e != nil {
			c.to, c.from = e.args[0], e
		}
		all = append(all, c)
	}
	return all, ""
}

func isAddress(name string) bool { return name == "remote_addr" || name == "proxy_protocol_addr" }

// nameKey returns the condition for a variable with a text that clients send, or "".
func nameKey(name string) string {
	switch name {
	case "ssl_preread_server_name", "ssl_server_name", "proxy_protocol_tlv_authority":
		return "sni"
	case "mqtt_preread_clientid":
		return "client_id"
	case "mqtt_preread_username":
		return "username"
	}
	return ""
}

// table collects the entries of a map or geo.
type table struct {
	*importer
	key     string // what they are compared with
	refuses bool   // Some clients get no value.

	ports       []choice
	networks    []convert.Entry[netip.Prefix]
	names       []convert.Entry[string]
	beginnings  []convert.Entry[string] // such as mail.*
	expressions []choice
	without     *choice // for clients that send no text
	rest        choice
	from        map[string]*directive // the first entry for each value
}

func (t *table) read(d *directive) {
	hostnames := slices.ContainsFunc(d.block, func(e *directive) bool { return e.name == "hostnames" && len(e.args) == 0 })
	t.refuses = !has(d, "default") || slices.ContainsFunc(d.block, func(e *directive) bool { return e.is("") })
	t.from = map[string]*directive{}
	for _, e := range d.block {
		if e.name == "include" {
			continue // The audit reports it.
		}
		if len(e.args) != 1 {
			continue // It is a parameter, or the audit reports it.
		}
		to, name := e.args[0], unescape(e.name)
		if t.from[to] == nil {
			t.from[to] = e
		}
		switch {
		case name == "default":
			t.rest = choice{conditions: convert.AnyClient(), to: to, from: e}
		case t.key == "source":
			if p, ok := convert.Prefix(name); ok {
				t.networks = append(t.networks, convert.Entry[netip.Prefix]{Key: p, To: to})
			} else {
				t.skip(e, "%s is not an address or a range", convert.Quote(name))
			}
		case t.key == "port":
			if n, ok := convert.Number(name); ok && n > 0 {
				t.ports = append(t.ports, choice{convert.AnyClient(), n, to, e})
			} else {
				t.skip(e, "%s is not a port", convert.Quote(name))
			}
		case name == "":
			t.without = &choice{conditions: convert.AnyClient(), to: to, from: e}
		case name[0] == '~':
			t.expression(e, name, to)
			t.noteCase(d, name, to)
		default:
			t.name(e, strings.TrimPrefix(name, `\`), to, hostnames)
			t.noteCase(d, name, to)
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

// noteCase adds a note if nginx takes more spellings of a key than mqedge. It has one for the whole map.
func (t *table) noteCase(d *directive, name, to string) {
	ignored := !strings.HasPrefix(name, "~") || strings.HasPrefix(name, "~*")
	switch {
	case t.key == "sni" || !ignored || strings.ToLower(name) == strings.ToUpper(name):
	case to == "":
		d.risk("nginx ignores case here, but mqedge does not, so a refused %s is served if its case differs", t.key)
	default:
		t.note(d, "nginx ignores case here, but mqedge does not: list each spelling that clients use in the routes' %s", t.key)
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
	case hostnames && below:
		t.names = append(t.names, convert.Entry[string]{Key: rest, To: to}, convert.Entry[string]{Key: "*." + rest, To: to})
	case hostnames && begins && !strings.Contains(beginning, "*"):
		t.beginnings = append(t.beginnings, convert.Entry[string]{Key: name, To: to})
	case strings.Contains(plain, "*") || plain != name && !hostnames:
		t.note(e, "skipped, because nginx compares this entry literally, so no client matches it; `hostnames;` in the map would make * a "+
			"wildcard")
	case strings.ContainsFunc(name, convert.Control) || t.impossible(name):
		t.note(e, "skipped, because no client can send this name")
	default:
		t.names = append(t.names, convert.Entry[string]{Key: name, To: to})
	}
}

func (t *table) expression(e *directive, name, to string) {
	expression, ignoresCase := strings.CutPrefix(name[1:], "*")
	if ignoresCase || t.key == "sni" {
		expression = "(?i)" + expression
	}
	patterns, exact := convert.Patterns(expression, t.key == "sni")
	switch {
	case patterns == nil || slices.ContainsFunc(patterns, t.impossible):
		t.skip(e, "mqedge supports only * wildcards, which cannot express this regular expression")
		return
	case !exact && t.refuses && to != "":
		e.risk("mqedge supports only * wildcards, and %s also matches clients that nginx refuses",
			convert.Quote(strings.Join(patterns, ", ")))
	case !exact:
		t.note(e, "mqedge supports only * wildcards, so this becomes %s, which matches more than the regular expression",
			convert.Quote(strings.Join(patterns, ", ")))
	}
	if last := len(t.expressions) - 1; last >= 0 && t.expressions[last].to == to {
		patterns = append(patternsOf(t.key, t.expressions[last].conditions), patterns...)
		t.expressions = t.expressions[:last]
	}
	t.expressions = append(t.expressions, choice{conditions: convert.TextRoute(t.key, patterns), to: to, from: e})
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
		all = append(all, choice{conditions: convert.TextRoute(t.key, names), to: group[0].To, from: t.from[group[0].To]})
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

// shares returns the parts of split_clients. mqedge chooses them by client id, so that they are the same on every edge.
func (t *table) shares(d *directive) (all []choice, why string) {
	left := convert.AllClients
	for _, e := range d.block {
		if len(e.args) != 1 {
			continue
		}
		share := left
		if e.name != "*" {
			var ok bool
			if share, ok = percent(e.name); !ok || share > left {
				return nil, convert.Quote(e.name) + " is not a valid percentage"
			}
		}
		c := choice{conditions: convert.AnyClient(), to: e.args[0], from: e}
		if share == left {
			return append(t.noted(d, all), c), ""
		}
		if c.conditions.Share, left = share, left-share; share > 0 {
			all = append(all, c)
		}
	}
	return append(t.noted(d, all), t.rest), ""
}

func (t *table) noted(d *directive, all []choice) []choice {
	if len(all) > 0 {
		t.note(d, "imported as routes with share, which splits clients by client id in the same way on every edge; the percentages are "+
			"the same as in nginx, but individual clients may get another upstream")
	}
	return all
}

var percentage = regexp.MustCompile(`^(\d{1,3})(?:\.(\d{1,2}))?%$`)

func percent(text string) (configs.Percent, bool) {
	m := percentage.FindStringSubmatch(text)
	if m == nil {
		return 0, false
	}
	whole, _ := convert.Number(m[1])
	part, _ := convert.Number((m[2] + "00")[:2])
	share := configs.Percent(whole*1000 + part*10)
	return share, share <= convert.AllClients
}
