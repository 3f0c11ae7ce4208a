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

// access imports who may connect. If the result would accept nearly all clients that nginx refuses, it returns why the listener cannot be
// imported.
func (im *importer) access(s *directive, first listen, l *configs.Listener, comments map[string]string) (why string) {
	served := im.served(s)
	if !first.proxy {
		im.direct++
		l.Allow, l.Deny = served.Lists()
		im.perIP(s, first, l, false)
		return ""
	}
	balancers := im.balancers(s)
	named := !balancers.Empty()
	if !named {
		balancers = convert.Everyone()
	}
	// Rules apply to the client if nginx replaces the address of the peer by that of the header.
	a := convert.Access{Peers: served, Senders: balancers, Clients: convert.Everyone()}
	replaced := named && im.replaces(s)
	if !replaced {
		im.direct++
	} else {
		im.behind++
		a.Peers, a.Clients = convert.Everyone(), served
	}
	trust, served, refused, ok := a.Listener()
	switch {
	case !ok:
		return fmt.Sprintf("nginx accepts connections only from %s, whichever client the PROXY header names, but mqedge would also serve "+
			"other peers that send no header: "+
			"if these addresses are your load balancers, block all other peers with a firewall, replace both allow and deny with "+
			"set_real_ip_from for them (in http, together with real_ip_header proxy_protocol), and import again", a.Peers)
	case !refused.Empty():
		im.noteStricter(first.from, "nginx refuses direct connections from %s, but serves these addresses through a load balancer; mqedge "+
			"refuses them in both cases", refused)
	}
	l.Allow, l.Deny = served.Lists()
	im.perIP(s, first, l, !replaced)
	if trust.Empty() {
		return ""
	}
	p := configs.DefaultProxyProtocol()
	p.Trust = trust.Prefixes()
	if !named {
		comments[".proxy_protocol.trust"] = "dangerous: list only your load balancers"
		report := im.note
		if trust.Most() && im.reliesOnAddress(s, l) {
			report = im.noteLooser
		}
		report(first.from, "proxy_protocol without set_real_ip_from trusts the PROXY header of every peer, so anybody could claim any "+
			"address: list only your load balancers in proxy_protocol.trust; other peers are then served without a header")
	} else if !balancers.Not().Empty() {
		im.noteStricter(first.from, "nginx requires a PROXY header from every peer and trusts it from %s; mqedge refuses other peers if they "+
			"send a header, and serves them if they do not: add a load balancer to proxy_protocol.trust only if it may claim any "+
			"client address", balancers)
	}
	p.Timeout = im.orDefault(s, "proxy_protocol_timeout", 30*time.Second, ".proxy_protocol.timeout", comments)
	l.ProxyProtocol = &p
	return ""
}

// reliesOnAddress reports whether a limit, a route or the endpoints of a stream server use the client's address.
func (im *importer) reliesOnAddress(s *directive, l *configs.Listener) bool {
	byVariable := slices.ContainsFunc(s.named("proxy_pass"), func(d *directive) bool { return strings.Contains(strings.Join(d.args, ""), "$") })
	return l.MaxConnectionsPerIP > 0 || s.section() == inStream && (byVariable || im.sendProxy(s) != "off")
}

// replaces reports whether an accepted PROXY header replaces the address of the client. In http, other headers can do so too.
func (im *importer) replaces(s *directive) bool {
	for at := s; at != nil; at = at.parent {
		if at.name == "http" {
			header, _ := im.word(s, "real_ip_header")
			return header == "proxy_protocol"
		}
	}
	return true
}

