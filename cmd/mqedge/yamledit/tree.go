package yamledit

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"gopkg.in/yaml.v3"
)

const mergeKey = "<<"

// flatDocument has every value of a document by its path, so that [Apply] can verify an edit. Sections, lists and null map to "".
type flatDocument map[string]string

// pathSeparator cannot occur in a key.
const pathSeparator = "\x00"

func flatten(root *yaml.Node) flatDocument {
	flat := make(flatDocument)
	flat.add("", root)
	return flat
}

func (f flatDocument) add(path string, n *yaml.Node) {
	f[path] = n.Value
	if isNull(n) {
		f[path] = ""
	}
	for key, chain := range children(n) {
		f.add(path+key+pathSeparator, chain[len(chain)-1])
	}
}

func (f flatDocument) set(keys []string, value *yaml.Node) {
	path := ""
	for _, key := range keys {
		f[path] = ""
		path += key + pathSeparator
	}
	maps.DeleteFunc(f, func(other, _ string) bool { return strings.HasPrefix(other, path) })
	f.add(path, value)
}

// children returns a chain of nodes for each value of a section or a list. A chain ends with the value, and begins with the sections from
// which a merge key has brought it in.
func children(n *yaml.Node) map[string][]*yaml.Node {
	chains := make(map[string][]*yaml.Node)
	if n.Kind == yaml.SequenceNode {
		for i, item := range n.Content {
			chains[strconv.Itoa(i)] = []*yaml.Node{resolve(item)}
		}
		return chains
	}
	for pair := range slices.Chunk(n.Content, 2) {
		key, value := resolve(pair[0]).Value, resolve(pair[1])
		if key != mergeKey {
			chains[key] = []*yaml.Node{value}
			continue
		}
		for _, source := range mergeSources(value) {
			for key, chain := range children(source) {
				if chains[key] == nil {
					chains[key] = append([]*yaml.Node{source}, chain...)
				}
			}
		}
	}
	return chains
}

func mergeSources(value *yaml.Node) (sources []*yaml.Node) {
	if value.Kind != yaml.SequenceNode {
		return []*yaml.Node{value}
	}
	for _, item := range value.Content {
		sources = append(sources, resolve(item))
	}
	return sources
}

// walk follows a path as far as it exists. It returns the nodes on the way, beginning with the root, and the rest of the path.
func walk(root *yaml.Node, path []string) (visited []*yaml.Node, missing []string) {
	visited = []*yaml.Node{root}
	for i, key := range path {
		chain, exists := children(visited[len(visited)-1])[key]
		if !exists {
			return visited, path[i:]
		}
		visited = append(visited, chain...)
	}
	return visited, nil
}

// find returns the first node that matches, without following aliases, or nil.
func find(n *yaml.Node, matches func(*yaml.Node) bool) *yaml.Node {
	if matches(n) {
		return n
	}
	for _, child := range n.Content {
		if found := find(child, matches); found != nil {
			return found
		}
	}
	return nil
}

func resolve(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

func isNull(n *yaml.Node) bool { return n.ShortTag() == "!!null" }

func isFlow(n *yaml.Node) bool { return n.Style&yaml.FlowStyle != 0 }
