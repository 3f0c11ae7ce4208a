package haproxy

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// networkEntry is a line of a map of addresses: a range of client addresses, and the name of the backend for those clients.
type networkEntry = convert.Entry[netip.Prefix]

// addressRoutes returns the routes for a map that chooses the backend by the client's address, as in
//
//	use_backend %[src,map_ip(/etc/haproxy/sites.map)]
//
// There, the map's line "10.8.0.0/16 factory" becomes a route with source 10.8.0.0/16 that leads to the backend factory.
//
// HAProxy's result depends on two things that mqedge's routes do not have. The converter map_ip compares networks, whereas map and map_str
// compare the address as text. And HAProxy can see an IPv4 client in two forms: see [ruleReader.formsOfIPv4]. The routes copy what HAProxy
// really does, and a note names each entry that never matched.
func (r *ruleReader) addressRoutes(m backendMap) []mapRoute {
	im, entriesFor := r.importer, m.addressesAsText
	if m.isMapIP {
		entriesFor = m.networks
		for _, e := range m.entries {
			if _, ok := parseNetwork(e.Key); !ok {
				im.noteLooser(m.line, "%s", skippedNote(e.Key))
			}
		}
	}
	plain, mapped := r.formsOfIPv4()
	onlyMapped := !plain
	entries, neverMatched := entriesFor(onlyMapped)
	if plain && mapped {
		// A route cannot tell the two forms apart, so the routes follow the plain form, which must agree with the mapped form.
		if entriesIfMapped, _ := entriesFor(true); !slices.Equal(entries, entriesIfMapped) {
			im.noteLooser(m.line, "HAProxy sees some IPv4 clients as ::ffff:ADDRESS, for which this map has other results, but mqedge "+
				"treats both forms alike")
		}
	}
	im.noteUnmatched(m.line, neverMatched)
	var routes []mapRoute
	for _, group := range convert.NetworkGroups(entries) {
		route := convert.AnyClient()
		route.Source = keysOf(group)
		routes = append(routes, mapRoute{route, group[0].To})
	}
	return routes
}

// formsOfIPv4 reports in which forms HAProxy's src shows the IPv4 clients of the listener. At least one result is true.
//
//   - With "bind :1883", a client has the plain form, such as 10.8.0.7.
//   - With "bind :::1883", the same client arrives at an IPv6 socket, and has the mapped form ::ffff:10.8.0.7.
//
// An address that a load balancer forwards, in a PROXY header or an HTTP header, is plain on either kind of socket.
func (r *ruleReader) formsOfIPv4() (plain, mapped bool) {
	allSendProxyHeader := r.binds[0].settings.acceptProxy || r.proxySenders.Not().Empty()
	if allSendProxyHeader {
		return true, false
	}
	someAreForwarded := !r.proxySenders.Empty() || !r.setSrcPeers.Empty()
	plain = someAreForwarded
	for _, b := range r.binds {
		for _, address := range b.addresses {
			port, isIPv6Wildcard := strings.CutPrefix(address, "[::]:")
			// If the frontend also binds 0.0.0.0 on this port, that socket gets the IPv4 clients.
			isIPv6SocketWithIPv4Clients := isIPv6Wildcard && !b.v6only && !hasAddress(r.binds, "0.0.0.0:"+port)
			isIPv4Socket := !strings.HasPrefix(address, "[")
			mapped = mapped || isIPv6SocketWithIPv4Clients
			plain = plain || isIPv4Socket
		}
	}
	return plain || !mapped, mapped
}

// addressesAsText returns the entries of a map that compares addresses as text, as in "use_backend %[src,map(sites.map)]". mapped says
// whether HAProxy sees IPv4 clients as ::ffff:ADDRESS.
//
// A key matches only if it is spelled exactly as HAProxy prints an address. So the keys 10.8.0.0/16 and 2001:DB8::1 never match. The key
// 10.8.0.7 matches only the plain form, and the key ::ffff:10.8.0.7 only the mapped form.
func (m *backendMap) addressesAsText(mapped bool) (entries []networkEntry, neverMatched []unmatched) {
	for _, e := range m.entries {
		ip, err := netip.ParseAddr(e.Key)
		isSpelledAsPrinted := err == nil && ip.WithZone("").String() == e.Key
		switch {
		case !isSpelledAsPrinted || ip.Is4In6() && !mapped:
			neverMatched = append(neverMatched, unmatched{e.Key, "this map compares addresses as text, unlike map_ip"})
		case ip.Is4() && mapped:
			neverMatched = append(neverMatched, unmatched{e.Key, "an IPv6 socket shows IPv4 clients as ::ffff:ADDRESS, " +
				"and this map compares text, unlike map_ip"})
		default:
			ip = ip.Unmap()
			entries = append(entries, networkEntry{Key: netip.PrefixFrom(ip, ip.BitLen()), To: e.To})
		}
	}
	return entries, neverMatched
}

