package nginx

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// importAccess imports the access rules, connection limits and PROXY protocol settings of a block, or returns why it cannot.
//
// A peer opens the TCP connection, and may name another client in a PROXY header. nginx's rules can apply to either address, whereas mqedge
// has one list for both. So mqedge cannot express "only these few load balancers, but all their clients".
func (im *importer) importAccess(block *directive, firstListen listen, l *configs.Listener, comments map[string]string) (why string) {
	allowedByRules := im.allowedClients(block)
	if !firstListen.proxyProtocol {
		im.peerIPListeners++ // For translating access_log's $remote_addr.
		l.Allow, l.Deny = allowedByRules.Lists()
		im.importConnLimits(block, firstListen, l, false)
		return ""
	}
	balancers := im.trustedBalancers(block)
	hasRealIPFrom := !balancers.Empty()
	if !hasRealIPFrom {
		balancers = convert.Everyone()
	}
	// The rules apply to the peer, unless nginx replaces the peer's address by the client's address from the PROXY header.
	a := convert.Access{
		Peers:   allowedByRules,     // Who may connect.
		Senders: balancers,          // Whose header is trusted.
		Clients: convert.Everyone(), // Whom a header may name.
	}
	rulesSeeClient := hasRealIPFrom && im.usesProxyHeaderAddress(block)
	if !rulesSeeClient {
		im.peerIPListeners++
	} else {
		im.realIPListeners++
		a.Peers, a.Clients = convert.Everyone(), allowedByRules
	}
	// mqedge serves the addresses that are in both Peers and Clients. ok is false if that refuses too many of nginx's clients.
	trustedPeers, served, newlyRefused, ok := a.Listener()
	switch {
	case !ok:
		return fmt.Sprintf("nginx accepts connections only from %s, whichever client the PROXY header names, but mqedge would also serve "+
			"other peers that send no header: "+
			"if these addresses are your load balancers, block all other peers with a firewall, replace both allow and deny with "+
			"set_real_ip_from for them (in http, together with real_ip_header proxy_protocol), and import again", a.Peers)
	case !newlyRefused.Empty():
		im.noteStricter(firstListen.from, "nginx refuses direct connections from %s, but serves these addresses through a load balancer; mqedge "+
			"refuses them in both cases", newlyRefused)
	}
	l.Allow, l.Deny = served.Lists()
	im.importConnLimits(block, firstListen, l, !rulesSeeClient)
	if trustedPeers.Empty() { // No load balancer may connect.
		return ""
	}
	p := configs.DefaultProxyProtocol()
	p.Trust = trustedPeers.Prefixes()
	if !hasRealIPFrom {
		comments[".proxy_protocol.trust"] = "dangerous: list only your load balancers"
		report := im.note
		trustsMostAddresses := trustedPeers.Most()
		if trustsMostAddresses && im.reliesOnAddress(block, l) {
			report = im.noteLooser
		}
		report(firstListen.from, "proxy_protocol without set_real_ip_from trusts the PROXY header of every peer, so anybody could claim any "+
			"address: list only your load balancers in proxy_protocol.trust; other peers are then served without a header")
	} else if excludesSome(balancers) {
		im.noteStricter(firstListen.from,
			"nginx requires a PROXY header from every peer and trusts it from %s; mqedge refuses other peers if they "+
				"send a header, and serves them if they do not: add a load balancer to proxy_protocol.trust only if it may claim any "+
				"client address", balancers)
	}
	p.Timeout = im.orDefault(block, "proxy_protocol_timeout", 30*time.Second, ".proxy_protocol.timeout", comments)
	l.ProxyProtocol = &p
	return ""
}

func excludesSome(addresses convert.Addresses) bool { return !addresses.Not().Empty() }

// reliesOnAddress reports whether a limit, a route or the endpoints of a stream server use the client's address.
func (im *importer) reliesOnAddress(server *directive, l *configs.Listener) bool {
	hasVariable := func(d *directive) bool { return strings.Contains(strings.Join(d.args, ""), "$") }
	byVariable := slices.ContainsFunc(server.named("proxy_pass"), hasVariable)
	return l.MaxConnectionsPerIP > 0 || server.section() == inStream && (byVariable || im.sendProxy(server) != "off")
}

// usesProxyHeaderAddress reports whether an accepted PROXY header replaces the address of the client. In http, other headers can do so too.
func (im *importer) usesProxyHeaderAddress(block *directive) bool {
	for at := block; at != nil; at = at.parent {
		if at.name == "http" {
			header, _ := im.literalValue(block, "real_ip_header")
			return header == "proxy_protocol"
		}
	}
	return true
}

// trustedBalancers returns the peers whose PROXY header nginx accepts.
func (im *importer) trustedBalancers(block *directive) convert.Addresses {
	var all convert.Addresses
	for _, d := range block.inherited("set_real_ip_from") {
		text := strings.Join(d.args, " ")
		if p, ok := convert.Prefix(text); ok {
			all = all.Or(convert.From(p))
		} else if text != "unix:" {
			d.risk("%s is not an IP address or a range, so access rules see the address of that load balancer instead of its clients' "+
				"addresses", convert.Quote(text))
		}
	}
	return all
}

