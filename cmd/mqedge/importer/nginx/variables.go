package nginx

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// choice is one possible value of a text with variables, together with the clients that get it. Choices become routes. For example,
// "map $ssl_server_name $up { a.example eu; default us; }" gives $up two choices: eu for the SNI a.example, and us for all other clients.
type choice struct {
	conditions configs.Route // Only the conditions are set.
	port       int           // The listener's port, or 0 for all ports.
	value      string        // If it is "", nginx refuses these clients.
	from       *directive
	inexact    []inexactKey // The keys of maps that conditions do not express exactly.
}

// withValueOf returns a copy of c with the value of an entry in a block. If entry is nil, the value is empty.
func (c choice) withValueOf(entry, block *directive) choice {
	c.value, c.from = "", block
	if entry != nil {
		c.value, c.from = entry.args[0], entry
	}
	return c
}

// definition is a map, geo or split_clients that sets a variable.
type definition struct {
	*directive
	shadowedBy *directive // A later map entry whose capture group shadows the variable, or nil.
	results    map[availableVars]evaluation
}

// evaluation is the result of a definition on one kind of listener. For example, $ssl_server_name is empty on a listener without TLS.
type evaluation struct {
	values []choice
	why    string // Why the definition cannot be imported, or "".
}

// These limit the expansion of variables, since a variable's values can contain other variables, and even itself.
const (
	maxChoices = 20_000
	maxValue   = 1000 // bytes
)

var anyVariable = regexp.MustCompile(`\$(?:\{\w+\}|\w+)`)

// readVariables indexes the definitions by variable.
func (im *importer) readVariables(block *directive) {
	clear(im.variables)
	for _, d := range block.block { // A later definition replaces an earlier one.
		if d.isVariableBlock() && len(d.args) > 0 && d.block != nil {
			im.variables[variable(d.args[len(d.args)-1])] = &definition{directive: d, results: map[availableVars]evaluation{}}
		}
	}
	for _, d := range block.named("map") {
		for _, e := range d.entries() {
			im.readCaptures(e)
		}
	}
}

var namedGroup = regexp.MustCompile(`\(\?P?[<'](\w+)[>']`)

// readCaptures marks the variables that a map entry shadows: after a key such as ~(?<up>.+), nginx forgets an earlier definition of $up.
func (im *importer) readCaptures(entry *directive) {
	for _, group := range namedGroup.FindAllStringSubmatch(entry.name, -1) {
		if d := im.variables[strings.ToLower(group[1])]; d != nil && d.order < entry.order && strings.HasPrefix(entry.name, "~") {
			d.shadowedBy = entry
		}
	}
}

// choices expands the variables in a text, and returns the possible values in the order of routes. The last one is the default. budget is
// the number of values that may still be examined. Here and below, a non-empty why means failure.
func (im *importer) choices(text string, from *directive, vars availableVars, budget *int) (all []choice, why string) {
	at, d := anyVariable.FindStringIndex(text), (*definition)(nil)
	if at != nil {
		d = im.variables[variable(text[at[0]:at[1]])]
	}
	if d == nil { // An unknown variable stays in the text, and targetOf rejects it.
		return []choice{{conditions: convert.AnyClient(), value: text, from: from}}, ""
	}
	values, why := im.evaluate(d, vars)
	if why != "" {
		return nil, convert.Quote(from.name) + " depends on " + convert.Quote(text[at[0]:at[1]]) + ", and " + why
	}
	for _, v := range values {
		if *budget--; *budget < 0 || len(text) > maxValue {
			return nil, convert.Quote(from.name) + " has too many possible values"
		}
		whole := text[:at[0]] + v.value + text[at[1]:]
		if strings.HasPrefix(whole, ":") { // A port without a host leads nowhere.
			whole = ""
		}
		inner := []choice{{conditions: convert.AnyClient(), value: whole, from: v.from}}
		if d.name != "geo" || !strings.Contains(v.value, "$") { // nginx does not expand variables in the values of geo.
			if inner, why = im.choices(whole, v.from, vars, budget); why != "" {
				return nil, why
			}
		}
		for _, c := range inner {
			if v.conditions.Share != convert.AllClients && c.conditions.Share != convert.AllClients {
				return nil, convert.Quote(from.name) + " depends on nested split_clients, which mqedge does not support"
			}
			both, ok := convert.Both(v.conditions, c.conditions)
			if !ok || v.port != 0 && c.port != 0 && v.port != c.port {
				continue
			}
			all = append(all, choice{
				conditions: both, port: cmp.Or(v.port, c.port), value: c.value, from: c.from, inexact: slices.Concat(v.inexact, c.inexact),
			})
		}
	}
	return all, ""
}

