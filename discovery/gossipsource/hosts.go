package gossipsource

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery/gossip"
)

// host is a machine with announced endpoints of one EMQX node. Several hosts for one node name may be clones, such as copied VMs.
// Clones may also share their host name, so a host is identified by its IP addresses.
type host struct {
	label     string       // How messages name it.
	ips       []netip.Addr // Those of its endpoints, and of the agents that announce them.
	endpoints []balancer.EndpointStatus
}

func (h host) overlaps(other host) bool {
	return slices.ContainsFunc(h.ips, func(ip netip.Addr) bool { return slices.Contains(other.ips, ip) })
}

// hostsByNode returns the hosts of each named node. Endpoints are on one host if they or their agents have an IP address in common. So
// neither several addresses of a node nor several agents for it make a second host.
func hostsByNode(pool []balancer.EndpointStatus, announced []gossip.Endpoint, members []gossip.Member) map[string][]host {
	statuses := make(map[string]balancer.EndpointStatus)
	for _, e := range pool {
		statuses[e.Address] = e
	}
	agents := make(map[string]netip.Addr)
	for _, m := range members {
		agents[m.Name] = m.Addr.Addr()
	}
	nodes := make(map[string][]host)
	for _, a := range announced {
		e := statuses[a.Addr]
		addr, err := netip.ParseAddrPort(a.Addr)
		if err != nil || e.Node == "" {
			continue
		}
		h := host{label: fmt.Sprintf("%s (%s)", a.Host, addr.Addr()), ips: []netip.Addr{addr.Addr()}, endpoints: []balancer.EndpointStatus{e}}
		for _, name := range a.Announced {
			if ip := agents[name]; ip.IsValid() {
				h.ips = append(h.ips, ip)
			}
		}
		nodes[e.Node] = addHost(nodes[e.Node], h)
	}
	return nodes
}

// addHost adds a host, and merges it with all those that it overlaps.
func addHost(hosts []host, added host) []host {
	var others []host
	for _, h := range hosts {
		if !h.overlaps(added) {
			others = append(others, h)
			continue
		}
		added = host{label: h.label, ips: slices.Concat(h.ips, added.ips), endpoints: slices.Concat(h.endpoints, added.endpoints)}
	}
	return append(others, added)
}
