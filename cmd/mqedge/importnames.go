package main

import (
	"context"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/configs/convert"
	"github.com/mqedge/mqedge/configs/starter"
	"github.com/mqedge/mqedge/edge/doctor"
)

// nameNodes sets the node of each port that is an endpoint in the file. The only port of a host gets a name as in init. Several ports of one
// host may be one node or many, so they get a name only from EMQX.
func nameNodes(ctx context.Context, say sayFunc, upstreams []brokerUpstream) {
	alone, together := splitBySharedHost(upstreams)
	names := askForNames(ctx, say, together)
	for i, name := range (starter.Setup{Nodes: alone}).NodeNames() {
		names[alone[i]] = name
	}
	for _, u := range upstreams {
		for i := range u.config.Endpoints {
			u.ports[i].Node = names[u.ports[i].Address]
		}
	}
}

// splitBySharedHost returns the addresses of the endpoints that are alone on their host, and the ports of the others. Each is listed once.
func splitBySharedHost(upstreams []brokerUpstream) (alone []string, together []doctor.NodeSurvey) {
	var ports []doctor.NodeSurvey
	seen, portsOfHost := make(map[string]bool), make(map[string]int)
	hostOf := func(port doctor.NodeSurvey) string {
		host, _, _ := net.SplitHostPort(port.Address)
		return convert.SameHost(host)
	}
	for _, u := range upstreams {
		for _, port := range u.ports[:len(u.config.Endpoints)] {
			if !seen[port.Address] {
				seen[port.Address] = true
				portsOfHost[hostOf(port)]++
				ports = append(ports, port)
			}
		}
	}
	for _, port := range ports {
		if portsOfHost[hostOf(port)] == 1 {
			alone = append(alone, port.Address)
		} else {
			together = append(together, port)
		}
	}
	return alone, together
}

// askForNames returns the nodes that EMQX names, by address, and says what to do about the other ports.
func askForNames(ctx context.Context, say sayFunc, ports []doctor.NodeSurvey) map[string]string {
	names, err := doctor.SurveyNames(ctx, responding(ports))
	byNode := make(map[string][]string)
	for _, port := range ports {
		node := names[port.Address]
		byNode[node] = append(byNode[node], admin.Printable(port.Address))
	}
	unnamed := byNode[""]
	delete(byNode, "")
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		say("node %s has %s", node, strings.Join(byNode[node], ", "))
	}
	if err != nil {
		say("cannot ask for the name of a node: %s", admin.Printable(err.Error()))
	}
	if len(unnamed) > 0 {
		say("these endpoints share a host with others, and their node is not known: %s", strings.Join(unnamed, ", "))
		say("  Add the same node: NAME to all ports of one node. If a host has only one node, mqedge drain --host needs no names.")
	}
	return names
}

// responding returns the ports without a failure.
func responding(ports []doctor.NodeSurvey) []doctor.NodeSurvey {
	return slices.DeleteFunc(slices.Clone(ports), func(p doctor.NodeSurvey) bool { return p.Failure != "" })
}

// onePerNode returns the first port of each node. A port without a name is its own node.
func onePerNode(ports []doctor.NodeSurvey) (nodes []doctor.NodeSurvey) {
	seen := make(map[string]bool)
	for _, port := range ports {
		if port.Node == "" || !seen[port.Node] {
			nodes = append(nodes, port)
		}
		seen[port.Node] = true
	}
	return nodes
}
