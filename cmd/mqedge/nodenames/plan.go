// Package nodenames decides which endpoints of a configuration are ports of the same EMQX node, and what that node is called. For example,
// it finds that 10.0.0.11:1883 and 10.0.0.11:8083 both belong to the node emqx1, so that `mqedge drain emqx1` moves the clients of both
// ports. `mqedge import` and `mqedge init` use the package, mostly through package survey. The package contacts nothing: its caller passes
// in what EMQX, the DNS and the operator have said, as [Evidence].
//
// An operator drains a node by its name, and then restarts the machine that the name suggests. So a name must cover all ports of its node,
// and must not suggest another machine. In doubt, an endpoint gets no name, and a later drain reports that endpoint.
//
// Start reading at [New]. topology.go collects the hosts and ports, join.go groups the ports into nodes, and choose.go names the nodes.
package nodenames

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/mqedge/mqedge/configs"
)

// Evidence is what is known about the endpoints besides the configuration. Addresses and hosts are spelled as in the configuration.
type Evidence struct {
	Brokers  []string                // The names of the upstreams that are known to lead to brokers.
	Reported map[string]string       // The name that EMQX has reported for an address.
	Groups   [][]int                 // The ports that the operator has declared to be one node, on each host.
	IPs      map[string][]netip.Addr // The addresses of each host name.
}

// Plan has the nodes of a configuration.
type Plan struct {
	// Overruled has the groups of [Evidence] whose ports belong to several nodes, according to EMQX or the configuration.
	Overruled [][]int

	topology *topology
}

// New finds the nodes of a configuration, without changing it.
func New(c *configs.Config, e Evidence) *Plan {
	t := newTopology(c, e)
	// The best evidence comes first, because a later step never merges ports that an earlier step has found to be different nodes.
	t.joinByName()
	overruled := t.joinGroups(e.Groups)
	t.joinParallelUpstreams()
	t.nameNodes()
	return &Plan{Overruled: overruled, topology: t}
}

// UnknownPorts returns those of the port numbers that no endpoint has, apart from hook servers.
func UnknownPorts(c *configs.Config, numbers []int) []int {
	ports := newTopology(c, Evidence{}).ports
	return slices.DeleteFunc(slices.Clone(numbers), func(number int) bool {
		return slices.ContainsFunc(ports, func(p *port) bool { return p.number == number && p.role != hookServer })
	})
}

// Node returns the name of the node that has an address, or "" if it is not known.
func (p *Plan) Node(address string) string {
	if port := p.topology.find(address); port != nil {
		return port.node.name
	}
	return ""
}

// Reported returns the name that EMQX has given for the node at an address, or "".
func (p *Plan) Reported(address string) string {
	if port := p.topology.find(address); port != nil {
		return port.node.reportedName
	}
	return ""
}

// Addresses returns the addresses of each node by its name. Those of brokers whose node is not known are under "". A port that only looks
// like a broker's, for example by its number, is included if [Evidence] confirms a broker on the same host.
func (p *Plan) Addresses() map[string][]string {
	all := make(map[string][]string)
	for _, port := range p.topology.ports {
		isBesideBroker := port.role == likelyBroker && len(port.host.nodes(broker)) > 0
		if port.role == broker || isBesideBroker {
			all[port.node.name] = append(all[port.node.name], port.address)
		}
	}
	return all
}

// Endpoints returns the node names to write into the file, by upstream and endpoint address. Names that the file already has are kept.
// Each item of clusters lists addresses that were seen to form one cluster.
//
// hash_strict pins each client to a broker by hashing on node names, or else on addresses. New names would send clients to other brokers,
// which lack their sessions. So such an upstream is skipped, unless its brokers are one cluster, which shares sessions.
func (p *Plan) Endpoints(clusters [][]string) (nodes map[string]map[string]string, skipped []string) {
	nodes = make(map[string]map[string]string)
	for _, u := range p.topology.upstreams {
		names, hasNewName := make(map[string]string), false
		for i, e := range u.config.Endpoints {
			if name := cmp.Or(e.Node, u.ports[i].node.name); name != "" {
				names[e.Address], hasNewName = name, hasNewName || e.Node == ""
			}
		}
		isWithin := func(cluster []string) bool { return p.isWithin(u, cluster) }
		mayHaveSeveralEndpoints := len(u.ports) > 1 || u.config.Discovers()
		changesHash := u.config.HashStrict && hasNewName && mayHaveSeveralEndpoints
		switch {
		case u.role == hookServer, len(names) == 0:
		case changesHash && !slices.ContainsFunc(clusters, isWithin):
			skipped = append(skipped, u.name)
		default:
			nodes[u.name] = names
		}
	}
	return nodes, skipped
}

// isWithin reports whether all ports of an upstream are known to belong to the cluster that was seen at these addresses.
func (p *Plan) isWithin(u *upstream, addresses []string) bool {
	ports, nodes := make(map[*port]bool), make(map[*node]bool)
	for _, address := range addresses {
		if port := p.topology.find(address); port != nil {
			ports[port], nodes[port.node] = true, true
		}
	}
	isOutside := func(port *port) bool {
		if port.inBrokerUpstream { // It must have been seen itself, because a host can run an independent broker beside a cluster's node.
			return !ports[port]
		}
		return !nodes[port.node] // For other ports, such as one with TLS passthrough, any port of the node is enough.
	}
	mayHaveUnlistedPorts := u.config.Discovers()
	return !mayHaveUnlistedPorts && !slices.ContainsFunc(u.ports, isOutside)
}