// balancers returns the peers whose PROXY header nginx accepts.
func (im *importer) balancers(s *directive) convert.Addresses {
	var all convert.Addresses
	for _, d := range s.inherited("set_real_ip_from") {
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

// served returns who may connect by allow and deny, of which the first match decides, and by if blocks about the address.
func (im *importer) served(s *directive) convert.Addresses {
	if forms := im.formsIn(s); forms != plainIPv4|mappedIPv4 {
		return im.servedAs(s, forms)
	}
	plain, mapped := im.servedAs(s, plainIPv4), im.servedAs(s, mappedIPv4)
	both := plain.And(mapped)
	if partly := plain.Or(mapped).Without(both); !partly.Empty() {
		im.noteStricter(serverOf(s), "nginx applies its rules differently to IPv4 clients that connect directly to the address with "+
			"ipv6only=off, and so refuses some connections from %s; mqedge refuses all of them", partly)
	}
	return both
}

// servedAs is served for IPv4 clients of one form.
func (im *importer) servedAs(s *directive, form ipv4Form) convert.Addresses {
	served, rules := convert.Everyone(), im.ruleList(s)
	hasIPv4Rules := slices.ContainsFunc(rules, func(d *directive) bool {
		return d.is("all") || formOf(strings.Join(d.args, " ")) == plainIPv4
	})
	for _, d := range slices.Backward(rules) {
		from := ruleClients(d, form == mappedIPv4 && !hasIPv4Rules, isForwarded(s))
		if d.name == "allow" {
			served = served.Or(from)
		} else {
			served = served.Without(from)
		}
	}
	return served.Without(im.guardOf(s, form).refused)
}

// ruleList returns the effective rules in their order: those of a server replace those of the blocks around it.
func (im *importer) ruleList(s *directive) []*directive {
	for at := s; at != nil && at.parent != nil; at = at.parent {
		if list := slices.Concat(at.named("allow"), at.named("deny")); list != nil {
			slices.SortFunc(list, func(a, b *directive) int { return cmp.Compare(a.order, b.order) })
			return list
		}
	}
	return nil
}

// perIP imports the lowest limit of connections from one address, and who has none.
func (im *importer) perIP(s *directive, from listen, l *configs.Listener, ofPeers bool) {
	var imported []zoneLimit
	for _, d := range s.inherited("limit_conn") {
		if len(d.args) != 2 {
			continue // The audit reports it.
		}
		n, ok := convert.Count(d.args[1])
		key, unlimited := im.counted(im.zoneKey(s, d.args[0]))
		key, whyEmpty := im.inputsOf(s, from).withoutEmpty(key)
		switch {
		case im.on(s, "limit_conn_dry_run", false):
			im.Detail(d.place(), "skipped, because limit_conn_dry_run is on")
		case !ok || n == 0:
			im.noteLooser(d, "%s is not a valid limit, so connections are not limited", convert.Quote(d.args[1]))
		case key == "" && whyEmpty != "":
			im.note(d, "%s, so nginx never applies this limit there, and it is skipped", whyEmpty)
		case key == "":
			im.noteLooser(d, "there is no limit_conn_zone named %s, so connections are not limited", convert.Quote(d.args[0]))
		case slices.Contains([]string{"server_port", "server_addr"}, variable(key)) && s.section() == inStream:
			imported = append(imported, zoneLimit{from: d, perPort: variable(key) == "server_port", key: "max_connections"})
			if l.MaxConnections == 0 || n < l.MaxConnections {
				l.MaxConnections = n
			}
		case !slices.Contains([]string{"binary_remote_addr", "remote_addr", "proxy_protocol_addr"}, variable(key)):
			im.noteLooser(d, "mqedge cannot count connections by %s, so this limit is lost; use max_connections for a listener, or "+
				"max_connections_per_ip for each client address", convert.Quote(key))
		default:
			if ofPeers && variable(key) != "proxy_protocol_addr" {
				im.lost(d, "a limit for each load balancer",
					"nginx counts the connections of each load balancer, but mqedge counts those of each client behind it")
			}
			imported = append(imported, zoneLimit{from: d, key: "max_connections_per_ip"})
			if l.MaxConnectionsPerIP == 0 || n < l.MaxConnectionsPerIP {
				l.MaxConnectionsPerIP, l.Unlimited = n, unlimited.Prefixes()
			}
		}
	}
	im.zoneLimits[s] = imported
}

// zoneKey returns the key by which a zone counts, or "".
func (im *importer) zoneKey(s *directive, name string) string {
	for _, zone := range s.inherited("limit_conn_zone") {
		if len(zone.args) == 2 {
			if z, _, _ := strings.Cut(strings.TrimPrefix(zone.args[1], "zone="), ":"); z == name {
				return zone.args[0]
			}
		}
	}
	return ""
}
