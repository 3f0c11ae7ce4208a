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

// A value's shape is a single value, a list or a section (a mapping). For a wrong shape, this file builds a corrected line from what the
// operator wrote. For example, `log: debug` gets the remedy `log: {level: debug}`. config.go explains the struct tags.

// placeholder stands in a suggested line for what the operator has to fill in.
const placeholder = "…"

// valueWord matches text between commas and spaces. A ${…} is never split.
var valueWord = regexp.MustCompile(`(\$\{[^}]*\}|[^, ])+`)

// checkShape reports whether n has the shape that the type requires. If not, it records an error and marks the path as unread.
func (d *decoder) checkShape(n *yaml.Node, t reflect.Type, tag reflect.StructTag, p path) (ok bool) {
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
		d.errorf(p.text, "expected %s, found %s: %s", kindName(want), kindName(n.Kind), d.shapeRemedy(n, t, tag, p))
	default:
		return true
	}
	d.unread[p.text] = true
	return false
}

// shapeRemedy returns the remedy for a value of the wrong shape.
func (d *decoder) shapeRemedy(n *yaml.Node, t reflect.Type, tag reflect.StructTag, p path) string {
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
	word := strings.ToLower(n.Value)
	meansOn := slices.Contains([]string{"true", "on", "yes"}, word)
	meansOff := slices.Contains([]string{"false", "off", "no", "none"}, word)
	switch {
	case p.text == "":
		return "begin with listeners: and upstreams:"
	case t.Kind() == reflect.Slice && n.Kind == yaml.MappingNode && len(n.Content) > 0 && !isScalar(t.Elem()):
		return fmt.Sprintf("begin each item with a dash and a space: - %s: %s", strings.TrimPrefix(n.Content[0].Value, "-"), placeholder)
	case word == "syslog" && (p.schema == "log" || p.schema == "access_log"):
		return write + "{syslog: {address: " + placeholder + "}}"
	case word == "stdout" && p.schema == "access_log":
		return write + `{path: "-"}`
	case meansOff && (p.schema == "admin" || p.schema == "access_log"):
		values = []string{""} // These sections are on by default. An empty bind or path turns them off.
	case meansOff && t.Kind() != reflect.Struct:
		return "to turn this off, remove the line"
	case meansOn || meansOff:
		values = nil // The word is no value for the example.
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

// example returns one line of YAML for type t. It contains the operator's values where they fit, and placeholders for other required keys.
func (d *decoder) example(t reflect.Type, tag reflect.StructTag, values []string) string {
	switch {
	case isScalar(t) && len(values) == 0:
		return placeholder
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
	bestIndex, fit := 0, fitNone
	if len(values) > 0 {
		bestIndex, fit = d.bestField(t, values[0])
	}
	var keys []string
	for _, f := range fieldsOf(t) {
		if f.index == bestIndex && fit > fitNone {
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
		if fit := d.fitScore(t.Field(i).Type, t.Field(i).Tag, value); fit > best {
			index, best = i, fit
		}
	}
	return index, best
}

// The scores of [decoder.fitScore]. The higher a key's score, the more likely the operator meant the value for that key.
const (
	fitNone = iota // The key does not accept the value.
	fitValid
	fitHasDefault
	fitRequired
	fitExact // The key accepts little else: the value is one of its words, or a log format.
)

// fitScore rates how well a value fits a key with this type and tag.
func (d *decoder) fitScore(t reflect.Type, tag reflect.StructTag, value string) int {
	switch {
	case t.Kind() == reflect.Slice:
		return d.fitScore(t.Elem(), tag, value)
	case t.Kind() == reflect.Struct && !isScalar(t):
		_, fit := d.bestField(t, value)
		return fit
	case isScalar(t) && hasReference(value) && tag.Get("kind") != "format":
		// A reference could stand for any value, so it goes to a required key, or else to the section's first.
		if tag.Get("required") != "" {
			return fitRequired
		}
		return fitValid
	case !isScalar(t) || d.read(value, reflect.New(t).Elem(), tag, path{}) != nil:
		return fitNone
	case tag.Get("one_of") != "" || tag.Get("kind") == "format" && value != "":
		return fitExact
	case tag.Get("required") != "":
		return fitRequired
	case tag.Get("default") != "":
		return fitHasDefault
	}
	return fitValid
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
