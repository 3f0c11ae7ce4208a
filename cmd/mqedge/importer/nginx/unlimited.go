package nginx

import (
	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// counted returns the variable by which a zone counts, and the clients that it does not count. nginx does not count an empty key, so networks are exempt from a limit
// by a map that has "" for them, of a variable that geo sets by the client's address. A key that is something else is returned as it is.
func (im *importer) counted(key string) (by string, unlimited convert.Addresses) {
	choice := im.definedBy("map", 2, variable(key))
	if choice == nil {
		return key, unlimited
	}
	networks := im.definedBy("geo", 1, variable(choice.args[0]))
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

// definedBy returns the block that sets a variable if it is of this kind and has this many arguments, or else nil.
func (im *importer) definedBy(kind string, arguments int, name string) *directive {
	if d := im.variables[name]; d != nil && d.name == kind && len(d.args) == arguments {
		return d.directive
	}
	return nil
}
