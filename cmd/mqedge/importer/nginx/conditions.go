package nginx

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// guard is what the if blocks that only refuse demand of a request.
type guard struct {
	refused     convert.Addresses
	certificate bool     // It needs a verified certificate.
	host        string   // It must be for this host, unless that is "".
	notHosts    []string // It must be for none of these.
}

// guardOf translates the if blocks of a server, or those of a location and its server. Any other if remains a risk by the table.
func (im *importer) guardOf(block *directive, forms ipv4Form) guard {
	server := serverOf(block)
	var g guard
	for _, d := range slices.Concat(server.named("if"), block.named("if")) { // A location does not inherit them from an outer location.
		if len(d.block) == 1 && d.block[0].name == "return" && isRefusal(statusOf(d)) && im.addCondition(&g, d, server, forms) {
			d.translated = true
		}
	}
	return g
}

// addCondition adds the condition of an if to g, and reports whether that was possible.
func (im *importer) addCondition(g *guard, d, server *directive, forms ipv4Form) bool {
	args := d.args
	if len(args) == 1 {
		args = []string{args[0], "", ""}
	}
	if len(args) != 3 || strings.Contains(args[2], "$") || len(d.args) == 3 && args[1] != "=" && args[1] != "!=" {
		return false
	}
	name, operator, value := variable(args[0]), args[1], args[2]
	holds := func(actual string) bool {
		if operator == "" {
			return actual != "" && actual != "0"
		}
		return (actual == value) == (operator == "=")
	}
	clients := im.geoClients(name, server)
	if name == "remote_addr" && operator != "" {
		clients = im.comparedClients(d, value, forms)
	}
	if clients != nil {
		for actual, from := range clients {
			if holds(actual) {
				g.refused = g.refused.Or(from)
			}
		}
		return true
	}
	isHost := name == "host" && convert.IsHost(value) && value == strings.ToLower(value)
	switch {
	case isHost && operator == "=":
		g.notHosts = append(g.notHosts, value)
	case isHost && operator == "!=" && (g.host == "" || g.host == value):
		g.host = value
	case name == "ssl_client_verify" && operator == "!=" && value == "SUCCESS" && im.verifiesClients(server):
		g.certificate = true
	default:
		return false
	}
	return true
}

// comparedClients returns the clients whose $remote_addr is the text in an if, and all others under another key.
func (im *importer) comparedClients(d *directive, text string, forms ipv4Form) map[string]convert.Addresses {
	if formOf(text) == mappedIPv4 && isForwarded(d) { // The file does not show in which form a load balancer names its clients.
		return nil
	}
	if _, ok := addressText(text, im.formsIn(d)); !ok {
		d.remark("%s never matches, because %s; the import does the same", convert.Quote(text), whyNoAddress(text))
	}
	var equal convert.Addresses
	if client, ok := addressText(text, forms); ok {
		equal = convert.From(client)
	}
	return map[string]convert.Addresses{text: equal, "not " + text: equal.Not()}
}

// geoClients returns the clients for each value of a variable that depends only on their address, or nil.
func (im *importer) geoClients(name string, server *directive) map[string]convert.Addresses {
	if server.sets(name) {
		return nil
	}
	return im.definedBy("geo", 1, name).values()
}

// sets reports whether a set directive in a block assigns to a variable.
func (d *directive) sets(name string) bool {
	return d.name == "set" && len(d.args) > 0 && variable(d.args[0]) == name || slices.ContainsFunc(d.block, func(child *directive) bool { return child.sets(name) })
}

// verifiesClients reports whether a server verifies the certificates of clients at all of its addresses.
func (im *importer) verifiesClients(server *directive) bool {
	verify := im.one(server, "ssl_verify_client")
	return verify != nil && (verify.is("on") || verify.is("optional")) && !slices.ContainsFunc(im.addresses(server), func(l listen) bool { return !l.ssl })
}

func serverOf(d *directive) *directive {
	for d.name != "server" {
		d = d.parent
	}
	return d
}
