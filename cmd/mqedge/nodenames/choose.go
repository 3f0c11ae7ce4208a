package nodenames

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/configs"
)

// nameNodes gives a name to each node, after the ports have been joined into nodes. A node gets the first of these names that is available:
//
//   - The name that the configuration already has, as in "node: blue".
//   - The name that EMQX has reported, such as emqx@10.0.0.11.
//   - The name of an HAProxy server, such as emqx1 from the line "server emqx1 10.0.0.11:1883".
//   - A numbered name, such as node1, but only if no node has a name of the first three kinds. See [topology.numberNodes].
//   - A name made from the node's address. For mq.example.com:1883, that is mq, mq.example.com or mq.example.com-1883.
//
// A node stays without a name if every candidate could mislead the operator.
func (t *topology) nameNodes() {
	for _, p := range t.ports {
		p.node.name = p.node.configuredName
	}
	nodes := t.knownNodes()
	for _, n := range nodes {
		if n.name == "" && !t.taken[n.reportedName] {
			n.name, t.taken[n.reportedName] = n.reportedName, true
		}
	}
	t.numberNodes(nodes)
	for _, n := range nodes {
		for _, p := range n.ports {
			t.nameIfUnnamed(n, p.servers...)
		}
	}
	for _, n := range nodes {
		t.nameIfUnnamed(n, starter.HostNames(n.ports[0].address)...)
	}
}

// knownNodes returns the broker nodes that may get a new name, because there is a reason to believe that each is a whole node.
//
// For example, suppose that a host has brokers on the ports 1883 and 1884, and nothing else is known about them. They could be two nodes,
// or two listeners of one node. If each port got its own name, an operator could drain one name and restart a node that still has clients
// on the other port. So neither port is returned. A host name with several addresses is omitted too, because it may stand for several
// machines.
func (t *topology) knownNodes() (known []*node) {
	for _, h := range t.hosts {
		nodes := h.nodes(broker)
		for _, n := range nodes {
			hasEvidence := n.configuredName != "" || n.reportedName != "" || n.group > 0 || len(n.ports) > 1
			isOnlyNodeOfHost := len(nodes) == 1
			if !h.mayBeSeveral && (hasEvidence || isOnlyNodeOfHost) {
				known = append(known, n)
			}
		}
	}
	return known
}

// numberNodes gives the nodes the names that `mqedge init` would choose, which are normally node1, node2 and so on.
//
// It names either all nodes or none, because numbered names mislead when they stand beside other names. For example, if one node is called
// emqx2@host, or has the line "server s2 10.0.0.11:1883", an operator could take node2 for that node.
func (t *topology) numberNodes(nodes []*node) {
	var addresses []string
	for _, n := range nodes {
		addresses = append(addresses, n.ports[0].address)
	}
	names := starter.Setup{Nodes: addresses}.NodeNames()
	for i, n := range nodes {
		hasServerName := slices.ContainsFunc(n.ports, func(p *port) bool { return len(p.servers) > 0 })
		hasBetterName := n.name != "" || hasServerName
		if hasBetterName || !t.isSafeName(names[i], n) {
			return
		}
	}
	for i, n := range nodes {
		t.nameIfUnnamed(n, names[i])
	}
}

// nameIfUnnamed gives the node the first of the names that is safe for it. A node that already has a name keeps that name.
func (t *topology) nameIfUnnamed(n *node, names ...string) {
	for _, name := range names {
		if n.name == "" && t.isSafeName(name, n) {
			n.name, t.taken[name] = name, true
		}
	}
}

// isSafeName reports whether a name is valid and unused, and cannot make an operator think of another host or another broker. For example,
// s1 is not safe for either of these servers, because an operator who drains s1 might restart the wrong machine:
//
//	backend mqtt
//	    server s1 10.0.0.11:1883
//	backend websocket
//	    server s1 10.0.0.12:8083
//
// Another service on the node's own host may share the name. So the line "server s1 10.0.0.11:18083" for EMQX's dashboard would not by
// itself prevent the broker on 10.0.0.11 from being called s1.
func (t *topology) isSafeName(name string, n *node) bool {
	isOtherHostOrBroker := func(p *port) bool { return p.node != n && (p.host != n.ports[0].host || p.role == broker) }
	isMisleading := slices.ContainsFunc(t.portsSuggestedBy[strings.ToLower(name)], isOtherHostOrBroker)
	return configs.IsEndpointName(name) && !t.taken[name] && !isMisleading
}
