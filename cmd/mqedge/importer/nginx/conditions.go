package nginx

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// guard holds the conditions that a request must meet to get past blocks such as "if ($host != example.com) { return 403; }".
type guard struct {
	refused     convert.Addresses
	certificate bool     // The client needs a verified certificate.
	host        string   // The required host, or "" for any. For a redirect, it may be a wildcard such as *.example.com.
	notHosts    []string // The refused hosts.
}

func (g guard) admitsAll() bool {
	return g.refused.Empty() && !g.certificate && g.host == "" && g.notHosts == nil
}

// guardFromIfs translates the "if" blocks that only refuse, in a server or in a location and its server. The audit reports any other "if"
// as a risk. forms says how nginx writes an IPv4 client's address: as 10.0.0.1, as ::ffff:10.0.0.1, or both.
func (im *importer) guardFromIfs(block *directive, forms ipv4Form) guard {
	server := serverOf(block)
	var g guard
	for _, d := range slices.Concat(server.named("if"), block.named("if")) { // The "if" blocks of an outer location do not apply.
		if len(d.block) == 1 && d.block[0].name == "return" && isRefusal(statusOf(d)) && im.addCondition(&g, d, server, forms) {
			d.translated = true
		}
	}
	return g
}

// addCondition adds the condition of an if to g, and reports whether that was possible.
func (im *importer) addCondition(g *guard, d, server *directive, forms ipv4Form) bool {
	args := d.args
	isTruthTest := len(d.args) == 1 // As in "if ($blocked)".
	if isTruthTest {
		args = []string{args[0], "", ""}
	}
	comparesWithLiteral := len(d.args) == 3 && (args[1] == "=" || args[1] == "!=") && !strings.Contains(args[2], "$")
	if !isTruthTest && !comparesWithLiteral {
		return false
	}
	name, operator, value := variable(args[0]), args[1], args[2]
	holds := func(actual string) bool {
		if isTruthTest {
			return actual != "" && actual != "0"
		}
		return (actual == value) == (operator == "=")
	}
	clients := im.geoClients(name, server)
	if clients != nil {
		geo := im.definedBy("geo", geoArgCount, name)
		geo.refusesListed = geo.refusesListed || !holds(geo.defaultValue())
	}
	if name == "remote_addr" && !isTruthTest {
		clients = im.clientsByComparison(d, value, forms)
	}
	if clients != nil {
		for actual, from := range clients {
			if holds(actual) {
				g.refused = g.refused.Or(from)
			}
		}
		return true
	}
	isHost := name == "host" && isNormalHost(value)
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

// isNormalHost reports whether a text is a host name in the form that $host has.
func isNormalHost(text string) bool { return convert.IsHost(text) && text == strings.ToLower(text) }

// clientsByComparison groups clients by their $remote_addr, for an "if" that compares it with text. A made-up key stands for other values.
func (im *importer) clientsByComparison(d *directive, text string, forms ipv4Form) map[string]convert.Addresses {
	if formOf(text) == mappedIPv4 && usesRealIP(d) { // The file does not show in which form a load balancer names its clients.
		return nil
	}
	// forms may be just one of the server's IPv4 forms, so try them all before reporting that text never matches.
	if _, canMatch := clientWithAddress(text, im.ipv4FormsIn(d)); !canMatch {
		d.deferNote("%s never matches, because %s; the import does the same", convert.Quote(text), whyNoAddress(text))
	}
	var equal convert.Addresses
	if client, ok := clientWithAddress(text, forms); ok {
		equal = convert.From(client)
	}
	return map[string]convert.Addresses{text: equal, "not " + text: equal.Not()}
}

// geoClients returns the clients for each value of a variable that depends only on their address, or nil.
func (im *importer) geoClients(name string, server *directive) map[string]convert.Addresses {
	if server.sets(name) {
		return nil
	}
	return im.definedBy("geo", geoArgCount, name).clientsByValue()
}

// sets reports whether a set directive in a block assigns to a variable.
func (d *directive) sets(name string) bool {
	return d.name == "set" && len(d.args) > 0 && variable(d.args[0]) == name || slices.ContainsFunc(d.block, func(child *directive) bool { return child.sets(name) })
}

// verifiesClients reports whether a server verifies the certificates of clients at all of its addresses.
func (im *importer) verifiesClients(server *directive) bool {
	verify := im.soleDirective(server, "ssl_verify_client")
	return verify != nil && (verify.is("on") || verify.is("optional")) &&
		!slices.ContainsFunc(im.parseListensQuietly(server), func(l listen) bool { return !l.ssl })
}

func serverOf(d *directive) *directive {
	for d.name != "server" {
		d = d.parent
	}
	return d
}
