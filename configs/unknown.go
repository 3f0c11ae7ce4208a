package configs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// unknown reports a key that does not exist where it is written, with a remedy.
func (d *decoder) unknown(e entry, siblings []field, section path) {
	key := e.key.Value
	if remedy := typingMistake(key, siblings); remedy != "" {
		d.mistyped(e.key, section, remedy)
		return
	}
	if section.schema == "upstreams.*" && key == "proxy_protocol" { // As in nginx and EMQX. Here it is a key of listeners.
		d.add(position{e.key.Line, e.key.Column}, section.key(key).text, "unknown key: write send_proxy: v2 to send the PROXY protocol to the endpoints", false)
		return
	}
	var here []string
	for _, f := range siblings {
		if !slices.Contains(here, f.key) {
			here = append(here, f.key)
		}
	}
	otherwise := ": the keys here are " + strings.Join(here, ", ")
	if places := sectionsOf(key, d.keys); len(places) > 0 {
		otherwise = ": it belongs under " + words(places)
		if suggestion := Suggest(key, here); bare(suggestion) != bare(key) {
			here = nil
		}
	}
	d.add(position{e.key.Line, e.key.Column}, section.key(key).text,
		fmt.Sprintf("unknown key%s", didYouMean(key, here, otherwise)), false)
}

// sectionsOf returns the sections that have a key of this name. NAME stands for names that operators choose.
func sectionsOf(key string, keys []string) []string {
	var places []string
	for _, p := range keys {
		section, last := "", p
		if dot := strings.LastIndexByte(p, '.'); dot >= 0 {
			section, last = p[:dot], p[dot+1:]
		}
		if last != key {
			continue
		}
		section = cmp.Or(section, "the top level of the file")
		places = append(places, strings.ReplaceAll(section, "*", "NAME"))
	}
	return places
}
