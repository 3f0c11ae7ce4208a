package nginx

import (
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
	for value, from := range clients {
		entry, ok := choice.lookup(value)
		if !ok {
			return key, convert.Addresses{}
		}
		result := ""
		if entry != nil {
			result = entry.args[0]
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

// block returns the block that sets a variable, which is its argument at a position and its last one.
func block(s *directive, kind string, position int, name string) *directive {
	for at := s; at != nil && name != ""; at = at.parent {
		for _, d := range slices.Backward(at.named(kind)) { // A later definition replaces an earlier one.
			if len(d.args) == position+1 && variable(d.args[position]) == name {
				return d
			}
		}
	}
	return nil
}
