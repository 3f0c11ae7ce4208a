package configs

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"
)

// fullWidthColon is what Chinese and Japanese keyboards type for a colon. It looks like a colon and a space, but YAML takes it for a
// letter. It is legal in comments and in values such as client ids, so it is named only where it explains an error.
const fullWidthColon = "："

// colonMessage repeats nothing of the line, because the text after the colon can be a password.
const colonMessage = `a full-width colon ： (U+FF1A) does not count as a colon: replace it with ":", and put a space after it if it ends a key`

var (
	// wordBeforeColon matches a word with a full-width colon wherever a key can begin: at the start of a line, after the dash of an item,
	// or after { or a comma.
	wordBeforeColon = regexp.MustCompile(`(^(?:- +)?|[{,] *)([^\s:：,{}\[\]]+) *：`)
	quotedText      = regexp.MustCompile(`"(\\.|[^"\\])*"|'[^']*'`)
	// restOfName matches what follows the colon in a correct key that has one in its name, such as "A:" in "租户：A:".
	restOfName = regexp.MustCompile(`^[^\s{\[]*:(\s|$)`)
)

// keyWithFullWidthColon returns the error for a line, or a part of one, in which a full-width colon ends a key. Otherwise it returns "".
func keyWithFullWidthColon(text string, keys []field) string {
	const emptyQuotes = `""`
	text = quotedText.ReplaceAllString(text, emptyQuotes)
	for _, m := range wordBeforeColon.FindAllStringSubmatchIndex(text, -1) {
		before, word, rest := text[m[2]:m[3]], text[m[4]:m[5]], strings.TrimLeft(text[m[1]:], " ")
		if hasKey(keys, word) {
			return colonAfterKey(word)
		}
		// Any word can be a key, because operators choose the names of listeners and tags. But it can also begin an item of a list, as
		// in "- 设备：1", so the word counts as a key only if its surroundings say so.
		beginsSection := strings.HasPrefix(before, "{")
		precedesBracket := strings.HasPrefix(rest, "{") || strings.HasPrefix(rest, "[")
		isOnlyKeyOfLine := before == "" && !restOfName.MatchString(rest) && !strings.HasSuffix(rest, ",")
		if word == emptyQuotes || beginsSection || precedesBracket || isOnlyKeyOfLine {
			return colonMessage
		}
	}
	return ""
}

// knownKeyWithFullWidthColon returns the error for a single value that is meant as one of these keys with its value, such as
// "address：10.0.0.1:1883". Otherwise it returns "".
func knownKeyWithFullWidthColon(n *yaml.Node, keys []field) string {
	word, _, found := strings.Cut(n.Value, fullWidthColon)
	if word = strings.TrimSpace(word); found && hasKey(keys, word) {
		return colonAfterKey(word)
	}
	return ""
}

func colonAfterKey(key string) string {
	return fmt.Sprintf(`%s is followed by a full-width colon ： (U+FF1A), which does not count as a colon: write "%[1]s: " instead`, key)
}

func hasKey(keys []field, key string) bool {
	return slices.ContainsFunc(keys, func(f field) bool { return f.key == key })
}

// isNameJoinedToValue reports whether a full-width colon has joined a name to its value. For example, YAML reads {zone：a} as the name
// "zone：a" without a value, and mqtt：{bind: x} as the name "mqtt：{bind". A name such as "租户：A" or "集群：一[旧]" that has a value
// is correct.
func isNameJoinedToValue(e entry) bool {
	_, rest, found := strings.Cut(e.key.Value, fullWidthColon)
	hasOpenBracket := strings.ContainsAny(rest, "{[") && !strings.ContainsAny(rest, "}]")
	return found && (isNull(e.value) || hasOpenBracket)
}

// colonCauses reports whether the full-width colons in a value are the cause of its error, as in 127.0.0.1：1883. They are not the cause
// if the value has the same error with ordinary colons, such as a log format with a Chinese label and an unknown variable.
func (d *decoder) colonCauses(err error, value string, t reflect.Type, tag reflect.StructTag, p path) bool {
	errWithColons := d.read(withASCIIColons(value), reflect.New(t).Elem(), tag, p)
	return errWithColons == nil || errWithColons.Error() != withASCIIColons(err.Error())
}

// colonInValue returns the error for a value that is invalid because of a full-width colon.
func colonInValue(value string, tag reflect.StructTag) string {
	return "contains a full-width colon ： (U+FF1A), which does not count as a colon: write " + quote(unlessSecret(withASCIIColons(value), tag))
}

func withASCIIColons(text string) string { return strings.ReplaceAll(text, fullWidthColon, ":") }

// mistyped reports a node that YAML has read differently than the operator meant it. Its section is then incomplete, so the keys that seem
// to be missing there are not reported.
func (d *decoder) mistyped(n *yaml.Node, section path, message string) {
	d.add(position{n.Line, n.Column}, section.text, message, asError)
	d.unread[section.text] = true
}
