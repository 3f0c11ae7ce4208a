package nginx

import (
	"net"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// socket is an address at which a server of nginx listens.
type socket struct {
	host   string
	from   *directive // A listen directive, or a server without one.
	server *directive
}

// readSockets records the addresses of all servers of a block, including those that will be left out.
func (im *importer) readSockets(block *directive) {
	for _, server := range block.named("server") {
		for _, l := range im.parseListensQuietly(server) {
			for _, bind := range l.binds {
				host, port, _ := net.SplitHostPort(bind)
				im.sockets[port] = append(im.sockets[port], socket{convert.SameHost(host), l.from, server})
				if host == "::" && slices.Contains(l.from.args, "ipv6only=off") {
					im.dualStack[bind] = true
				}
			}
		}
	}
}

// noteBindOverlap reports a listener as looser if it would get the clients of another server. nginx prefers a server for one address to a
// server for all, and chooses among stream servers by name. served has the servers whose rules the listener applies.
func (im *importer) noteBindOverlap(l *configs.Listener, served ...*directive) {
	own := map[*directive]bool{}
	for _, server := range served {
		own[server] = true
	}
	for _, bind := range l.Bind {
		host, port, _ := net.SplitHostPort(bind)
		host = convert.SameHost(host)
		for _, other := range im.sockets[port] {
			covered := other.host == host || host == "::" || host == "0.0.0.0" && !strings.Contains(other.host, ":")
			if covered && !own[other.server] && !sameRules(served[0], other.server) {
				im.noteLooser(other.from, "the listener for %s would get the clients of this server, and apply the rules of %s to them", bind, im.Origin(served[0].place()))
			}
		}
	}
}

// sameRules reports whether two servers differ at most in their addresses, names and certificates.
func sameRules(a, b *directive) bool {
	rules := func(server *directive) []*directive {
		return slices.DeleteFunc(slices.Clone(server.block), func(d *directive) bool {
			return slices.Contains([]string{"listen", "server_name", "ssl_certificate", "ssl_certificate_key"}, d.name) && d.syntaxError() == ""
		})
	}
	return a.parent == b.parent && slices.EqualFunc(rules(a), rules(b), sameDirective)
}

func sameDirective(a, b *directive) bool {
	return a.name == b.name && slices.Equal(a.args, b.args) && slices.EqualFunc(a.block, b.block, sameDirective)
}

// keepIPv6Only keeps IPv4 clients away from a listener for [::] that nginx opens for IPv6 only. In mqedge that address includes IPv4.
func (im *importer) keepIPv6Only(listens []listen, l *configs.Listener) {
	takesIPv4 := func(k listen) bool { return !strings.HasPrefix(k.binds[0], "[") || im.isDualStack(k) }
	for _, k := range listens {
		port := strings.TrimPrefix(k.binds[0], "[::]")
		withIPv4 := slices.ContainsFunc(listens, func(other listen) bool { return slices.Contains(other.binds, "0.0.0.0"+port) })
		switch {
		case !k.ipv6Only || withIPv4 || !slices.Contains(l.Bind, k.binds[0]):
		case l.ProxyProtocol != nil || l.WebSocket.TrustForwarded != nil || slices.ContainsFunc(listens, takesIPv4):
			// A deny rule would also refuse forwarded IPv4 clients, or those of the listener's other addresses.
			im.noteLooser(k.from, "in mqedge, %s also accepts IPv4 clients, unless you bind to the host's own IPv6 address", k.binds[0])
		default:
			ipv4, _ := convert.Prefix("0.0.0.0/0")
			l.Deny = convert.From(append(l.Deny, ipv4)...).Prefixes()
			im.Detail(k.from.place(), "in mqedge, %s also accepts IPv4 clients, so a deny rule is added to refuse them", k.binds[0])
		}
	}
}
