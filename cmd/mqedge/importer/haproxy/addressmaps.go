package haproxy

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

type networkEntry = convert.Entry[netip.Prefix]

// addressRoutes returns the routes for a map of src.
func (r *ruleReader) addressRoutes(m backendMap) []mapRoute {
	im, read := r.importer, m.addressesAsText
	if m.byNetwork {
		read = m.networks
		for _, e := range m.entries {
			if _, ok := network(e.Key); !ok {
				im.looser(m.from, "%s", skippedNote(e.Key))
			}
		}
	}
	plain, mapped := r.formsOfIPv4()
	entries, never := read(!plain)
	if plain && mapped {
		if others, _ := read(true); !slices.Equal(entries, others) {
			im.looser(m.from, "HAProxy sees some IPv4 clients as ::ffff:ADDRESS, for which this map has other results, but mqedge "+
				"treats both forms alike")
		}
	}
	im.noteUnmatched(m.from, never)
	var routes []mapRoute
	for _, group := range convert.NetworkGroups(entries) {
		route := convert.AnyClient()
		route.Source = keysOf(group)
		routes = append(routes, mapRoute{route, group[0].To})
	}
	return routes
}

// formsOfIPv4 reports how src shows the listener's IPv4 clients: plain, or mapped to ::ffff:ADDRESS by an IPv6 socket. A forwarded address
// does not depend on the socket.
func (r *ruleReader) formsOfIPv4() (plain, mapped bool) {
	if r.binds[0].like.proxy || r.senders.Not().Empty() {
		return true, false
	}
	plain = !r.senders.Empty() || !r.forwarders.Empty()
	for _, b := range r.binds {
		for _, address := range b.binds {
			port, onAll := strings.CutPrefix(address, "[::]:")
			mapped = mapped || onAll && !b.only6 && !hasAddress(r.binds, "0.0.0.0:"+port)
			plain = plain || !strings.HasPrefix(address, "[")
		}
	}
	return plain || !mapped, mapped
}

// addressesAsText returns the entries whose key is an address exactly as HAProxy prints it.
func (m *backendMap) addressesAsText(mapped bool) (entries []networkEntry, never []unmatched) {
	for _, e := range m.entries {
		switch ip, err := netip.ParseAddr(e.Key); {
		case err != nil || ip.WithZone("").String() != e.Key || ip.Is4In6() && !mapped:
			never = append(never, unmatched{e.Key, "this map compares addresses as text, unlike map_ip"})
		case ip.Is4() && mapped:
			never = append(never, unmatched{e.Key, "an IPv6 socket shows IPv4 clients as ::ffff:ADDRESS, and this map compares text, " +
				"unlike map_ip"})
		default:
			ip = ip.Unmap()
			entries = append(entries, networkEntry{Key: netip.PrefixFrom(ip, ip.BitLen()), To: e.To})
		}
	}
	return entries, never
}

// networks returns the entries of a map_ip. HAProxy looks for an IPv4 client among the keys that are written in the family of its socket,
// and only then among the others. So ::/0 hides all IPv4 keys on an IPv6 socket.
func (m *backendMap) networks(mapped bool) (entries []networkEntry, never []unmatched) {
	all := m.writtenNetworks()
	preferred := map[netip.Prefix]string{}
	for _, e := range slices.Backward(all) {
		if e.Key.Addr().Is4() && e.asIPv6 == mapped {
			preferred[e.Key] = e.To
		}
	}
	for _, e := range all {
		to, hidden := "", false
		if e.Key.Addr().Is4() && e.asIPv6 != mapped {
			to, hidden = longestMatch(preferred, e.Key)
		}
		if !hidden {
			entries = append(entries, e.networkEntry)
		} else if mapped && to != e.To {
			never = append(never, unmatched{e.Key.String(), "an IPv6 key of the map takes the IPv4 clients of an IPv6 socket first"})
		}
	}
	return entries, never
}

// writtenNetwork is an entry of a map_ip, with the family in which its key is written.
type writtenNetwork struct {
	networkEntry
	asIPv6 bool
}

// writtenNetworks parses the keys. The narrowest IPv6 range that includes ::ffff:0:0/96 also becomes an entry for all of IPv4.
func (m *backendMap) writtenNetworks() (all []writtenNetwork) {
	var allIPv4 []writtenNetwork
	bits := -1
	for _, e := range m.entries {
		p, ok := network(e.Key)
		if !ok {
			continue
		}
		all = append(all, writtenNetwork{networkEntry{Key: p[0], To: e.To}, strings.Contains(e.Key, ":")})
		if len(p) > 1 && p[0].Bits() > bits {
			bits, allIPv4 = p[0].Bits(), []writtenNetwork{{networkEntry{Key: p[1], To: e.To}, true}}
		}
	}
	return append(all, allIPv4...)
}

// longestMatch returns the backend of the narrowest range that includes p.
func longestMatch(backends map[netip.Prefix]string, p netip.Prefix) (to string, found bool) {
	for bits := p.Bits(); bits >= 0 && !found; bits-- {
		to, found = backends[netip.PrefixFrom(p.Addr(), bits).Masked()]
	}
	return to, found
}