// evaluate caches the results of computeChoices, and detects cycles.
func (im *importer) evaluate(d *definition, vars availableVars) (all []choice, why string) {
	if d.shadowedBy != nil {
		return nil, "its " + d.name + " never matches in nginx, because a capture group at " + im.Origin(d.shadowedBy.place()) +
			" has the name of its variable: if it should, rename the group"
	}
	result, known := d.results[vars]
	if !known {
		d.results[vars] = evaluation{why: "that variable is defined in terms of itself"} // Only a recursive call sees this.
		result.values, result.why = im.computeChoices(d.directive, vars)
		d.results[vars] = result
	}
	return result.values, result.why
}

func (im *importer) computeChoices(d *directive, vars availableVars) (all []choice, why string) {
	source := ""
	if len(d.args) > 1 {
		source = variable(d.args[0])
	}
	if inner := im.variables[source]; d.name == "map" && inner != nil {
		return im.chainedMapChoices(d, inner, vars)
	}
	t := table{importer: im, ipv4: plainIPv4 | mappedIPv4, fallback: choice{conditions: convert.AnyClient(), from: d}}
	t.firstEntry = map[string]*directive{}
	// Keys can spell an IPv4 client as 10.0.0.1 or ::ffff:10.0.0.1. Without a PROXY header, only the socket's spelling can match.
	if source == "remote_addr" && !vars.proxy {
		t.ipv4 = vars.ipv4
	}
	nonEmptyPart, emptyExplanation := vars.stripEmptyVariables(d.args[0])
	sourceIsAlwaysEmpty := nonEmptyPart == "" && emptyExplanation != ""
	switch {
	case sourceIsAlwaysEmpty:
		return im.valueForEmpty(d, emptyExplanation)
	case d.name == "split_clients":
		return t.shares(d)
	case d.name == "geo" && (len(d.args) == 1 || isAddress(source)): // Without a source, geo reads the client's address.
		t.readGeo(d)
		return t.choices(), ""
	case d.name == "geo":
		return nil, "mqedge cannot route by " + convert.Quote(d.args[0])
	case source == "server_port":
		t.routeKey = "port"
	case isAddress(source):
		t.routeKey = "source"
	default:
		if t.routeKey = nameKey(source); t.routeKey == "" {
			t.routeKey = im.guessNjsKey(source)
		}
		if t.routeKey == "" {
			return nil, "mqedge cannot route by " + convert.Quote(d.args[0])
		}
	}
	t.readMap(d)
	return t.choices(), ""
}

// chainedMapChoices returns the values of a map of a variable that another block sets.
func (im *importer) chainedMapChoices(d *directive, inner *definition, vars availableVars) (all []choice, why string) {
	values, why := im.evaluate(inner, vars)
	if why != "" {
		return nil, why
	}
	for _, c := range values {
		if strings.Contains(c.value, "$") {
			return nil, "mqedge cannot route by " + convert.Quote(c.value)
		}
		entry, ok := d.lookup(c.value)
		if !ok {
			return nil, "mqedge cannot route by these patterns on " + convert.Quote(d.args[0])
		}
		all = append(all, c.withValueOf(entry, d))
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
		c := choice{conditions: convert.AnyClient(), value: e.args[0], from: e}
		if share == left {
			t.noteShares(d, all)
			return append(all, c), ""
		}
		c.conditions.Share = share
		left -= share
		if share > 0 {
			all = append(all, c)
		}
	}
	t.noteShares(d, all)
	return append(all, t.fallback), ""
}

func (t *table) noteShares(d *directive, shares []choice) {
	if len(shares) > 0 {
		t.note(d, "imported as routes with share, which splits clients by client id in the same way on every edge; the percentages are "+
			"the same as in nginx, but individual clients may get another upstream")
	}
}

var percentage = regexp.MustCompile(`^(\d{1,3})(?:\.(\d{1,2}))?%$`)

func percent(text string) (configs.Percent, bool) {
	m := percentage.FindStringSubmatch(text)
	if m == nil {
		return 0, false
	}
	whole, _ := convert.Number(m[1])
	hundredths, _ := convert.Number((m[2] + "00")[:2])
	share := configs.Percent(whole*1000 + hundredths*10) // In thousandths of a percent.
	return share, share <= convert.AllClients
}
