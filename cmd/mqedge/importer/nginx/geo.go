package nginx

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// network is an entry of a geo block. A default entry is two networks, 0.0.0.0/0 and ::/0.
type network struct {
	prefix netip.Prefix
	entry  *directive
}

// networks returns the effective networks of a geo block in their order, and the entries that are something else, such as ranges and
// proxies. Of several entries for one network, nginx uses the last.
func (d *directive) networks() (effective []network, others []*directive) {
	var all []network
	last := map[netip.Prefix]*directive{}
	for _, e := range d.entries() {
		var prefixes []netip.Prefix
		switch p, ok := convert.Prefix(e.name); {
		case e.name == "default":
			prefixes = convert.Everybody()
		case !ok:
			others = append(others, e)
		case formOf(e.name) == mappedIPv4:
			e.deferNote("this entry never matches in nginx, because geo compares IPv4 clients only with IPv4 networks, so it is skipped")
		default:
			prefixes = []netip.Prefix{p}
		}
		for _, p := range prefixes {
			all, last[p] = append(all, network{p, e}), e
		}
	}
	for _, n := range all {
		switch winner := last[n.prefix]; {
		case winner == n.entry:
			effective = append(effective, n)
		case n.entry.name != "default" && winner.args[0] != n.entry.args[0]:
			n.entry.deferNote("this entry never matches in nginx, because the later entry %s replaces it, so it is skipped",
				convert.Quote(winner.name))
		}
	}
	return effective, others
}

// networksByWidth is networks with the widest first. ok is false if the block has other entries.
func (d *directive) networksByWidth() (all []network, ok bool) {
	all, others := d.networks()
	slices.SortStableFunc(all, func(a, b network) int { return cmp.Compare(a.prefix.Bits(), b.prefix.Bits()) })
	return all, others == nil
}

// clientsByValue returns the clients for each value of a geo block, or nil if there is no block or an entry is not a network.
func (d *directive) clientsByValue() map[string]convert.Addresses {
	if d == nil {
		return nil
	}
	if d.geoCache != nil {
		return d.geoCache
	}
	networks, ok := d.networksByWidth()
	if !ok {
		return nil
	}
	d.geoCache = map[string]convert.Addresses{}
	rest := convert.Everyone()
	for _, n := range slices.Backward(networks) { // The narrowest network decides.
		addresses, value := convert.From(n.prefix), n.entry.args[0]
		d.geoCache[value] = d.geoCache[value].Or(addresses.And(rest))
		rest = rest.Without(addresses)
	}
	if !rest.Empty() {
		d.geoCache[""] = d.geoCache[""].Or(rest)
	}
	return d.geoCache
}

// entryWithoutAddress returns the entry of a geo block for an empty variable, or nil. nginx looks up 255.255.255.255 in its place.
func (d *directive) entryWithoutAddress() (entry *directive, ok bool) {
	networks, ok := d.networksByWidth()
	for _, n := range networks {
		if n.prefix.Contains(netip.AddrFrom4([4]byte{255, 255, 255, 255})) {
			entry = n.entry
		}
	}
	return entry, ok
}

// defaultValue returns the value of a geo block for the clients that it does not list.
func (d *directive) defaultValue() (value string) {
	for _, e := range d.named("default") {
		value = strings.Join(e.args, " ")
	}
	return value
}
