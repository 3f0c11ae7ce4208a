package convert

import (
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"
)

// replacedBytes is the message about a value of [Result.Misencoded].
const replacedBytes = "Encoding: the original of %s is not valid UTF-8, which mqedge's configuration cannot hold, so the result has " +
	"another value: correct the original or rename the file, and import again."

// Misencoded reports whether a text has bytes that are not valid UTF-8, as in a file that was saved as Latin-1. It is also true of
// [utf8.RuneError], because nginx's parser has already replaced such bytes with that character.
func Misencoded(text string) bool { return strings.ContainsRune(text, utf8.RuneError) }

// replaceInvalidUTF8 makes all strings in a part of the configuration valid UTF-8, and records the misencoded ones. YAML could hold them
// only as !!binary, which mqedge does not load.
//
// The importers reject such a text where it selects clients, because a rule with a changed text could admit more. This function is for all
// other values, such as paths and headers. A changed path names a file that does not exist, so mqedge does not start without the file.
func (d *Draft) replaceInvalidUTF8(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		if !Misencoded(v.String()) {
			return
		}
		valid := strings.ToValidUTF8(v.String(), string(utf8.RuneError))
		v.SetString(valid)
		if !slices.Contains(d.misencodedValues, valid) {
			d.misencodedValues = append(d.misencodedValues, valid)
		}
	case reflect.Pointer:
		d.replaceInvalidUTF8(v.Elem())
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				d.replaceInvalidUTF8(value)
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			d.replaceInvalidUTF8(v.Index(i))
		}
	case reflect.Map:
		for _, key := range v.MapKeys() {
			// The element of a map cannot be changed in place.
			element := reflect.New(v.Type().Elem()).Elem()
			element.Set(v.MapIndex(key))
			d.replaceInvalidUTF8(element)
			v.SetMapIndex(key, element)
		}
	}
}
