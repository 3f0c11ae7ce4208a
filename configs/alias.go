package configs

import (
	"fmt"

	"gopkg.in/yaml.v3"
)

// maxExpansion limits how many values aliases may add to a file: enough for thousands of endpoints, but not for an alias bomb.
const maxExpansion = 100_000

// resolveAliases replaces each alias by its value. It returns false after an error: an alias within its own anchor, or nested aliases that
// expand too much.
func resolveAliases(r *report, root *yaml.Node) bool {
	a := aliases{report: r, size: map[*yaml.Node]int{}}
	a.limit = count(root) + maxExpansion
	return a.resolve(root)
}

type aliases struct {
	*report
	size  map[*yaml.Node]int // number of values in a node, with aliases expanded; 0 while it is being counted
	limit int
}

func (a *aliases) resolve(n *yaml.Node) bool {
	a.size[n] = 0
	total := 1
	for i, child := range n.Content {
		at := position{child.Line, child.Column}
		if child.Kind == yaml.AliasNode {
			name := child.Value
			child = child.Alias
			n.Content[i] = child
			if size, seen := a.size[child]; seen && size == 0 {
				a.add(at, "", fmt.Sprintf("alias *%s is used inside its own anchor &%s: remove one of them", name, name), asError)
				return false
			}
		}
		if a.size[child] == 0 && !a.resolve(child) {
			return false
		}
		total += a.size[child]
		if total > a.limit {
			a.add(at, "", fmt.Sprintf("aliases expand to more than %d values here: use fewer aliases", maxExpansion), asError)
			return false
		}
	}
	a.size[n] = total
	return true
}

func count(n *yaml.Node) int {
	total := 1
	for _, child := range n.Content {
		total += count(child)
	}
	return total
}
