package survey

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/nodenames"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/admin"
)

// NameWithoutAsking writes node names into c's endpoints. It derives them from c and --node-ports, and contacts neither EMQX nor the DNS.
func NameWithoutAsking(o Options, c *configs.Config) {
	all := make(map[string]Settings)
	addNames(o.Say, planNodesOffline(o, c), nil, all)
	for name, settings := range all {
		settings.applyTo(name, c.Upstreams[name], nil)
	}
}

// planNodesOffline groups the endpoints into named nodes, and prints them. It assumes that each upstream of an MQTT listener leads to
// brokers.
func planNodesOffline(o Options, c *configs.Config) *nodenames.Plan {
	evidence := nodenames.Evidence{Groups: o.NodePorts}
	for _, u := range mqttUpstreams(c, nil) {
		evidence.Brokers = append(evidence.Brokers, u.name)
	}
	plan := nodenames.New(c, evidence)
	reportNodes(o.Say, plan)
	return plan
}

// planNodes is like planNodesOffline, but asks EMQX and the DNS unless o.Offline is set. Only the given upstreams then count as brokers,
// and it sets [Port.Node] for their configured endpoints. It does not change c.
func planNodes(ctx context.Context, o Options, c *configs.Config, upstreams []brokerUpstream) *nodenames.Plan {
	if o.Offline {
		return planNodesOffline(o, c)
	}
	reported, err := askNames(ctx, responding(distinctPorts(upstreams)))
	if err != nil {
		o.Say("cannot ask for the name of a node: %s", admin.Printable(err.Error()))
	}
	evidence := nodenames.Evidence{Reported: reported, Groups: o.NodePorts, IPs: lookUpEndpoints(ctx, o.Say, c, distinctPorts(upstreams))}
	for _, u := range upstreams {
		evidence.Brokers = append(evidence.Brokers, u.name)
	}
	plan := nodenames.New(c, evidence)
	reportNodes(o.Say, plan)
	for _, u := range upstreams {
		for i := range u.config.Endpoints { // u.ports begins with the configured endpoints, in order.
			u.ports[i].Node = plan.Node(u.ports[i].Address)
		}
	}
	return plan
}

// lookUpEndpoints returns the addresses of all hosts, because a file can name one host in several ways. It reports the brokers whose
// name may stand for several nodes.
func lookUpEndpoints(ctx context.Context, say SayFunc, c *configs.Config, brokers []Port) map[string][]netip.Addr {
	var addresses []string
	for _, u := range c.Upstreams {
		for _, e := range u.Endpoints {
			addresses = append(addresses, e.Address)
		}
	}
	slices.Sort(addresses)
	addresses = slices.Compact(addresses)
	ips := make(map[string][]netip.Addr)
	for i, h := range LookUpHosts(ctx, addresses) {
		ips[h.Name] = slices.Concat(h.V4, h.V6)
		if h.MayBeSeveral() && slices.ContainsFunc(brokers, func(p Port) bool { return p.Address == addresses[i] }) {
			say("%s has several addresses, but mqedge takes it for one node, and does not balance over them", admin.Printable(addresses[i]))
			say("  If they are several nodes, list one address of each.")
		}
	}
	return ips
}

// reportNodes lists the ports of each node, and says what to do about the other ports.
func reportNodes(say SayFunc, plan *nodenames.Plan) {
	for _, group := range plan.Overruled {
		say("the ports %v are not grouped, because EMQX or the file says that they belong to different nodes", group)
	}
	addresses := plan.Addresses()
	for _, node := range slices.Sorted(maps.Keys(addresses)) {
		if node != "" {
			say("node %s has %s", node, admin.Printable(strings.Join(addresses[node], ", ")))
		}
	}
	if unnamed := addresses[""]; len(unnamed) > 0 {
		say("a drain by node name misses these endpoints, because their node is not known: %s", admin.Printable(strings.Join(unnamed, ", ")))
		say("  Import with a flag such as --node-ports 1883+8883 for each node of a host, or add the same node: NAME to all its ports.")
		say("  init --from takes such groups of ports as arguments, together with --gossip.")
		say("  If a host has only one node, mqedge drain --host needs no names.")
	}
}

// addNames adds the node names to each upstream's settings in all. An upstream that has no settings yet, such as one for TLS passthrough,
// gets only the names.
//
// With hash_strict, node names decide which broker a client gets. So such an upstream gets new names only within a confirmed cluster.
func addNames(say SayFunc, plan *nodenames.Plan, probed []brokerUpstream, all map[string]Settings) {
	var clusters [][]string // Each confirmed cluster's addresses.
	for _, u := range probed {
		if all[u.name].OneCluster {
			clusters = append(clusters, addressesOf(responding(u.ports)))
		}
	}
	namesByUpstream, skipped := plan.Endpoints(clusters)
	for upstream, nameByAddress := range namesByUpstream {
		settings, hasOtherSettings := all[upstream]
		settings.Nodes, settings.OnlyNodes = nameByAddress, !hasOtherSettings
		settings.EMQXNames = make(map[string]string) // Nodes has the names for the file, which may differ.
		for address := range nameByAddress {
			settings.EMQXNames[address] = plan.Reported(address)
		}
		all[upstream] = settings
	}
	for _, name := range skipped {
		say("upstream %s gets no node names, because they would change which broker its hash chooses", name)
		say("  If the brokers are one cluster, add node: NAME to its endpoints. Otherwise drain them by address, or with --host.")
	}
}

// addressesOf returns the address of each port.
func addressesOf(ports []Port) (addresses []string) {
	for _, port := range ports {
		addresses = append(addresses, port.Address)
	}
	return addresses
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
