package configs

import (
	"cmp"
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// keysPage has the introductions and examples of the page of keys, with a placeholder for each table.
//
//go:embed keys.md.tmpl
var keysPage string

// tablePlaceholder matches the place of a table, such as {{keys log admin}}. A path stands for that key and all keys below it. A path that
// ends with a dot, such as "listeners.", stands only for the keys below.
var tablePlaceholder = regexp.MustCompile(`\{\{keys ([^}]*)\}\}`)

var leadingArticle = regexp.MustCompile(`^(a|an|the) `)

// Markdown returns a page with a description, the allowed values and the default of every key.
//
// Each key goes into the table that names the longest part of its path. For example, listeners.NAME.tls.acme.names is in the table for
// listeners.NAME.tls.acme, and not in the table for listeners.NAME.tls. So a new key in an existing section needs no change to the
// template.
func Markdown() []byte {
	var allPaths []string
	for _, placeholder := range tablePlaceholder.FindAllString(keysPage, -1) {
		allPaths = append(allPaths, pathsIn(placeholder)...)
	}
	keys := Keys().All()
	return []byte(tablePlaceholder.ReplaceAllStringFunc(keysPage, func(placeholder string) string {
		var b strings.Builder
		b.WriteString("| key | value | default | meaning |\n|---|---|---|---|\n")
		for _, k := range keys {
			if slices.Contains(pathsIn(placeholder), closestPath(k, allPaths)) {
				row(&b, k)
			}
		}
		return strings.TrimSuffix(b.String(), "\n")
	}))
}

func pathsIn(placeholder string) []string {
	return strings.Fields(tablePlaceholder.FindStringSubmatch(placeholder)[1])
}

// closestPath returns the longest of the paths that stands for k, or "" if no path does.
func closestPath(k Key, paths []string) string {
	key, closest := strings.ReplaceAll(k.Path, "[]", ""), ""
	for _, p := range paths {
		covers := key == p || strings.HasPrefix(key, strings.TrimSuffix(p, ".")+".")
		if covers && len(p) > len(closest) {
			closest = p
		}
	}
	return closest
}

func row(b *strings.Builder, k Key) {
	fmt.Fprintf(b, "| `%s` | %s | %s | %s |\n", k.Path, cell(shortValue(k)), shortDefault(k), cell(cmp.Or(k.Text, "–")))
}

// shortDefault returns the text of the default column, which is blank for an empty default.
func shortDefault(k Key) string {
	switch {
	case k.Required:
		return "required"
	case strings.HasSuffix(k.Value, offIfOmitted):
		return "off"
	case slices.Contains([]string{"", `""`, "[]", "{}"}, k.Default):
		return ""
	}
	return "`" + k.Default + "`"
}

// shortValue returns the text of the value column. It removes from the description of a value what the page would otherwise repeat in
// many rows.
func shortValue(k Key) string {
	if k.Choices != nil { // A choice can look like an article, as in "a or srv".
		return strings.TrimPrefix(strings.TrimPrefix(k.Value, `"", `), `"" or `)
	}
	value := strings.NewReplacer(
		offIfOmitted, "",
		" such as 5s or 1m30s", "",
		", absolute or relative to the configuration file", "",
		" such as 10.0.0.0/8", "",
		" such as /status", "",
		" such as mqtt.example.com", "",
		" in which * matches any characters", "",
		" in bytes, KiB, MiB or GiB", "",
		"a string that is never shown in messages", "secret",
		"a map from names to strings", "map of names to strings",
		"a map from names of your choice to sections", "map of names to sections",
		"a host name or an address", "host name or address",
		"the name or the number of a port", "port name or number",
		"a whole number, from ", "",
		"a percentage such as 5%, from ", "",
		", from ", ", ",
	).Replace(k.Value)
	if item, ok := strings.CutPrefix(value, listOf); ok {
		return "list of " + plural(item)
	}
	if item, ok := strings.CutPrefix(value, itemOrListOf); ok {
		return "one or more " + plural(item)
	}
	return leadingArticle.ReplaceAllString(value, "")
}

// plural returns the plural of the description of a list's item. Choices and forms such as host:port stay as they are.
func plural(item string) string {
	return strings.NewReplacer(
		"a string", "strings",
		"a host name", "host names",
		"a URL path", "URL paths",
		"an address or a range", "addresses or ranges",
		"an address", "addresses",
		"the name of a protocol", "protocol names",
		"the name of a hook", "hooks",
		"the IANA name of a cipher suite", "IANA suite names",
	).Replace(item)
}

// cell escapes text for a table. Between backticks, Markdown would show an escape as it is written, except for that of the vertical bar.
func cell(text string) string {
	parts := strings.Split(strings.ReplaceAll(text, "|", `\|`), "`")
	for i := 0; i < len(parts); i += 2 {
		parts[i] = strings.NewReplacer("<", "&lt;", "*", `\*`, "[", `\[`).Replace(parts[i])
	}
	return strings.Join(parts, "`")
}
