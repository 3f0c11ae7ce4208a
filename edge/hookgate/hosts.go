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
//
// A loopback name such as emqx@127.0.0.1 means a different node on each host. The Host of its [report] tells them apart. If set, it is the
// source of the node's hook calls, or, for a local source, the gossip address of the mqedge process that gets them.
const (
	thisHost      = "this host"      // Any address of this machine.
	usualLoopback = "this localhost" // Only the usual loopback addresses, such as 127.0.0.1.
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
			if isUsualLoopback(host) {
				hosts = append(hosts, usualLoopback)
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
	caller := cmp.Or(r.Host, r.Source)
	callsFromHere := !caller.IsValid() || g.isThisHost(caller.String()) // An unknown caller counts as local.
	_, err := netip.ParseAddr(r.hostInName())
	switch nameHasAddress := err == nil; {
	case isLoopbackName(r.Node) && !callsFromHere: // For example, emqx@127.0.0.1 calls from 10.0.0.2.
		return [][]string{{caller.String()}}
	case slices.ContainsFunc(hostInName, isUsualLoopback) && callsFromHere: // For example, emqx@127.0.0.1 is listed as 10.0.0.1:1883.
		return [][]string{{usualLoopback}, {thisHost}}
	case slices.ContainsFunc(hostInName, g.isThisHost) && callsFromHere: // For example, emqx@10.0.0.1 is listed as 127.0.0.1:1883.
		// The name gives a specific address, so an endpoint at another one of this machine, such as 172.17.0.1, does not match.
		return [][]string{hostInName, {usualLoopback}}
	case nameHasAddress, isUsualLoopback(caller.String()): // A call from localhost is no evidence: it may be any local process, or a tunnel.
		return [][]string{hostInName}
	}
	return [][]string{hostInName, {caller.String()}} // The name of a container or a pod often cannot be resolved here.
}

// matchesOnlyOnItsHost reports whether r.Host reliably locates a node with a loopback name. For a remote node that calls this process, NAT
// may hide the real address.
func (g *Gate) matchesOnlyOnItsHost(r report) bool {
	callsOnlyOtherProcesses := g.isLoopbackNodeOfOtherMember(r)
	return callsOnlyOtherProcesses || r.Host.IsValid() && g.isThisHost(r.Host.String())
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
	return canonicalHost(cmp.Or(host, address))
}

func canonicalHost(host string) string {
	if ip, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		return ip.Unmap().String()
	}
	return strings.TrimSuffix(strings.ToLower(host), ".")
}

func isLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}

// isUsualLoopback includes 127.0.1.1, which Debian gives to the host's name.
func isUsualLoopback(host string) bool {
	return host == "localhost" || host == "127.0.0.1" || host == "127.0.1.1" || host == "::1"
}
