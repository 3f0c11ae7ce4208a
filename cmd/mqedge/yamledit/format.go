package yamledit

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gopkg.in/yaml.v3"
)

const indentStep = 2

// unquoted matches scalars that need no quotes, even between brackets.
var unquoted = regexp.MustCompile(`^(<<|[\w$/.]([\w$/.:@-]*\w)?)$`)

// inline returns a value on one line, without its anchors and comments.
func inline(n *yaml.Node) string {
	var parts []string
	switch {
	case n.Kind == yaml.AliasNode:
		return "*" + n.Value
	case n.Kind == yaml.SequenceNode:
		for _, item := range n.Content {
			parts = append(parts, inline(item))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case n.Kind == yaml.MappingNode:
		for pair := range slices.Chunk(n.Content, 2) {
			parts = append(parts, inline(pair[0])+": "+inline(pair[1]))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	case isNull(n):
		return "null"
	case n.Style != 0:
		return strconv.Quote(n.Value)
	}
	return inlineText(n.Value)
}

func inlineText(text string) string {
	if unquoted.MatchString(text) {
		return text
	}
	return strconv.Quote(text)
}

// nest puts a value into a section for each key.
func nest(keys []string, value *yaml.Node) *yaml.Node {
	for _, key := range slices.Backward(keys) {
		value = &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{{Kind: yaml.ScalarNode, Value: key}, value}}
	}
	return value
}

// block returns the lines of a change, with a level of indentation for each key.
func block(keys []string, c Change) string {
	key := inlineText(keys[0]) + ":"
	if len(keys) > 1 {
		return key + "\n" + indent(block(keys[1:], c), indentStep)
	}
	comment := ""
	if c.Comment != "" {
		comment = " # " + c.Comment
	}
	if strings.HasSuffix(c.Value, "\n") {
		return key + comment + "\n" + indent(c.Value, indentStep)
	}
	return key + " " + c.Value + comment + "\n"
}

func indent(lines string, spaces int) string {
	var b strings.Builder
	for line := range strings.Lines(lines) {
		b.WriteString(strings.Repeat(" ", spaces) + line)
	}
	return b.String()
}
