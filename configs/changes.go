package configs

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// maxListedItems limits how many added or removed items of one list a change names.
const maxListedItems = 10

// Changes describes how a configuration differs from the previous one, with one line for each key, such as
// "drain.over: changed from 30s to 10s". The values of secrets are left out.
func Changes(previous, next *Config) []string {
	var c comparison
	c.values("", reflect.ValueOf(previous), reflect.ValueOf(next), "")
	return c.lines
}

type comparison struct{ lines []string }

func (c *comparison) addLine(key, format string, args ...any) {
	c.lines = append(c.lines, key+": "+fmt.Sprintf(format, args...))
}

// values compares two values of one type. An invalid value stands for a missing key or section.
func (c *comparison) values(key string, before, after reflect.Value, tag reflect.StructTag) {
	before, after = reflect.Indirect(before), reflect.Indirect(after)
	switch {
	case !before.IsValid() && !after.IsValid():
	case !before.IsValid():
		c.addLine(key, "added")
	case !after.IsValid():
		c.addLine(key, "removed")
	case reflect.DeepEqual(before.Interface(), after.Interface()):
	case before.Kind() == reflect.Map:
		names := stringMap(before)
		maps.Copy(names, stringMap(after))
		for _, name := range sorted(names) {
			c.values(key+"."+name, before.MapIndex(reflect.ValueOf(name)), after.MapIndex(reflect.ValueOf(name)), tag)
		}
	case isSecret(tag):
		c.addLine(key, "changed (the value is not shown)")
	case isScalar(before.Type()):
		c.addLine(key, "changed from %s to %s", summary(before, tag), summary(after, tag))
	case before.Kind() == reflect.Slice:
		c.lists(key, before, after, tag)
	default:
		for _, f := range fieldsOf(before.Type()) {
			c.field(strings.TrimPrefix(key+"."+f.key, "."), before, after, f)
		}
	}
}

// field compares one key of two sections.
func (c *comparison) field(key string, before, after reflect.Value, f field) {
	wasWritten, _ := f.written(before)
	isWritten, _ := f.written(after)
	switch from, to := before.Field(f.index), after.Field(f.index); {
	case wasWritten == isWritten || !from.Equal(to):
		c.values(key, from, to, f.tag)
	case isWritten:
		c.addLine(key, "added")
	default:
		c.addLine(key, "removed")
	}
}

func (c *comparison) lists(key string, before, after reflect.Value, tag reflect.StructTag) {
	removed, added := missingFrom(after, before), missingFrom(before, after)
	switch {
	case len(removed) == 0 && len(added) == 0:
		if before.Len() > 0 { // Otherwise an empty list has replaced a missing one.
			c.addLine(key, "changed the order")
		}
	case before.Len() == after.Len() && slices.Equal(removed, added) && !isScalar(before.Type().Elem()): // The items were edited in place.
		for i := range before.Len() {
			c.values(fmt.Sprintf("%s[%d]", key, i), before.Index(i), after.Index(i), tag)
		}
	default:
		c.items(key, "removed", before, removed, tag)
		c.items(key, "added", after, added, tag)
	}
}

func (c *comparison) items(key, verb string, list reflect.Value, indexes []int, tag reflect.StructTag) {
	var texts []string
	for _, i := range indexes[:min(len(indexes), maxListedItems)] {
		texts = append(texts, summary(list.Index(i), tag))
	}
	switch others := len(indexes) - len(texts); {
	case others > 0:
		c.addLine(key, "%s %s and %d more", verb, strings.Join(texts, ", "), others)
	case len(texts) > 0:
		c.addLine(key, "%s %s", verb, strings.Join(texts, ", "))
	}
}

// missingFrom returns the indexes of the items of list that have no equal in other. It takes linear time, because a list of networks can be long.
func missingFrom(other, list reflect.Value) (indexes []int) {
	available := make(map[string]int)
	for i := range other.Len() {
		available[inline(other.Index(i), "", true)]++
	}
	for i := range list.Len() {
		item := inline(list.Index(i), "", true)
		if available[item]--; available[item] < 0 {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// summary returns a value for people to read.
func summary(v reflect.Value, tag reflect.StructTag) string { return inline(v, tag, false) }

// inline returns a value on one line, without unset keys. Unless complete is true, it also hides secrets and omits default values.
func inline(v reflect.Value, tag reflect.StructTag, complete bool) string {
	var parts []string
	switch v = reflect.Indirect(v); {
	case isSecret(tag) && !complete:
		return Hidden
	case isScalar(v.Type()):
		text := printedScalar(v, tag).Value
		if text == "" || strings.ContainsAny(text, " ,;\"\n") {
			return fmt.Sprintf("%q", text)
		}
		return text
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			parts = append(parts, inline(v.Index(i), tag, complete))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case v.Kind() == reflect.Map:
		for _, name := range sorted(stringMap(v)) {
			parts = append(parts, name+": "+inline(v.MapIndex(reflect.ValueOf(name)), tag, complete))
		}
	default:
		for _, f := range fieldsOf(v.Type()) {
			value, byDefault := v.Field(f.index), f.tag.Get("default")
			if value.IsZero() && (byDefault == "" || !isScalar(value.Type())) {
				continue
			}
			if text := inline(value, f.tag, complete); complete || text != byDefault && text != "{}" && text != "[]" {
				parts = append(parts, f.key+": "+text)
			}
		}
	}
	return "{" + strings.Join(parts, ", ") + "}"
}
