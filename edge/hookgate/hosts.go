package hookgate

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// This file works out which hosts endpoints and nodes are on, so that a node can be matched to an endpoint not labelled with its name.
// A host is a name, an IP address, or one of these two markers.
const (
	thisHost  = "this host"      // Any address of the host on which this process runs.
	localhost = "this localhost" // Only the usual loopback addresses, such as 127.0.0.1; see isLocalhost.
)

// endpoints returns the endpoints of all upstreams. It also requests background DNS lookups for the hosts of endpoints and nodes.
func (g *Gate) endpoints() (all []*endpoint) {
	var names []string
	var announcers map[string][]netip.Addr
	for s := range g.reports {
		names = append(names, s.hostInName())
		// s.Host may be a gossip address, which can be matched to the endpoints that are announced from there.
		if s.Host.IsValid() && announcers == nil && g.config.Announcers != nil {
			announcers = g.config.Announcers()
		}
	}
	for name, u := range g.config.Upstreams {
		for _, status := range u.Pool.Status().Endpoints {
			host := hostOf(status.Address)
			hosts := g.aliases(host)
			for _, member := range announcers[status.Address] { // A host may gossip at another address than that of its endpoints.
				hosts = append(hosts, member.String())
			}
			if slices.ContainsFunc(hosts, g.isThisHost) {
				hosts = append(hosts, thisHost)
			}
			if isLocalhost(host) {
				hosts = append(hosts, localhost)
			}
			names = append(names, host)
			all = append(all, &endpoint{EndpointStatus: status, upstream: name, hosts: hosts})
		}
	}
	g.setNamesToResolve(names)
	return all
}

// hostsOfNode returns where a node may run, judging by the host in its name and the address that its hook calls come from. Each entry lists
// the aliases of one host, with the best evidence first. The first entry that has an endpoint decides.
func (g *Gate) hostsOfNode(r report) [][]string {
	hostInName := g.aliases(r.hostInName())
	// Source is where the calls come from. Host is set only for a loopback name, and is how other processes know that source.
	caller := cmp.Or(r.Host, r.Source)
	callsFromHere := !caller.IsValid() || g.isThisHost(caller.String()) // An unknown caller counts as local.
	_, err := netip.ParseAddr(r.hostInName())
	switch nameHasAddress := err == nil; {
	case isLoopbackName(r.Node) && !callsFromHere: // For example, emqx@127.0.0.1 calls from 10.0.0.2.
		return [][]string{{caller.String()}}
	case slices.ContainsFunc(hostInName, isLocalhost) && callsFromHere: // For example, emqx@127.0.0.1 is listed as 10.0.0.1:1883.
		return [][]string{{localhost}, {thisHost}}
	case slices.ContainsFunc(hostInName, g.isThisHost) && callsFromHere: // For example, emqx@10.0.0.1 is listed as 127.0.0.1:1883.
		return [][]string{hostInName, {localhost}}
	case nameHasAddress, isLocalhost(caller.String()): // A call from localhost is no evidence: it may be any local process, or a tunnel.
		return [][]string{hostInName}
	}
	return [][]string{hostInName, {caller.String()}} // The name of a container or a pod often cannot be resolved here.
}

// matchesOnlyOnItsHost reports whether a node with a name such as emqx@127.0.0.1 may only match endpoints on r.Host. It is false if the
// node calls this very process from another host, because NAT may then hide the node's address.
func (g *Gate) matchesOnlyOnItsHost(r report) bool {
	return g.isLoopbackNodeOfOtherMember(r) || r.Host.IsValid() && g.isThisHost(r.Host.String())
}

// aliases returns a host with its addresses.
func (g *Gate) aliases(host string) []string { return append([]string{host}, g.resolved[host]...) }

func (g *Gate) isThisHost(host string) bool {
	ip, _ := netip.ParseAddr(host)
	isOnInterface := slices.ContainsFunc(g.ownNetworks, func(network netip.Prefix) bool { return network.Addr() == ip })
	// Behind NAT, no interface has the gossip address.
	return isLoopback(host) || isOnInterface || ip.IsValid() && ip == g.gossipAddr().Addr()
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return canonical(cmp.Or(host, address))
}

// canonical returns the one spelling of a host name or an IP address.
func canonical(host string) string {
	if ip, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		return ip.Unmap().String()
	}
	return strings.TrimSuffix(strings.ToLower(host), ".")
}

func isLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}

// isLocalhost reports whether host is a usual way for a host to refer to itself. Debian gives the host's name the address 127.0.1.1.
func isLocalhost(host string) bool {
	return host == "localhost" || host == "127.0.0.1" || host == "127.0.1.1" || host == "::1"
}
