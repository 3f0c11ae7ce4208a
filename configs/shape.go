package configs

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gopkg.in/yaml.v3"
)

// unknownValue stands in a suggested line for what the operator has to fill in.
const unknownValue = "…"

// valueWord is text between commas and spaces. Those inside ${…} do not count.
var valueWord = regexp.MustCompile(`(\$\{[^}]*\}|[^, ])+`)

// hasShape reports whether n is a single value, a list or a section as the type requires. If not, it reports what to write.
func (d *decoder) hasShape(n *yaml.Node, t reflect.Type, tag reflect.StructTag, p path) bool {
	want := yaml.MappingNode
	switch {
	case isScalar(t), n.Kind == yaml.ScalarNode && tag.Get("single") != "":
		want = yaml.ScalarNode
	case t.Kind() == reflect.Slice:
		want = yaml.SequenceNode
	}
	knownTag := slices.Contains([]string{"!!map", "!!seq", "!!str", "!!int", "!!float", "!!bool", "!!timestamp", "!!merge"}, n.ShortTag())
	switch {
	case !knownTag && isSecret(tag):
		d.errorf(p.text, "a value that begins with ! is a YAML tag, which is not supported: quote the value")
	case !knownTag:
		d.errorf(p.text, "the YAML tag %s is not supported: remove it", n.ShortTag())
	case n.Kind != want && strings.Contains(n.Value, fullWidthColon): // The colon has turned a section such as level：debug into a text.
		d.errorf(p.text, "%s", cmp.Or(knownKeyWithFullWidthColon(n, everyField(t)), colonMessage))
	case n.Kind != want:
		d.errorf(p.text, "expected %s, found %s: %s", kindName(want), kindName(n.Kind), d.reshaped(n, t, tag, p))
	default:
		return true
	}
	d.unread[p.text] = true
	return false
}

// reshaped returns the remedy for a value of the wrong shape.
func (d *decoder) reshaped(n *yaml.Node, t reflect.Type, tag reflect.StructTag, p path) string {
	write := "write " + p.text[strings.LastIndexByte(p.text, '.')+1:] + ": "
	if strings.HasSuffix(p.text, "]") {
		write = "write "
	}
	if t.Kind() == reflect.Slice && hasReference(n.Value) {
		write = "a ${…} cannot hold a list, so use one for each item: " + write
	}
	values := singleValues(n)
	if len(values) > 0 && n.Kind == yaml.ScalarNode {
		if remedy := typingMistake(values[0], everyField(t)); remedy != "" && !isSecret(tag) {
			return remedy
		}
	}
	switch word := strings.ToLower(n.Value); {
	case p.text == "":
		return "begin with listeners: and upstreams:"
	case t.Kind() == reflect.Slice && n.Kind == yaml.MappingNode && len(n.Content) > 0 && !isScalar(t.Elem()):
		return fmt.Sprintf("begin each item with a dash and a space: - %s: %s", strings.TrimPrefix(n.Content[0].Value, "-"), unknownValue)
	case word == "syslog" && (p.schema == "log" || p.schema == "access_log"):
		return write + "{syslog: {address: " + unknownValue + "}}"
	case word == "stdout" && p.schema == "access_log":
		return write + `{path: "-"}`
	case slices.Contains([]string{"true", "on", "yes"}, word):
		values = nil
	case !slices.Contains([]string{"false", "off", "no", "none"}, word):
	case p.schema == "admin" || p.schema == "access_log": // these are on by default
		values = []string{""}
	case t.Kind() != reflect.Struct:
		return "to turn this off, remove the line"
	default:
		values = nil
	}
	return write + d.example(t, tag, values)
}

// hasReference reports whether a value refers to a variable or a file.
func hasReference(value string) bool { return strings.Contains(value, "${") }

// singleValues returns the words of a single value, or the items of a list that are single values.
func singleValues(n *yaml.Node) []string {
	printable := strings.Join(strings.FieldsFunc(n.Value, unprintable), " ")
	values := valueWord.FindAllString(printable, -1)
	if n.Kind == yaml.SequenceNode {
		for _, item := range n.Content {
			values = append(values, singleValues(item)...)
		}
	}
	return values
}

// example returns YAML of a type on one line, with the values where they fit.
func (d *decoder) example(t reflect.Type, tag reflect.StructTag, values []string) string {
	switch {
	case isScalar(t) && len(values) == 0:
		return unknownValue
	case isScalar(t) && (values[0] == "" || strings.ContainsAny(values[0], "[]{}*&#") || values[0][0] == ':'):
		return unlessSecret(strconv.Quote(values[0]), tag)
	case isScalar(t):
		return unlessSecret(values[0], tag)
	case t.Kind() == reflect.Pointer:
		return d.example(t.Elem(), tag, values)
	case t.Kind() == reflect.Map:
		return "{NAME: " + d.example(t.Elem(), tag, values) + "}"
	case t.Kind() == reflect.Slice:
		items := []string{d.example(t.Elem(), tag, values)}
		for i := 1; i < len(values); i++ {
			items = append(items, d.example(t.Elem(), tag, values[i:]))
		}
		return "[" + strings.Join(items, ", ") + "]"
	}
	meant, fit := 0, 0
	if len(values) > 0 {
		meant, fit = d.bestField(t, values[0])
	}
	var keys []string
	for _, f := range fieldsOf(t) {
		if f.index == meant && fit > 0 {
			keys = append(keys, f.key+": "+d.example(t.Field(f.index).Type, f.tag, values))
		} else if f.tag.Get("required") != "" {
			keys = append(keys, f.key+": "+d.example(t.Field(f.index).Type, f.tag, nil))
		}
	}
	if first := t.Field(0); keys == nil {
		keys = []string{first.Tag.Get("yaml") + ": " + cmp.Or(first.Tag.Get("default"), d.example(first.Type, first.Tag, nil))}
	}
	return "{" + strings.Join(keys, ", ") + "}"
}

// bestField returns the index of the first field of a section that a value fits best, and how well.
func (d *decoder) bestField(t reflect.Type, value string) (index, best int) {
	for i := range t.NumField() {
		if fit := d.fit(t.Field(i).Type, t.Field(i).Tag, value); fit > best {
			index, best = i, fit
		}
	}
	return index, best
}

// fit is 0 if a key does not take a value. It is higher for keys that operators more likely mean.
func (d *decoder) fit(t reflect.Type, tag reflect.StructTag, value string) int {
	switch {
	case t.Kind() == reflect.Slice:
		return d.fit(t.Elem(), tag, value)
	case t.Kind() == reflect.Struct && !isScalar(t):
		_, fit := d.bestField(t, value)
		return fit
	case isScalar(t) && hasReference(value) && tag.Get("kind") != "format":
		// A reference could stand for any value, so it goes to a required key, or else to the section's first.
		if tag.Get("required") != "" {
			return 3
		}
		return 1
	case !isScalar(t) || d.read(value, reflect.New(t).Elem(), tag, path{}) != nil:
		return 0
	case tag.Get("one_of") != "" || tag.Get("kind") == "format" && value != "":
		return 4
	case tag.Get("required") != "":
		return 3
	case tag.Get("default") != "":
		return 2
	}
	return 1
}

func kindName(kind yaml.Kind) string {
	switch kind {
	case yaml.MappingNode:
		return "a section (key: value)"
	case yaml.SequenceNode:
		return "a list"
	}
	return "a single value"
}
