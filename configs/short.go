package configs

import (
	"bytes"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/mqedge/mqedge/internal/wordwrap"
)

// shortWidth is the maximum width of a line in Short, if it can be broken.
const shortWidth = 100

// Short returns the configuration as a person would write it: only values that differ from the defaults. Parsing the result
// returns the same values. A long list that several sections have is written once, with a YAML anchor.
//
// comments maps a path, such as "upstreams.emqx.tries", to the comment beside that value: one line, without the #.
func (c *Config) Short(comments map[string]string) []byte {
	w := shortWriter{
		comments: comments, commented: map[string]bool{}, defaults: knownDefaults{},
		lists: map[string]*longList{}, anchorCounts: map[string]int{},
	}
	for at := range comments {
		for end := strings.LastIndexAny(at, ".["); end > 0; end = strings.LastIndexAny(at, ".[") {
			at = at[:end]
			w.commented[at] = true
		}
	}
	w.writeSection(reflect.ValueOf(*c), reflect.ValueOf(Default()), "", 0)
	return w.outputWithAnchors()
}

type shortWriter struct {
	out          bytes.Buffer
	comments     map[string]string
	commented    map[string]bool // The paths of sections and lists that contain a comment.
	defaults     knownDefaults
	lists        map[string]*longList // The lists written so far, by listIdentity.
	anchorCounts map[string]int       // How many anchors are named after each YAML key.
	expanded     int                  // How many values the aliases stand for. Parse limits this number.
}

// longList is a list that was written with one item per line.
type longList struct {
	keyEnd int    // The offset in the output after "key:", where an anchor can be inserted.
	anchor string // It is "" until an alias refers to the list.
}

func listIdentity(list reflect.Value) string { return fmt.Sprint(list.Type(), list.Interface()) }

// writeAlias writes v as an alias of an equal long list that was written before, and reports whether it did.
func (w *shortWriter) writeAlias(v reflect.Value, f field, path string, depth int) bool {
	if len(w.lists) == 0 || !isScalar(v.Type().Elem()) || w.commented[path] {
		return false
	}
	l := w.lists[listIdentity(v)]
	if l == nil {
		return false
	}
	if w.expanded += v.Len() + 1; w.expanded > maxExpansion {
		return false
	}
	if l.anchor == "" {
		l.anchor = f.key
		if w.anchorCounts[f.key]++; w.anchorCounts[f.key] > 1 {
			l.anchor = fmt.Sprint(f.key, "_", w.anchorCounts[f.key])
		}
	}
	w.writeLine(f.key+": *"+l.anchor, path, depth)
	return true
}

// outputWithAnchors returns the output with the anchors of lists that have an alias.
func (w *shortWriter) outputWithAnchors() []byte {
	written, done := w.out.Bytes(), 0
	var out []byte
	for _, l := range slices.SortedFunc(maps.Values(w.lists), func(a, b *longList) int { return a.keyEnd - b.keyEnd }) {
		if l.anchor != "" {
			out = append(append(out, written[done:l.keyEnd]...), " &"+l.anchor...)
			done = l.keyEnd
		}
	}
	return append(out, written[done:]...)
}

// writeSection writes the fields of v that are required or differ from defaultValue.
func (w *shortWriter) writeSection(v, defaultValue reflect.Value, path string, depth int) {
	for _, f := range fieldsOf(v.Type()) {
		value, fieldDefault := v.Field(f.index), defaultValue.Field(f.index)
		_, required := f.tag.Lookup("required")
		if !required && !f.differs(v, defaultValue) {
			continue
		}
		if depth == 0 && w.out.Len() > 0 {
			w.out.WriteByte('\n')
		}
		w.writeField(value, fieldDefault, f, join(path, f.key), depth)
	}
}

func (w *shortWriter) writeField(v, defaultValue reflect.Value, f field, path string, depth int) {
	if v.Kind() == reflect.Pointer {
		v, defaultValue = v.Elem(), w.defaults.of(v.Type().Elem())
	}
	if v.Kind() == reflect.Slice && w.writeAlias(v, f, path, depth) {
		return
	}
	if w.mayInline(v, defaultValue, path) {
		if line := f.key + ": " + flow(shortNode(v, defaultValue, f.tag)); staysOnOneLine(line, v, f.tag, depth) {
			w.writeLine(line, path, depth)
			return
		}
	}
	switch {
	case v.Kind() == reflect.Slice:
		if isScalar(v.Type().Elem()) && !w.commented[path] && w.lists[listIdentity(v)] == nil {
			w.lists[listIdentity(v)] = &longList{keyEnd: w.out.Len() + 2*depth + len(f.key) + 1}
		}
		w.writeLine(f.key+":", path, depth)
		for i := range v.Len() {
			item := v.Index(i)
			w.writeLine("- "+flow(shortNode(item, w.defaults.of(item.Type()), f.tag)), fmt.Sprintf("%s[%d]", path, i), depth+1)
		}
	case v.Kind() == reflect.Map && isScalar(v.Type().Elem()):
		w.writeLine(f.key+":", path, depth)
		for _, name := range sorted(stringMap(v)) {
			w.writeLine(flow(text(name))+": "+flow(printedScalar(v.MapIndex(reflect.ValueOf(name)), f.tag)), join(path, name), depth+1)
		}
	case v.Kind() == reflect.Map:
		w.writeLine(f.key+":", path, depth)
		for i, name := range sorted(stringMap(v)) {
			if i > 0 {
				w.out.WriteByte('\n')
			}
			at, element := join(path, name), v.MapIndex(reflect.ValueOf(name)).Elem()
			w.writeLine(flow(text(name))+":", at, depth+1)
			w.writeSection(element, w.defaults.of(element.Type()), at, depth+2)
		}
	case v.Kind() == reflect.Struct && !isScalar(v.Type()):
		w.writeLine(f.key+":", path, depth)
		w.writeSection(v, defaultValue, path, depth+1)
	default: // A long log format is folded.
		w.writeLine(f.key+": >-", path, depth)
		for _, part := range wordwrap.Lines(v.String(), shortWidth) {
			w.writeLine(part, "", depth+1)
		}
	}
}

