package handover

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
)

// node is a value in the document. It stays encoded until a path leads through it, so that a large value is not decoded for the
// sake of its neighbours.
type node struct {
	value    json.RawMessage  // nil if the node is empty or expanded
	children map[string]*node // not nil once it is expanded
}

// expand splits an object into its members.
func (n *node) expand() error {
	if n.children != nil {
		return nil
	}
	var members map[string]json.RawMessage
	if n.value != nil {
		if err := json.Unmarshal(n.value, &members); err != nil {
			return err
		}
	}
	n.value, n.children = nil, make(map[string]*node, len(members))
	for key, value := range members {
		n.children[key] = &node{value: value}
	}
	return nil
}

// find returns the node at a path, or nil.
func (n *node) find(path []string) (*node, error) {
	for _, key := range path {
		if err := n.expand(); err != nil {
			return nil, err
		}
		if n = n.children[key]; n == nil {
			return nil, nil
		}
	}
	return n, nil
}

// put stores value at a path. An object is merged into the object that is there; any other value replaces what is there.
func (n *node) put(value json.RawMessage, path []string) error {
	empty := n.value == nil && n.children == nil
	isObject := bytes.HasPrefix(value, []byte("{"))
	if len(path) == 0 && (empty || !isObject) {
		*n = node{value: value}
		return nil
	}
	if err := n.expand(); err != nil {
		return err
	}
	if len(path) > 0 {
		if n.children[path[0]] == nil {
			n.children[path[0]] = &node{}
		}
		return n.children[path[0]].put(value, path[1:])
	}
	var members map[string]json.RawMessage
	if err := json.Unmarshal(value, &members); err != nil {
		return err
	}
	for key, member := range members {
		if err := n.put(member, []string{key}); err != nil {
			return err
		}
	}
	return nil
}

func (n *node) keys() []string { return slices.Sorted(maps.Keys(n.children)) }

func (n *node) encoded() []byte {
	if n.value != nil {
		return n.value
	}
	return n.appendTo(nil)
}

// appendTo appends the node as JSON. A MarshalJSON method would make encoding/json check each value again on every level.
func (n *node) appendTo(out []byte) []byte {
	if n.value != nil {
		return append(out, n.value...)
	}
	out = append(out, '{')
	for i, key := range n.keys() {
		if i > 0 {
			out = append(out, ',')
		}
		quoted, _ := json.Marshal(key) // Encoding a string cannot fail.
		out = n.children[key].appendTo(append(append(out, quoted...), ':'))
	}
	return append(out, '}')
}
