package yamledit

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"github.com/mqedge/mqedge/internal/test/must"
)

// changesOf reads changes such as "a.b=1;c=2".
func changesOf(list string) (changes []Change) {
	for item := range strings.SplitSeq(list, ";") {
		path, value, _ := strings.Cut(item, "=")
		changes = append(changes, Change{Path: strings.Split(path, "."), Value: value})
	}
	return changes
}

func TestApplyKeepsTheRestOfTheText(t *testing.T) {
	for _, c := range []struct{ name, text, changes, want string }{
		{"a new key", "a:\n    b: 1   # one\n\n# two\nc: 2\n", "a.x=3", "a:\n    b: 1   # one\n    x: 3\n\n# two\nc: 2\n"},
		{"new sections", "a:\n  b: 1\n", "a.x.y=3", "a:\n  b: 1\n  x:\n    y: 3\n"},
		{"a block with a comment", "a: 1\n", "x=y: 3 # three\n", "a: 1\n\nx:\n  y: 3 # three\n"},
		{"a block between braces", "{a: 1}", "x=y: ${Y} # three\n", `{a: 1, x: {y: "${Y}"}}`},
		{"a section in a comment", "a:\n  b: 1\n\n#c:\n  #d: 2\n", "a.x=3", "a:\n  b: 1\n  x: 3\n\n#c:\n  #d: 2\n"},
		{"a last entry in a comment", "a:\n  b: 1\n\n  #c: 2\n", "x=3", "a:\n  b: 1\n\n  #c: 2\n\nx: 3\n"},
		{"a comment at the margin", "a:\n  b: 1\n#c: 2\n  d: 4\n", "a.x=3", "a:\n  b: 1\n#c: 2\n  d: 4\n  x: 3\n"},
		{"no last line break", "a:\n  b: 1", "a.x=3", "a:\n  b: 1\n  x: 3\n"},
		{"Windows", "a:\r\n  b: 1\r\n", "a.x=3", "a:\r\n  b: 1\r\n  x: 3\r\n"},
		{"document markers", "---\na: 1\n...\n", "x=3", "---\na: 1\n\nx: 3\n...\n"},
		{"a quoted value", "größe: 'it''s' # one\n", "größe=2", "größe: 2 # one\n"},
		{"an empty section", "a: # none\nb: {}\n", "a.x=3;b.x=3", "a: {x: 3} # none\nb: {x: 3}\n"},
		{"braces on several lines", "a: {b: [\"}\", # ]\n  ],\n}\n", "a.x=3", "a: {b: [\"}\", # ]\n  ], x: 3,\n}\n"},
		{"items of lists", "a:\n- b: 1\n- {b: 2}\nc: [1]\n", "a.0.x=3;a.1.x=4;a.2=5;c.1=6", "a:\n- b: 1\n  x: 3\n- {b: 2, x: 4}\n- 5\nc: [1, 6]\n"},
		{"all users of an anchor", "a: &s\n  b: 1\nc: *s\n", "a.x=3;c.x=3", "a: &s\n  b: 1\n  x: 3\nc: *s\n"},
		{"only the anchor", "a: &s\n  b: 1\nc: *s\n", "a.x=3", "a: &s\n  b: 1\n  x: 3\nc: {b: 1}\n"},
		{"only the alias", "a: &s {b: 1}\nc: *s\n", "c.x=3", "a: &s {b: 1}\nc: {b: 1, x: 3}\n"},
		{"beside a merge key", "a: &s {b: 1}\nc: {<<: *s}\n", "c.x=3", "a: &s {b: 1}\nc: {<<: *s, x: 3}\n"},
		{"a merged section", "a: &s {b: {y: 1}}\nc:\n  <<: *s\n", "c.b.x=3", "a: &s {b: {y: 1}}\nc:\n  <<: {b: {y: 1, x: 3}}\n"},
	} {
		if got, err := Apply(c.text, changesOf(c.changes)...); got != c.want {
			t.Errorf("%s: got %q (%v), want %q", c.name, got, err, c.want)
		}
	}
}

func TestApplyRefusesWhatItWouldDamage(t *testing.T) {
	for text, changes := range map[string]string{"a: >-\n  one\n  two\n": "a=1", "a: 1\n": "a.b=2", "a: [1]\n": "a.5=2"} {
		if got, err := Apply(text, changesOf(changes)...); !errors.Is(err, ErrLayout) {
			t.Errorf("%s in %q gives %q (%v), want ErrLayout", changes, text, got, err)
		}
	}
}

// documentGenerator writes sections in all styles, with anchors, aliases and merge keys.
type documentGenerator struct {
	*rand.Rand
	anchors []*yaml.Node
}

func (g *documentGenerator) alias() *yaml.Node {
	target := g.anchors[g.IntN(len(g.anchors))]
	return &yaml.Node{Kind: yaml.AliasNode, Value: target.Anchor, Alias: target}
}

func (g *documentGenerator) section(depth int) *yaml.Node {
	n := &yaml.Node{Kind: yaml.MappingNode}
	add := func(key string, value *yaml.Node) {
		n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: key}, value)
	}
	if g.IntN(4) == 0 {
		n.Style = yaml.FlowStyle
	}
	if len(g.anchors) > 0 && g.IntN(4) == 0 {
		add(mergeKey, g.alias())
	}
	texts := []string{"1", "größe", "a, b", "${X:-y}", "it's # }", "[::1]:1883"}
	add("value", &yaml.Node{Kind: yaml.ScalarNode, Value: texts[g.IntN(len(texts))]})
	for i := range g.IntN(depth + 1) {
		if len(g.anchors) > 0 && g.IntN(4) == 0 {
			add(fmt.Sprint("s", i), g.alias())
		} else {
			add(fmt.Sprint("s", i), g.section(depth-1))
		}
	}
	n.Anchor = fmt.Sprint("anchor", len(g.anchors))
	g.anchors = append(g.anchors, n)
	return n
}

func TestApplyChangesExactlyWhatItIsToldInAnyLayout(t *testing.T) {
	for seed := range uint64(500) {
		g := documentGenerator{Rand: rand.New(rand.NewPCG(seed, 0))}
		text := must.Value(yaml.Marshal(g.section(3)))(t)
		var want, got map[string]any
		must.Succeed(t, yaml.Unmarshal(text, &want))
		var changes []Change
		for range 3 {
			var path []string
			section := want
			for range g.IntN(4) {
				key := fmt.Sprint("s", g.IntN(2))
				if section[key] == nil {
					section[key] = map[string]any{}
				}
				path, section = append(path, key), section[key].(map[string]any)
			}
			key := []string{"value", "added"}[g.IntN(2)]
			section[key] = "new"
			changes = append(changes, Change{Path: append(path, key), Value: "new", Comment: "why"})
		}
		edited, err := Apply(string(text), changes...)
		must.Succeed(t, yaml.Unmarshal([]byte(edited), &got))
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("seed %d: %v in\n%s\ngives (%v)\n%s", seed, changes, text, err, edited)
		}
	}
}
