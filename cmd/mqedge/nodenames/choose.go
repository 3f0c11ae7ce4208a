package nodenames

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/configs"
)

// nameNodes gives each node the first name that it can have: that in the configuration, EMQX's, that of a server, or a generated one.
func (s *site) nameNodes() {
	for _, p := range s.ports {
		p.node.name = p.node.written
	}
	nodes := s.knownNodes()
	for _, n := range nodes {
		if n.name == "" && !s.taken[n.reported] {
			n.name, s.taken[n.reported] = n.reported, true
		}
	}
	s.number(nodes)
	for _, n := range nodes {
		for _, p := range n.ports {
			s.offer(n, p.servers...)
		}
	}
	for _, n := range nodes {
		s.offer(n, starter.HostNames(n.ports[0].address)...)
	}
}

// knownNodes returns the nodes of brokers, without the single ports that may as well belong to another node of their host.
func (s *site) knownNodes() (known []*node) {
	for _, h := range s.hosts {
		nodes := h.nodes(broker)
		for _, n := range nodes {
			hasEvidence := n.written != "" || n.reported != "" || n.group > 0 || len(n.ports) > 1
			if !h.mayBeSeveral && (hasEvidence || len(nodes) == 1) {
				known = append(known, n)
			}
		}
	}
	return known
}

// number names all nodes as init does, or none. Beside other names, such as emqx2@host or the server s2, node2 could be taken for them.
func (s *site) number(nodes []*node) {
	var addresses []string
	for _, n := range nodes {
		addresses = append(addresses, n.ports[0].address)
	}
	names := starter.Setup{Nodes: addresses}.NodeNames()
	for i, n := range nodes {
		hasServerName := slices.ContainsFunc(n.ports, func(p *port) bool { return len(p.servers) > 0 })
		if n.name != "" || hasServerName || !s.identifies(names[i], n) {
			return
		}
	}
	for i, n := range nodes {
		s.offer(n, names[i])
	}
}

// offer gives a node without a name the first one that identifies it.
func (s *site) offer(n *node, names ...string) {
	for _, name := range names {
		if n.name == "" && s.identifies(name, n) {
			n.name, s.taken[name] = name, true
		}
	}
}

// identifies reports whether a name suggests neither another host nor another broker. A service beside the node, such as its
// dashboard, may have the same name.
func (s *site) identifies(name string, n *node) bool {
	isElsewhere := func(p *port) bool { return p.node != n && (p.host != n.ports[0].host || p.role == broker) }
	return configs.IsEndpointName(name) && !s.taken[name] && !slices.ContainsFunc(s.suggested[strings.ToLower(name)], isElsewhere)
}
