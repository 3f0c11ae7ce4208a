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

// Short returns the configuration as a person would write it: only values that differ from the defaults, with comments. A comment is one
// line without the #. Its key is the path of the value beside which it stands, such as "upstreams.emqx.tries". Parsing
// the result returns an equal Config. A long list that several sections have is written once, with an anchor.
func (c *Config) Short(comments map[string]string) []byte {
	w := shortWriter{comments: comments, commented: map[string]bool{}, defaults: knownDefaults{}, lists: map[string]*longList{}, anchors: map[string]int{}}
	for at := range comments {
		for end := strings.LastIndexAny(at, ".["); end > 0; end = strings.LastIndexAny(at, ".[") {
			at = at[:end]
			w.commented[at] = true
		}
	}
	w.section(reflect.ValueOf(*c), reflect.ValueOf(Default()), "", 0)
	return w.anchored()
}

type shortWriter struct {
	out       bytes.Buffer
	comments  map[string]string
	commented map[string]bool // paths of sections and lists with a comment in them
	defaults  knownDefaults
	lists     map[string]*longList // by their items
	anchors   map[string]int       // by key
	expanded  int                  // values that aliases stand for
}

// longList is a list with an item a line.
type longList struct {
	end    int    // of its key in the output
	anchor string // "" if it is there only once
}

func itemsOf(list reflect.Value) string { return fmt.Sprint(list.Type(), list.Interface()) }

// aliased writes the alias of a long list that was written before, and reports whether there is one.
func (w *shortWriter) aliased(v reflect.Value, f field, path string, depth int) bool {
	if len(w.lists) == 0 || !isScalar(v.Type().Elem()) || w.commented[path] {
		return false
	}
	l := w.lists[itemsOf(v)]
	if l == nil {
		return false
	}
	if w.expanded += v.Len() + 1; w.expanded > maxExpansion {
		return false
	}
	if l.anchor == "" {
		l.anchor = f.key
		if w.anchors[f.key]++; w.anchors[f.key] > 1 {
			l.anchor = fmt.Sprint(f.key, "_", w.anchors[f.key])
		}
	}
	w.line(f.key+": *"+l.anchor, path, depth)
	return true
}

// anchored returns the output with the anchors of lists that have an alias.
func (w *shortWriter) anchored() []byte {
	written, done := w.out.Bytes(), 0
	var out []byte
	for _, l := range slices.SortedFunc(maps.Values(w.lists), func(a, b *longList) int { return a.end - b.end }) {
		if l.anchor != "" {
			out = append(append(out, written[done:l.end]...), " &"+l.anchor...)
			done = l.end
		}
	}
	return append(out, written[done:]...)
}

// section writes the fields of v that differ from normal.
func (w *shortWriter) section(v, normal reflect.Value, path string, depth int) {
	for _, f := range fieldsOf(v.Type()) {
		value, usual := v.Field(f.index), normal.Field(f.index)
		_, required := f.tag.Lookup("required")
		if !required && !f.differs(v, normal) {
			continue
		}
		if depth == 0 && w.out.Len() > 0 {
			w.out.WriteByte('\n')
		}
		w.field(value, usual, f, join(path, f.key), depth)
	}
}

