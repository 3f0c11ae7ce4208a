package nginx

import (
	"cmp"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// counted returns the variable by which a zone counts, and the clients that it does not count. nginx does not count an empty key, so networks are exempt from a limit
// by a map that has "" for them, of a variable that geo sets by the client's address. A key that is something else is returned as it is.
func counted(s *directive, key string) (by string, unlimited convert.Addresses) {
	choice := block(s, "map", 1, variable(key))
	if choice == nil {
		return key, unlimited
	}
	networks := block(s, "geo", 0, variable(choice.args[0]))
	clients := networks.values()
	if clients == nil {
		return key, unlimited
	}
	results := map[string]string{}
	for _, d := range choice.block {
		if len(d.args) != 1 {
			return key, convert.Addresses{}
		}
		results[d.name] = d.args[0]
	}
	for value, from := range clients {
		result, ok := results[value]
		if !ok {
			result = results["default"]
		}
		switch {
		case result == "":
			unlimited = unlimited.Or(from)
		case by == "" || by == result:
			by = result
		default:
			return key, convert.Addresses{}
		}
	}
	if variable(by) == "" {
		return key, convert.Addresses{}
	}
	return by, unlimited
}

// values returns the clients for each value of a geo block, or nil if there is no block or it has more than networks.
func (d *directive) values() map[string]convert.Addresses {
	if d == nil {
		return nil
	}
	type network struct {
		bits  int
		from  convert.Addresses
		value string
	}
	list := []network{{bits: -1, from: convert.Everyone()}}
	for _, entry := range d.block {
		p, ok := convert.Prefix(entry.name)
		switch {
		case len(entry.args) != 1:
			return nil
		case entry.name == "default":
			list[0].value = entry.args[0]
		case ok:
			list = append(list, network{p.Bits(), convert.From(p), entry.args[0]})
		default:
			return nil // ranges, proxies and other files
		}
	}
	slices.SortStableFunc(list, func(a, b network) int { return cmp.Compare(a.bits, b.bits) }) // the narrowest counts
	clients := map[string]convert.Addresses{}
	for _, n := range list {
		for value, from := range clients {
			clients[value] = from.Without(n.from)
		}
		clients[n.value] = clients[n.value].Or(n.from)
	}
	return clients
}

// block returns the block that sets a variable, which is its argument at a position and its last one.
func block(s *directive, kind string, position int, name string) *directive {
	for at := s; at != nil && name != ""; at = at.parent {
		for _, d := range at.named(kind) {
			if len(d.args) == position+1 && variable(d.args[position]) == name {
				return d
			}
		}
	}
	return nil
}
