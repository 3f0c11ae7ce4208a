// Package yamledit changes values in a YAML document and leaves the rest of its text alone. Encoding a parsed document again would lose
// its blank lines, its quoting and the alignment of its comments.
package yamledit

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"
)

// ErrLayout means that a value is written in a way that this package cannot edit safely, such as a scalar on several lines.
var ErrLayout = errors.New("its YAML layout cannot be edited safely")

// Change sets one value, and creates the sections that lead to it.
type Change struct {
	Path    []string // Keys and list indexes. The index after the end of a list appends to it.
	Value   string   // YAML. If it ends in a line break, it is written below its key with its comments, unless it goes between braces.
	Comment string   // It follows a key that gets a line of its own.
}

// Apply returns the text with the changes. It verifies that no other value has changed. The caller must have checked that the aliases in
// the text have no cycles.
//
// A value that several places share through an anchor stays shared if all of them get the same changes. Otherwise its aliases become copies.
func Apply(text string, changes ...Change) (string, error) {
	original, err := parse(text)
	if err != nil {
		return "", err
	}
	want := flatten(original.root)
	for _, c := range changes {
		value, err := parse(c.Value)
		if err != nil {
			return "", fmt.Errorf("%s: %w", strings.Join(c.Path, "."), err)
		}
		want.set(c.Path, value.root)
	}
	for _, apply := range []func(*document, Change) error{(*document).set, (*document).setUnshared} {
		d := original
		for _, c := range changes {
			if err := apply(&d, c); err != nil {
				return "", fmt.Errorf("%s: %w", strings.Join(c.Path, "."), err)
			}
		}
		if maps.Equal(flatten(d.root), want) {
			return d.text, nil
		}
	}
	return "", ErrLayout
}

// Scalar returns the value at a path without its quotes, and false if there is none or if it is a section or a list.
func Scalar(text string, path ...string) (string, bool) {
	d, err := parse(text)
	if err != nil {
		return "", false
	}
	visited, missing := walk(d.root, path)
	found := visited[len(visited)-1]
	return found.Value, len(missing) == 0 && found.Kind == yaml.ScalarNode
}

// PathsOf returns the paths of all scalars with this value, which must not be empty.
func PathsOf(text, value string) (paths [][]string) {
	d, err := parse(text)
	if err != nil {
		return nil
	}
	for path, found := range flatten(d.root) {
		if found == value {
			paths = append(paths, strings.Split(strings.TrimSuffix(path, pathSeparator), pathSeparator))
		}
	}
	slices.SortFunc(paths, slices.Compare)
	return paths
}

// set makes a change where the value is written, which may be at an anchor.
func (d *document) set(c Change) error {
	visited, missing := walk(d.root, c.Path)
	n := visited[len(visited)-1]
	parsed, err := parse(c.Value)
	if err != nil {
		return err
	}
	value := parsed.root
	switch {
	case len(missing) == 0 || isNull(n):
		return d.replace(n, inline(nest(missing, value)))
	case n.Kind == yaml.MappingNode && isFlow(n):
		return d.appendInBrackets(n, inlineText(missing[0])+": "+inline(nest(missing[1:], value)))
	case n.Kind == yaml.MappingNode:
		return d.appendLines(n, block(missing, c))
	case n.Kind == yaml.SequenceNode && isFlow(n):
		return d.appendInBrackets(n, inline(value))
	case n.Kind == yaml.SequenceNode:
		return d.appendLines(n, "- "+inline(value)+"\n")
	}
	return ErrLayout
}

// setUnshared makes a change that no other place sees.
func (d *document) setUnshared(c Change) error {
	for {
		visited, _ := walk(d.root, c.Path)
		alias := find(d.root, func(n *yaml.Node) bool { return slices.Contains(visited, n.Alias) })
		if alias == nil {
			return d.set(c)
		}
		if err := d.replace(alias, inline(alias.Alias)); err != nil {
			return err
		}
	}
}
