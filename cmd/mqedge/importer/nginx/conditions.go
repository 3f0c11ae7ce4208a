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
func (im *importer) guardOf(block *directive) guard {
	server := serverOf(block)
	var g guard
	for _, d := range slices.Concat(server.named("if"), block.named("if")) { // A location does not inherit them from an outer location.
		if len(d.block) == 1 && d.block[0].name == "return" && isRefusal(statusOf(d)) && im.addCondition(&g, d, server) {
			d.translated = true
		}
	}
	return g
}

// addCondition adds the condition of an if to g, and reports whether that was possible.
func (im *importer) addCondition(g *guard, d, server *directive) bool {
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
	if clients := im.clientsBy(name, value, server); clients != nil {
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

// clientsBy returns the clients for each value of a variable that depends only on their address, or nil. value is what it is compared with.
func (im *importer) clientsBy(name, value string, server *directive) map[string]convert.Addresses {
	if p, ok := convert.Prefix(value); name == "remote_addr" && ok && p.Addr().String() == value {
		return map[string]convert.Addresses{value: convert.From(p), "another": convert.From(p).Not()}
	}
	if server.sets(name) {
		return nil
	}
	return block(server, "geo", 0, name).values()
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