// allowedClients returns the addresses that pass a block's allow and deny rules, and its "if" blocks that test the address.
func (im *importer) allowedClients(block *directive) convert.Addresses {
	// nginx's rules can treat 10.0.0.1 and ::ffff:10.0.0.1 differently. A socket with ipv6only=off reports the second form, while another
	// socket or a load balancer can report the first.
	const bothForms = plainIPv4 | mappedIPv4
	if forms := im.ipv4FormsIn(block); forms != bothForms {
		return im.allowedClientsOfForm(block, forms)
	}
	plain, mapped := im.allowedClientsOfForm(block, plainIPv4), im.allowedClientsOfForm(block, mappedIPv4)
	both := plain.And(mapped)
	if partly := plain.Or(mapped).Without(both); !partly.Empty() {
		im.noteStricter(serverOf(block), "nginx applies its rules differently to IPv4 clients that connect directly to the address with "+
			"ipv6only=off, and so refuses some connections from %s; mqedge refuses all of them", partly)
	}
	return both
}

// allowedClientsOfForm is like allowedClients, but assumes that nginx sees IPv4 clients in one form.
func (im *importer) allowedClientsOfForm(block *directive, form ipv4Form) convert.Addresses {
	served, rules := convert.Everyone(), im.ruleList(block)
	hasIPv4Rules := slices.ContainsFunc(rules, func(d *directive) bool {
		return d.is("all") || formOf(strings.Join(d.args, " ")) == plainIPv4
	})
	// nginx applies the IPv6 rules to an IPv4-mapped client only if there are no IPv4 rules.
	asIPv6 := form == mappedIPv4 && !hasIPv4Rules
	for _, d := range slices.Backward(rules) { // The first matching rule wins, so it is applied last.
		from := ruleClients(d, asIPv6, usesRealIP(block))
		if d.name == "allow" {
			served = served.Or(from)
		} else {
			served = served.Without(from)
		}
	}
	return served.Without(im.guardFromIfs(block, form).refused)
}

// ruleList returns the allow and deny rules of the nearest block that has any.
func (im *importer) ruleList(block *directive) []*directive {
	for at := block; at != nil && at.parent != nil; at = at.parent {
		if list := slices.Concat(at.named("allow"), at.named("deny")); list != nil {
			slices.SortFunc(list, func(a, b *directive) int { return cmp.Compare(a.order, b.order) })
			return list
		}
	}
	return nil
}

// importConnLimits imports the lowest limit_conn values as max_connections and max_connections_per_ip, with the exempt networks.
// countsBalancers means that $remote_addr is a load balancer's address.
func (im *importer) importConnLimits(block *directive, from listen, l *configs.Listener, countsBalancers bool) {
	var imported []zoneLimit
	for _, d := range block.inherited("limit_conn") {
		if len(d.args) != 2 {
			continue // The audit reports it.
		}
		n, ok := convert.Count(d.args[1])
		key, exemptByGeo := im.resolveZoneKey(im.zoneKey(block, d.args[0]))
		key, whyEmpty := im.varsAt(block, from).stripEmptyVariables(key) // For example, $ssl_server_name is empty without TLS.
		switch {
		case im.flagOn(block, "limit_conn_dry_run", false):
			im.Detail(d.place(), "skipped, because limit_conn_dry_run is on")
		case !ok || n == 0:
			im.noteLooser(d, "%s is not a valid limit, so connections are not limited", convert.Quote(d.args[1]))
		case key == "" && whyEmpty != "":
			im.note(d, "%s, so nginx never applies this limit there, and it is skipped", whyEmpty)
		case key == "":
			im.noteLooser(d, "there is no limit_conn_zone named %s, so connections are not limited", convert.Quote(d.args[0]))
		case slices.Contains([]string{"server_port", "server_addr"}, variable(key)) && block.section() == inStream:
			imported = append(imported, zoneLimit{from: d, perPort: variable(key) == "server_port", key: "max_connections"})
			if l.MaxConnections == 0 || n < l.MaxConnections {
				l.MaxConnections = n
			}
		case !slices.Contains([]string{"binary_remote_addr", "remote_addr", "proxy_protocol_addr"}, variable(key)):
			im.noteLooser(d, "mqedge cannot count connections by %s, so this limit is lost; use max_connections for a listener, or "+
				"max_connections_per_ip for each client address", convert.Quote(key))
		default:
			if countsBalancers && variable(key) != "proxy_protocol_addr" {
				im.noteLost(d, "a limit for each load balancer",
					"nginx counts the connections of each load balancer, but mqedge counts those of each client behind it")
			}
			imported = append(imported, zoneLimit{from: d, key: "max_connections_per_ip"})
			if l.MaxConnectionsPerIP == 0 || n < l.MaxConnectionsPerIP {
				l.MaxConnectionsPerIP, l.Unlimited = n, exemptByGeo.Prefixes()
			}
		}
	}
	im.zoneLimits[block] = imported
}

// zoneKey returns the key by which a zone counts, or "".
func (im *importer) zoneKey(block *directive, name string) string {
	for _, zone := range block.inherited("limit_conn_zone") {
		if len(zone.args) == 2 {
			if z, _, _ := strings.Cut(strings.TrimPrefix(zone.args[1], "zone="), ":"); z == name {
				return zone.args[0]
			}
		}
	}
	return ""
}
