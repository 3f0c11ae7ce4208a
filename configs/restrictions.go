package configs

import (
	"reflect"
	"strings"
)

func (f field) restricts() bool { return f.tag.Get("restricts") != "" }

// restriction is the same for the keys that form one restriction: a list and its file, or path and exact_path.
func (f field) restriction() string {
	return strings.TrimPrefix(strings.TrimSuffix(f.key, "_file"), "exact_")
}

// emptyRestrictions warns of keys that are written but select everybody because they are empty. Someone who removes the last name from a list
// expects the opposite. It cannot be an error or select nobody, because earlier versions printed configurations with all of these keys.
//
// The keys of written are those in the section, and its values tell whether they have a problem already.
func (d *decoder) emptyRestrictions(v reflect.Value, fields []field, written map[string]bool, p path) {
	settled := map[string]bool{}
	for _, f := range fields {
		if f.restricts() && (written[f.key] || !empty(v.Field(f.index))) {
			settled[f.restriction()] = true
		}
	}
	var keys []string
	for _, f := range fields {
		restriction := f.restriction()
		if _, ok := written[f.key]; ok && f.restricts() && !settled[restriction] {
			keys, settled[restriction] = append(keys, f.key), true
		}
	}
	if len(keys) == 0 || d.unread[p.text] {
		return
	}
	others, remedy := "", "add a value, or remove the key if that is intended"
	if len(keys) > 1 {
		others = " (as well as " + strings.Join(keys[1:], ", ") + ")"
	}
	if v.Type() == reflect.TypeFor[Route]() {
		remedy += "; if no client should take this route, remove the route"
	}
	d.warnf(p.key(keys[0]).text, "is empty%s, so it restricts nothing and every client matches: %s", others, remedy)
}
