package nginx

import (
	"cmp"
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
	inexact    []inexactKey // The keys of maps that conditions do not express exactly.
}

// leadingTo returns the choice with the value of an entry in a block. Without an entry, the value is empty.
func (c choice) leadingTo(entry, block *directive) choice {
	if c.to, c.from = "", block; entry != nil {
		c.to, c.from = entry.args[0], entry
	}
	return c
}

// definition is a map, geo or split_clients that sets a variable.
type definition struct {
	*directive
	captured *directive // An entry whose regular expression takes over the variable, or nil.
	results  map[inputs]evaluation
}

// evaluation is what a definition gives for some inputs.
type evaluation struct {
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
	for _, d := range block.block { // A later definition replaces an earlier one.
		if d.setsVariable() && len(d.args) > 0 && d.block != nil {
			im.variables[variable(d.args[len(d.args)-1])] = &definition{directive: d, results: map[inputs]evaluation{}}
		}
	}
	for _, d := range block.named("map") {
		for _, e := range d.entries() {
			im.readCaptures(e)
		}
	}
}

var namedGroup = regexp.MustCompile(`\(\?P?[<'](\w+)[>']`)

// readCaptures finds the variables that are named like a group in the key of an entry. nginx then forgets their earlier definition.
func (im *importer) readCaptures(entry *directive) {
	for _, group := range namedGroup.FindAllStringSubmatch(entry.name, -1) {
		if d := im.variables[strings.ToLower(group[1])]; d != nil && d.order < entry.order && strings.HasPrefix(entry.name, "~") {
			d.captured = entry
		}
	}
}

// choices returns the values of a text, in the order of routes. The last one is for all clients that take no other. left is how many may be
// looked at.
func (im *importer) choices(text string, from *directive, in inputs, left *int) (all []choice, why string) {
	at, d := anyVariable.FindStringIndex(text), (*definition)(nil)
	if at != nil {
		d = im.variables[variable(text[at[0]:at[1]])]
	}
	if d == nil { // a variable that is left has no target
		return []choice{{conditions: convert.AnyClient(), to: text, from: from}}, ""
	}
	values, why := im.evaluate(d, in)
	if why != "" {
		return nil, convert.Quote(from.name) + " depends on " + convert.Quote(text[at[0]:at[1]]) + ", and " + why
	}
	for _, v := range values {
		if *left--; *left < 0 || len(text) > maxValue {
			return nil, convert.Quote(from.name) + " has too many possible values"
		}
		whole := text[:at[0]] + v.to + text[at[1]:]
		if strings.HasPrefix(whole, ":") { // a port without a host
			whole = ""
		}
		inner := []choice{{conditions: convert.AnyClient(), to: whole, from: v.from}}
		if d.name != "geo" || !strings.Contains(v.to, "$") { // whose values are no variables
			if inner, why = im.choices(whole, v.from, in, left); why != "" {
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
			all = append(all, choice{both, cmp.Or(v.port, c.port), c.to, c.from, slices.Concat(v.inexact, c.inexact)})
		}
	}
	return all, ""
}

// evaluate is values, computed only once for the same inputs.
func (im *importer) evaluate(d *definition, in inputs) (all []choice, why string) {
	if d.captured != nil {
		return nil, "its " + d.name + " never matches in nginx, because a capture group at " + im.Origin(d.captured.place()) +
			" has the name of its variable: if it should, rename the group"
	}
	result, known := d.results[in]
	if !known {
		d.results[in] = evaluation{why: "that variable is defined in terms of itself"} // Only a recursive call sees this.
		result.values, result.why = im.values(d.directive, in)
		d.results[in] = result
	}
	return result.values, result.why
}

// values returns the values that a map, geo or split_clients sets.
func (im *importer) values(d *directive, in inputs) (all []choice, why string) {
	source := ""
	if len(d.args) > 1 {
		source = variable(d.args[0])
	}
	if inner := im.variables[source]; d.name == "map" && inner != nil {
		return im.mapped(d, inner, in)
	}
	t := table{importer: im, ipv4: plainIPv4 | mappedIPv4, rest: choice{conditions: convert.AnyClient(), from: d}}
	t.from = map[string]*directive{}
	if source == "remote_addr" && !in.proxy { // A PROXY header can have either form.
		t.ipv4 = in.ipv4
	}
	switch rest, whyEmpty := in.withoutEmpty(d.args[0]); {
	case rest == "" && whyEmpty != "":
		return im.valueForEmpty(d, whyEmpty)
	case d.name == "split_clients":
		return t.shares(d)
	case d.name == "geo" && (len(d.args) == 1 || isAddress(source)):
		t.readGeo(d)
		return t.choices(), ""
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
	t.readMap(d)
	return t.choices(), ""
}

// mapped returns the values of a map of a variable that another block sets.
func (im *importer) mapped(d *directive, inner *definition, in inputs) (all []choice, why string) {
	values, why := im.evaluate(inner, in)
	if why != "" {
		return nil, why
	}
	for _, c := range values {
		if strings.Contains(c.to, "$") {
			return nil, "mqedge cannot route by " + convert.Quote(c.to)
		}
		entry, ok := d.lookup(c.to)
		if !ok {
			return nil, "mqedge cannot route by these patterns on " + convert.Quote(d.args[0])
		}
		all = append(all, c.leadingTo(entry, d))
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