// mayInline reports whether v may be written on one line if that is short enough.
func (w *shortWriter) mayInline(v, defaultValue reflect.Value, path string) bool {
	switch {
	case isScalar(v.Type()), reflect.DeepEqual(v.Interface(), defaultValue.Interface()): // A section with only defaults must appear as {}.
		return true
	case v.Kind() == reflect.Map, v.Kind() == reflect.Slice && !isScalar(v.Type().Elem()): // Each item gets its own line.
		return v.Len() == 0
	}
	return !w.commented[path] && !hasSubsections(v)
}

// staysOnOneLine reports whether the line with v is short enough, or cannot be broken.
func staysOnOneLine(line string, v reflect.Value, tag reflect.StructTag, depth int) bool {
	if 2*depth+len(line) <= shortWidth {
		return true
	}
	return isScalar(v.Type()) && (tag.Get("kind") != "format" || !foldable(v.String()))
}

// hasSubsections reports whether a section contains sections, or lists of them.
func hasSubsections(v reflect.Value) bool {
	if v.Kind() != reflect.Struct {
		return false
	}
	for _, f := range v.Fields() {
		if !f.IsZero() && !isScalar(f.Type()) && (f.Kind() != reflect.Slice || !isScalar(f.Type().Elem())) {
			return true
		}
	}
	return false
}

func (w *shortWriter) writeLine(text, path string, depth int) {
	w.out.WriteString(strings.Repeat("  ", depth) + text)
	if comment := w.comments[path]; comment != "" {
		w.out.WriteString(" # " + comment)
	}
	w.out.WriteByte('\n')
}

// shortNode returns the YAML node for v. It omits optional fields that are the same in defaultValue.
func shortNode(v, defaultValue reflect.Value, tag reflect.StructTag) *yaml.Node {
	switch {
	case isScalar(v.Type()):
		return printedScalar(v, tag)
	case v.Kind() == reflect.Slice && tag.Get("single") != "" && v.Len() == 1:
		return printedScalar(v.Index(0), tag)
	case v.Kind() != reflect.Struct:
		return new(printer).node(v, tag)
	}
	n := &yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle}
	for _, f := range fieldsOf(v.Type()) {
		value, fieldDefault := v.Field(f.index), defaultValue.Field(f.index)
		if _, required := f.tag.Lookup("required"); required || f.differs(v, defaultValue) {
			n.Content = append(n.Content, text(f.key), shortNode(value, fieldDefault, f.tag))
		}
	}
	return n
}

// flowSafeScalar matches scalars that have the same meaning inside and outside brackets, quoted or not.
var flowSafeScalar = regexp.MustCompile(`^("[^"\\]*"|[A-Za-z0-9$/._-][A-Za-z0-9$/._:@ -]*)$`)

// flow returns n on one line, quoted so that it may also be inside brackets.
func flow(n *yaml.Node) string {
	var parts []string
	switch n.Kind {
	case yaml.SequenceNode:
		for _, item := range n.Content {
			parts = append(parts, flow(item))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case yaml.MappingNode:
		for i := 0; i+1 < len(n.Content); i += 2 {
			parts = append(parts, flow(n.Content[i])+": "+flow(n.Content[i+1]))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	scalar := encoded(n)
	if !flowSafeScalar.MatchString(scalar) {
		list := encoded(&yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle, Content: []*yaml.Node{n}})
		return list[1 : len(list)-1]
	}
	return scalar // Inside brackets, the encoder would needlessly quote an address for its colon.
}

func encoded(n *yaml.Node) string {
	b, err := yaml.Marshal(n)
	if err != nil {
		panic(err) // Nodes that this package builds cannot fail to encode.
	}
	return strings.TrimSuffix(string(b), "\n")
}

// foldable reports whether YAML's folded style preserves a text.
func foldable(s string) bool {
	return s == strings.Join(strings.Fields(s), " ") && !strings.ContainsFunc(s, unprintable)
}
