package survey

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/configs/convert"
	"github.com/mqedge/mqedge/configs/starter"
)

// nameNodes sets the node of each port that is an endpoint in the file. The only port of a host gets a name as in init. Several ports of one
// host may be one node or many, so they get a name only from EMQX.
func nameNodes(ctx context.Context, say SayFunc, upstreams []brokerUpstream) {
	ports := distinctPorts(upstreams)
	var addresses []string
	for _, port := range ports {
		addresses = append(addresses, port.Address)
	}
	alone, together := splitBySharedHost(say, ports, LookUpHosts(ctx, addresses))
	names := askForNames(ctx, say, together)
	for i, name := range (starter.Setup{Nodes: alone}).NodeNames() {
		names[alone[i]] = name
	}
	// Hooks need EMQX's own names, which it tells a user with the recommended rules.
	keepsName := func(p Port) bool { return p.access.Username == "" || !slices.Contains(alone, p.Address) }
	maps.Copy(names, nameByEMQX(ctx, say, slices.DeleteFunc(responding(ports), keepsName)))
	for _, u := range upstreams {
		for i := range u.config.Endpoints {
			u.ports[i].Node = names[u.ports[i].Address]
		}
	}
}

// distinctPorts returns the ports that are endpoints in the file, each once.
func distinctPorts(upstreams []brokerUpstream) (ports []Port) {
	seen := make(map[string]bool)
	for _, u := range upstreams {
		for _, port := range u.ports[:len(u.config.Endpoints)] {
			if !seen[port.Address] {
				seen[port.Address] = true
				ports = append(ports, port)
			}
		}
	}
	return ports
}

// splitBySharedHost returns the addresses of the ports that are alone on their host, and the other ports. hosts has the host of each port,
// because a file can name one host in several ways. A name that may stand for several nodes is in neither result.
func splitBySharedHost(say SayFunc, ports []Port, hosts []Host) (alone []string, together []Port) {
	portsAt := make(map[string]int)
	for _, h := range hosts {
		for _, spelling := range h.spellings() {
			portsAt[spelling]++
		}
	}
	isShared := func(spelling string) bool { return portsAt[spelling] > 1 }
	for i, port := range ports {
		switch h := hosts[i]; {
		case h.MayBeSeveral():
			say("%s has several addresses, but mqedge takes it for one node, and does not balance over them", admin.Printable(port.Address))
			say("  If they are several nodes, list one address of each in the original, and import again.")
		case slices.ContainsFunc(h.spellings(), isShared):
			together = append(together, port)
		default:
			alone = append(alone, port.Address)
		}
	}
	return alone, together
}

// spellings returns the name and the IP addresses of the host, each once.
func (h Host) spellings() []string {
	all := []string{convert.SameHost(h.Name)}
	for _, ip := range slices.Concat(h.V4, h.V6) {
		all = append(all, ip.String())
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// askForNames returns the nodes that EMQX names, by address, and says what to do about the other ports.
func askForNames(ctx context.Context, say SayFunc, ports []Port) map[string]string {
	names, err := askNames(ctx, responding(ports))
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
func responding(ports []Port) []Port {
	return slices.DeleteFunc(slices.Clone(ports), func(p Port) bool { return p.Failure != "" })
}

// onePerNode returns the first port of each node. A port without a name is its own node.
func onePerNode(ports []Port) (nodes []Port) {
	seen := make(map[string]bool)
	for _, port := range ports {
		if port.Node == "" || !seen[port.Node] {
			nodes = append(nodes, port)
		}
		seen[port.Node] = true
	}
	return nodes
}
