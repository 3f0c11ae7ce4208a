package nginx

import (
	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// The numbers of arguments in "geo $variable" and "map $source $variable".
const (
	geoArgCount = 1
	mapArgCount = 2
)

// resolveZoneKey returns the variable by which a limit_conn_zone counts, and the exempt clients. nginx does not count an empty key, so
// operators exempt networks like this:
//
//	geo $exempt { default 0; 10.0.0.0/8 1; }
//	map $exempt $key { 0 $binary_remote_addr; 1 ""; }
//
// Any other key is returned unchanged.
func (im *importer) resolveZoneKey(key string) (by string, unlimited convert.Addresses) {
	mapBlock := im.definedBy("map", mapArgCount, variable(key))
	if mapBlock == nil {
		return key, unlimited
	}
	geoBlock := im.definedBy("geo", geoArgCount, variable(mapBlock.args[0]))
	clients := geoBlock.clientsByValue() // It accepts a nil receiver.
	if clients == nil {
		return key, unlimited
	}
	for value, from := range clients {
		entry, ok := mapBlock.lookup(value)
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
