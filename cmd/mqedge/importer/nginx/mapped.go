package nginx

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// ipv4Form is a set of the ways in which nginx represents an IPv4 client. They matter where it compares addresses as text or by family,
// whereas mqedge treats both alike.
type ipv4Form int

const (
	plainIPv4  ipv4Form = 1 << iota // Like 10.0.0.1.
	mappedIPv4                      // Like ::ffff:10.0.0.1, as a socket with ipv6only=off reports it.
)

// formOf returns the form in which an IPv4 address or network is written, or 0 for any other text.
func formOf(text string) ipv4Form {
	switch p, ok := convert.Prefix(text); { // Prefix turns a mapped address into plain IPv4.
	case !ok || !p.Addr().Is4():
		return 0
	case strings.Contains(text, ":"):
		return mappedIPv4
	}
	return plainIPv4
}

// isDualStack reports whether a listen directive is for [::] with IPv4. nginx allows ipv6only=off once per address, and applies it to all
// servers there.
func (im *importer) isDualStack(l listen) bool { return im.dualStack[l.binds[0]] }

func (im *importer) ipv4FormAt(l listen) ipv4Form {
	if im.isDualStack(l) {
		return mappedIPv4
	}
	return plainIPv4
}

// ipv4FormsIn returns the forms that the IPv4 clients of a server or a location have.
func (im *importer) ipv4FormsIn(block *directive) (forms ipv4Form) {
	for _, l := range im.parseListensQuietly(serverOf(block)) {
		forms |= im.ipv4FormAt(l)
	}
	if hasNoListens := forms == 0; hasNoListens || usesRealIP(block) { // A load balancer can report plain addresses on any socket.
		forms |= plainIPv4
	}
	return forms
}

// usesRealIP reports whether nginx takes client addresses from trusted load balancers in a block.
func usesRealIP(block *directive) bool { return block.inherited("set_real_ip_from") != nil }

// clientWithAddress returns the client whose $remote_addr equals text. ok is false if there is none, as when text is a network.
func clientWithAddress(text string, forms ipv4Form) (client netip.Prefix, ok bool) {
	address, err := netip.ParseAddr(text)
	inOtherForm := formOf(text)&^forms != 0
	if err != nil || address.String() != text || inOtherForm {
		return netip.Prefix{}, false
	}
	return convert.Prefix(text)
}

// whyNoAddress explains why clientWithAddress finds no client.
func whyNoAddress(text string) string {
	const compares = "nginx compares the address as text here"
	if formOf(text) == plainIPv4 && !strings.Contains(text, "/") {
		return compares + ", and with ipv6only=off that of an IPv4 client begins with ::ffff:"
	}
	return compares + ", and no client's address is written like this"
}

// comparesAddressText reports whether the destination of a stream server depends on a map of $remote_addr.
func (im *importer) comparesAddressText(server *directive) bool {
	return slices.ContainsFunc(server.named("proxy_pass"), func(pass *directive) bool {
		return slices.ContainsFunc(im.referencedBlocks(pass), func(d *directive) bool {
			return d.name == "map" && variable(d.args[0]) == "remote_addr"
		})
	})
}

// ruleClients returns the clients that an allow or a deny matches. To nginx, a mapped rule such as "deny ::ffff:10.0.0.1" is an IPv6 rule.
// IPv6 rules apply to IPv4 clients only if those are mapped and the block has no IPv4 rules: then asIPv6 is true.
func ruleClients(d *directive, asIPv6, behindBalancer bool) convert.Addresses {
	text := strings.Join(d.args, " ")
	p, ok := convert.Prefix(text)
	isMappedRule := formOf(text) == mappedIPv4
	switch {
	case text == "all":
		return convert.Everyone()
	case text == "unix:": // mqedge does not listen on Unix sockets.
	case !ok:
		d.risk("%s is not an address or a range, so this rule is lost", convert.Quote(text))
	case asIPv6 && p.Contains(netip.MustParseAddr("::ffff:0.0.0.0")): // An IPv6 range such as ::/0 includes every mapped address.
		return convert.From(p).Or(allIPv4())
	case !isMappedRule:
		return convert.From(p)
	// Only mapped rules remain.
	case asIPv6:
		return convert.From(p)
	case behindBalancer && d.name == "deny": // A load balancer may send this form. In doubt, a deny applies and an allow does not.
		return convert.From(p)
	default:
		d.deferNote("this rule never matches where nginx compares IPv4 clients only with IPv4 rules, so it is skipped there")
	}
	return convert.Addresses{}
}

func allIPv4() convert.Addresses { return convert.From(netip.PrefixFrom(netip.IPv4Unspecified(), 0)) }
func allIPv6() convert.Addresses { return allIPv4().Not() }
