package yamledit

import (
	"errors"
	"regexp"
	"strings"
	"unicode/utf8"

	"gopkg.in/yaml.v3"
)

// The parser tells only where a node begins. These expressions find the other positions.
var (
	anchorAndTag   = regexp.MustCompile(`^([&!]\S*(\s|#.*)+)*`)
	quotedScalar   = regexp.MustCompile(`^(?s:"(\\.|[^"\\])*"|'(''|[^'])*')`)
	closingBracket = regexp.MustCompile(`^([\s,]|#.*)*[\]}]`)
)

// document is a text with its syntax tree. Each edit parses the text again, which makes all earlier nodes invalid.
type document struct {
	text string
	root *yaml.Node
}

func parse(text string) (document, error) {
	var file yaml.Node
	if err := yaml.Unmarshal([]byte(text), &file); err != nil {
		return document{}, err
	}
	if len(file.Content) == 0 {
		return document{}, errors.New("it is empty")
	}
	return document{text, file.Content[0]}, nil
}

// replace puts other text in the place of a scalar, an alias or a value in brackets.
func (d *document) replace(n *yaml.Node, text string) error {
	start := d.start(n)
	if strings.HasSuffix(d.text[:start], ":") {
		text = " " + text
	}
	return d.splice(start, d.end(n), text)
}

// appendInBrackets adds an entry to a section or a list in flow style.
func (d *document) appendInBrackets(n *yaml.Node, entry string) error {
	if len(n.Content) > 0 {
		entry = ", " + entry
	}
	at := d.endOfEntries(n)
	return d.splice(at, at, entry)
}

// appendLines adds an entry to a section or a list in block style.
func (d *document) appendLines(n *yaml.Node, lines string) error {
	start := d.start(n)
	depth := start - strings.LastIndexByte(d.text[:start], '\n') - 1
	lines = indent(lines, depth)
	if n == d.root {
		lines = "\n" + lines
	}
	at := d.endOfBlock(n, depth)
	if !strings.HasSuffix(d.text[:at], "\n") {
		lines = "\n" + lines
	}
	if strings.Contains(d.text, "\r\n") {
		lines = strings.ReplaceAll(lines, "\n", "\r\n")
	}
	return d.splice(at, at, lines)
}

func (d *document) splice(from, to int, text string) error {
	edited, err := parse(d.text[:from] + text + d.text[to:])
	if err != nil {
		return ErrLayout
	}
	*d = edited
	return nil
}

// start returns the offset of a value, after its anchor and its tag.
func (d *document) start(n *yaml.Node) int {
	at := 0
	for range n.Line - 1 {
		at += strings.IndexByte(d.text[at:], '\n') + 1
	}
	for range n.Column - 1 {
		_, size := utf8.DecodeRuneInString(d.text[at:])
		at += size
	}
	return d.skip(at, anchorAndTag)
}

// end returns the offset after a scalar, an alias or a value in brackets. It is wrong for other values, which [Apply] then notices.
func (d *document) end(n *yaml.Node) int {
	length := len(n.Value)
	switch {
	case isFlow(n):
		return d.skip(d.endOfEntries(n), closingBracket)
	case n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0:
		return d.skip(d.start(n), quotedScalar)
	case n.Kind == yaml.AliasNode:
		length += len("*")
	}
	return min(d.start(n)+length, len(d.text))
}

// endOfEntries returns the offset after the last entry between brackets, or after the opening bracket if there is none.
func (d *document) endOfEntries(n *yaml.Node) int {
	if len(n.Content) == 0 {
		return min(d.start(n)+len("{"), len(d.text))
	}
	return d.end(n.Content[len(n.Content)-1])
}

// endOfBlock returns the offset after the last line of a section or a list whose entries are indented by depth. The block includes the
// comments that directly follow it at that depth. It also includes deeper comments, which may be commented-out keys of its last entry.
func (d *document) endOfBlock(n *yaml.Node, depth int) int {
	start := d.start(n)
	lineStart, blockEnd := start, start
	inOutsideComment := false // The current comment lines belong to what follows the block.
	for line := range strings.Lines(d.text[start:]) {
		content := strings.TrimSpace(line)
		lineDepth := len(line) - len(strings.TrimLeft(line, " "))
		isNextKey := n.Kind == yaml.SequenceNode && lineDepth == depth && !strings.HasPrefix(content, "-")
		isOutside := lineDepth < depth || isNextKey || content == "..."
		isComment := strings.HasPrefix(content, "#")
		followsGap := blockEnd < lineStart // The previous line is blank, or a comment outside the block.
		isFirstLine := lineStart == start  // It is cut off at start, so its lineDepth is wrong.
		switch {
		case content == "":
		case isComment && (inOutsideComment || isOutside || followsGap && lineDepth == depth):
			inOutsideComment = true
		case isOutside && !isFirstLine:
			return blockEnd
		default:
			blockEnd, inOutsideComment = lineStart+len(line), false
		}
		lineStart += len(line)
	}
	return blockEnd
}

func (d *document) skip(at int, prefix *regexp.Regexp) int {
	return at + len(prefix.FindString(d.text[at:]))
}
