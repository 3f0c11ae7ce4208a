package admin

import (
	"slices"
	"strings"
)

// Node is the endpoints of one node in an upstream. There is at least one. An endpoint without a node name forms a Node by itself.
type Node []Endpoint

// Nodes groups the endpoints by node, in the order in which the nodes first appear.
func (u *Upstream) Nodes() []Node {
	var nodes []Node
	index := make(map[string]int)
	for _, e := range u.Endpoints {
		if i, known := index[e.Node]; known && e.Node != "" {
			nodes[i] = append(nodes[i], e)
			continue
		}
		index[e.Node] = len(nodes)
		nodes = append(nodes, Node{e})
	}
	return nodes
}

// Name returns the name of the node, or "".
func (n Node) Name() string { return n[0].Node }

// IsUniform reports whether all endpoints have the same state for the same reason, so that one of them can speak for the node.
func (n Node) IsUniform() bool {
	return !slices.ContainsFunc(n, func(e Endpoint) bool { return !e.IsLike(&n[0]) })
}

// IsLike reports whether two endpoints have the same state for the same reason, apart from counts and times.
func (e *Endpoint) IsLike(other *Endpoint) bool {
	sameCause := e.Cause != "" && e.Cause == other.Cause
	return e.State == other.State && e.Health == other.Health && (sameCause || e.Reason == other.Reason)
}

// Label returns the node, the name and the address, omitting those that are empty.
func (e *Endpoint) Label() string { return strings.TrimSpace(e.Node + " " + e.PortLabel()) }

// PortLabel is [Endpoint.Label] without the node.
func (e *Endpoint) PortLabel() string { return strings.TrimSpace(e.OwnName() + " " + e.Address) }

// OwnName returns the name of the endpoint, unless the name of its node says the same.
func (e *Endpoint) OwnName() string {
	// The node of a pod is POD or POD.NAMESPACE, and that of a container is CONTAINER@HOST.
	isPartOfNode := strings.HasPrefix(e.Node, e.Name+".") || strings.HasPrefix(e.Node, e.Name+"@")
	if e.Name == e.Node || isPartOfNode {
		return ""
	}
	return e.Name
}