// networks returns the entries of a map_ip that can match. mapped says whether HAProxy sees IPv4 clients as ::ffff:ADDRESS.
//
// HAProxy first looks for an IPv4 client among the keys that are written in the family of the client's socket. It looks among the keys of
// the other family only if that fails. Take this map:
//
//	10.8.0.0/16  factory
//	::/0         public
//
// With "bind :1883", the client 10.8.0.7 gets the backend factory. With "bind :::1883", the client gets public, because ::/0 includes
// ::ffff:10.8.0.7. The first entry is then hidden, and is returned in neverMatched.
func (m *backendMap) networks(mapped bool) (entries []networkEntry, neverMatched []unmatched) {
	all := m.writtenNetworks()
	searchedFirst := map[netip.Prefix]string{} // The backend for each IPv4 range that is written in the family of the socket.
	for _, e := range slices.Backward(all) {   // If a key is repeated, its first entry wins.
		if e.Key.Addr().Is4() && e.writtenAsIPv6 == mapped {
			searchedFirst[e.Key] = e.To
		}
	}
	for _, e := range all {
		winningBackend, hidden := "", false
		if isSearchedLast := e.Key.Addr().Is4() && e.writtenAsIPv6 != mapped; isSearchedLast {
			winningBackend, hidden = longestMatch(searchedFirst, e.Key)
		}
		if !hidden {
			entries = append(entries, e.networkEntry)
		} else if mapped && winningBackend != e.To {
			neverMatched = append(neverMatched,
				unmatched{e.Key.String(), "an IPv6 key of the map takes the IPv4 clients of an IPv6 socket first"})
		}
	}
	return entries, neverMatched
}

// writtenNetwork is an entry of a map_ip, with the family in which its key is written. The keys 10.8.0.0/16 and ::ffff:10.8.0.0/112 both
// parse to the same IPv4 range, but HAProxy searches them at different times: see [backendMap.networks].
type writtenNetwork struct {
	networkEntry
	writtenAsIPv6 bool
}

// writtenNetworks parses the keys of a map_ip, and skips invalid keys, which [ruleReader.addressRoutes] reports.
//
// In HAProxy, an IPv6 range that includes ::ffff:0:0/96, such as ::/0, also matches every IPv4 client. In mqedge it does not, so the result
// gets an extra entry for 0.0.0.0/0. If several keys include that range, the narrowest key supplies the backend, as in HAProxy.
func (m *backendMap) writtenNetworks() (all []writtenNetwork) {
	var allIPv4 []writtenNetwork
	narrowestBits := -1
	for _, e := range m.entries {
		ranges, ok := parseNetwork(e.Key)
		if !ok {
			continue
		}
		all = append(all, writtenNetwork{networkEntry{Key: ranges[0], To: e.To}, strings.Contains(e.Key, ":")})
		if coversAllIPv4 := len(ranges) > 1; coversAllIPv4 && ranges[0].Bits() > narrowestBits {
			narrowestBits, allIPv4 = ranges[0].Bits(), []writtenNetwork{{networkEntry{Key: ranges[1], To: e.To}, true}}
		}
	}
	return append(all, allIPv4...)
}

// longestMatch returns the backend of the narrowest range that includes p. For 10.8.1.0/24, it prefers 10.8.0.0/16 to 10.0.0.0/8.
func longestMatch(backends map[netip.Prefix]string, p netip.Prefix) (to string, found bool) {
	for bits := p.Bits(); bits >= 0 && !found; bits-- {
		to, found = backends[netip.PrefixFrom(p.Addr(), bits).Masked()]
	}
	return to, found
}
