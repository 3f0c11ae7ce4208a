package configs

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// Word processors and web pages replace " and ' by these. YAML takes them for letters.
const curlyQuotes = "“”„‘’‚«»"

// Text that is copied from a web page can have this in place of spaces.
const noBreakSpace = "\u00a0"

var (
	curlyQuote       = regexp.MustCompile("[" + curlyQuotes + "]")
	curlyQuoted      = regexp.MustCompile("^[" + curlyQuotes + `].*[` + curlyQuotes + `"']$`)
	keyWithoutSpace  = regexp.MustCompile(`^(- +)?([a-z0-9_]+):([^ \t].*)$`)
	dashWithoutSpace = regexp.MustCompile(`^-[^- \t]`)
)

// typingMistake returns the remedy for a line, or a part of one, that YAML reads differently than people do. Otherwise it returns "".
func typingMistake(text string, keys []field) string {
	if strings.HasPrefix(text, noBreakSpace) || strings.Contains(text, ":"+noBreakSpace) {
		return "a no-break space (U+00A0) is not a space in YAML: type the spaces of this line again"
	}
	if message := keyWithFullWidthColon(text, keys); message != "" {
		return message
	}
	if m := keyWithoutSpace.FindStringSubmatch(text); m != nil {
		if i := slices.IndexFunc(keys, func(f field) bool { return f.key == m[2] }); i >= 0 {
			return "a key needs a colon and a space after it: write " + strings.TrimSpace(m[1]+m[2]+": "+unlessSecret(strings.TrimSpace(m[3]), keys[i].tag))
		}
	}
	mayContainSecret := slices.ContainsFunc(keys, func(f field) bool { return isSecret(f.tag) && strings.Contains(text, f.key) })
	if mayContainSecret { // The remedies below repeat the text.
		return ""
	}
	switch {
	case dashWithoutSpace.MatchString(text):
		return "a space is missing after the dash: write - " + text[1:]
	case curlyQuote.MatchString(text):
		return straightQuotes(text)
	}
	return ""
}

func straightQuotes(text string) string {
	return "curly quotes are not quotes in YAML: write " + curlyQuote.ReplaceAllString(text, `"`)
}

// mistypedLine looks for a typo that explains a syntax error. The parser may notice it late, so the previous non-empty line is checked too.
func mistypedLine(lines []string, errorLine int) (at position, remedy string) {
	keys := everyField(reflect.TypeFor[Config]())
	for n, linesToCheck := errorLine, 2; n > 0 && linesToCheck > 0; n-- {
		line := withoutYAMLComment(lines[n-1])
		text := strings.TrimLeft(line, " \t")
		if remedy := typingMistake(text, keys); remedy != "" {
			return position{n, 1 + len(line) - len(text)}, remedy
		}
		if text != "" {
			linesToCheck--
		}
	}
	return position{}, ""
}

// everyField returns the keys of a section and of all sections in it.
func everyField(t reflect.Type) []field {
	switch {
	case isScalar(t):
		return nil
	case t.Kind() != reflect.Struct:
		return everyField(t.Elem())
	}
	fields := fieldsOf(t)
	for f := range t.Fields() {
		fields = append(fields, everyField(f.Type)...)
	}
	return fields
}

// unlessSecret returns a value as a message may show it.
func unlessSecret(value string, tag reflect.StructTag) string {
	if isSecret(tag) {
		return placeholder
	}
	return value
}