func (w *shortWriter) field(v, normal reflect.Value, f field, path string, depth int) {
	if v.Kind() == reflect.Pointer {
		v, normal = v.Elem(), w.defaults.of(v.Type().Elem())
	}
	if v.Kind() == reflect.Slice && w.aliased(v, f, path, depth) {
		return
	}
	if w.mayFit(v, normal, path) {
		if line := f.key + ": " + flow(shortNode(v, normal, f.tag)); fits(line, v, f.tag, depth) {
			w.line(line, path, depth)
			return
		}
	}
	switch {
	case v.Kind() == reflect.Slice:
		if isScalar(v.Type().Elem()) && !w.commented[path] && w.lists[itemsOf(v)] == nil {
			w.lists[itemsOf(v)] = &longList{end: w.out.Len() + 2*depth + len(f.key) + 1}
		}
		w.line(f.key+":", path, depth)
		for i := range v.Len() {
			item := v.Index(i)
			w.line("- "+flow(shortNode(item, w.defaults.of(item.Type()), f.tag)), fmt.Sprintf("%s[%d]", path, i), depth+1)
		}
	case v.Kind() == reflect.Map && isScalar(v.Type().Elem()):
		w.line(f.key+":", path, depth)
		for _, name := range sorted(stringMap(v)) {
			w.line(flow(text(name))+": "+flow(printedScalar(v.MapIndex(reflect.ValueOf(name)), f.tag)), join(path, name), depth+1)
		}
	case v.Kind() == reflect.Map:
		w.line(f.key+":", path, depth)
		for i, name := range sorted(stringMap(v)) {
			if i > 0 {
				w.out.WriteByte('\n')
			}
			at, element := join(path, name), v.MapIndex(reflect.ValueOf(name)).Elem()
			w.line(flow(text(name))+":", at, depth+1)
			w.section(element, w.defaults.of(element.Type()), at, depth+2)
		}
	case v.Kind() == reflect.Struct && !isScalar(v.Type()):
		w.line(f.key+":", path, depth)
		w.section(v, normal, path, depth+1)
	default:
		w.line(f.key+": >-", path, depth)
		for _, part := range wordwrap.Lines(v.String(), shortWidth) {
			w.line(part, "", depth+1)
		}
	}
}

// mayFit reports whether v may be written on one line if that is short enough.
func (w *shortWriter) mayFit(v, normal reflect.Value, path string) bool {
	switch {
	case isScalar(v.Type()), reflect.DeepEqual(v.Interface(), normal.Interface()): // an empty section has an effect
		return true
	case v.Kind() == reflect.Map, v.Kind() == reflect.Slice && !isScalar(v.Type().Elem()): // an item a line
		return v.Len() == 0
	}
	return !w.commented[path] && !nested(v)
}

// fits reports whether the line with v is short enough, or cannot be broken.
func fits(line string, v reflect.Value, tag reflect.StructTag, depth int) bool {
	if 2*depth+len(line) <= shortWidth {
		return true
	}
	return isScalar(v.Type()) && (tag.Get("kind") != "format" || !foldable(v.String()))
}

// nested reports whether a section contains sections, or lists of them.
func nested(v reflect.Value) bool {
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

func (w *shortWriter) line(text, path string, depth int) {
	w.out.WriteString(strings.Repeat("  ", depth) + text)
	if comment := w.comments[path]; comment != "" {
		w.out.WriteString(" # " + comment)
	}
	w.out.WriteByte('\n')
}

// shortNode is printed without the values that are equal to normal.
func shortNode(v, normal reflect.Value, tag reflect.StructTag) *yaml.Node {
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
		value, usual := v.Field(f.index), normal.Field(f.index)
		if _, required := f.tag.Lookup("required"); required || f.differs(v, normal) {
			n.Content = append(n.Content, text(f.key), shortNode(value, usual, f.tag))
		}
	}
	return n
}

// safe matches scalars that have the same meaning inside and outside brackets, quoted or not.
var safe = regexp.MustCompile(`^("[^"\\]*"|[A-Za-z0-9$/._-][A-Za-z0-9$/._:@ -]*)$`)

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
	if !safe.MatchString(scalar) {
		list := encoded(&yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle, Content: []*yaml.Node{n}})
		return list[1 : len(list)-1]
	}
	return scalar // an address needs no quotes for its colon
}

func encoded(n *yaml.Node) string {
	b, err := yaml.Marshal(n)
	if err != nil {
		panic(err) // as in YAML
	}
	return strings.TrimSuffix(string(b), "\n")
}

// foldable reports whether YAML's folded style preserves a text.
func foldable(s string) bool {
	return s == strings.Join(strings.Fields(s), " ") && !strings.ContainsFunc(s, unprintable)
}
