package hookgate

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// This file says which hosts endpoints and nodes are on. A host is a name, an IP address, or one of these two constants.
const (
	thisHost  = "this host"      // Any address of the host on which this process runs.
	localhost = "this localhost" // Any of the usual ways in which that host refers to itself.
)

// endpoints returns the endpoints of all upstreams, and has the host names of endpoints and nodes resolved.
func (g *Gate) endpoints() (all []*endpoint) {
	var names []string
	var announcers map[string][]netip.Addr
	for s := range g.reports {
		names = append(names, s.hostInName())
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
			if slices.ContainsFunc(hosts, g.isOwn) {
				hosts = append(hosts, thisHost)
			}
			if isLocalhost(host) {
				hosts = append(hosts, localhost)
			}
			names = append(names, host)
			all = append(all, &endpoint{EndpointStatus: status, upstream: name, hosts: hosts})
		}
	}
	g.needNames(names)
	return all
}

// hostsOfNode returns where a node may run, beginning with the best evidence. The first entry that has an endpoint decides.
func (g *Gate) hostsOfNode(r report) [][]string {
	inName, caller := g.aliases(r.hostInName()), cmp.Or(r.Host, r.Source)
	callsFromHere := !caller.IsValid() || g.isOwn(caller.String())
	_, err := netip.ParseAddr(r.hostInName())
	switch nameHasAddress := err == nil; {
	case isLoopbackName(r.Node) && !callsFromHere:
		return [][]string{{caller.String()}}
	case slices.ContainsFunc(inName, isLocalhost) && callsFromHere: // For example, emqx@127.0.0.1 is listed as 10.0.0.1:1883.
		return [][]string{{localhost}, {thisHost}}
	case slices.ContainsFunc(inName, g.isOwn) && callsFromHere: // For example, emqx@10.0.0.1 is listed as 127.0.0.1:1883.
		return [][]string{inName, {localhost}}
	case nameHasAddress, isLocalhost(caller.String()): // Every local process calls from there, and so does a tunnel.
		return [][]string{inName}
	}
	return [][]string{inName, {caller.String()}} // The name of a container or a pod often cannot be resolved here.
}

// isBoundToHost reports whether a node's name means nothing on other hosts. That holds for a loopback name, unless the node calls this
// process from elsewhere: its calls may then pass through NAT, which hides its host.
func (g *Gate) isBoundToHost(r report) bool {
	return g.isKnownOnlyByHost(r) || r.Host.IsValid() && g.isOwn(r.Host.String())
}

// aliases returns a host with its addresses.
func (g *Gate) aliases(host string) []string { return append([]string{host}, g.resolved[host]...) }

func (g *Gate) isOwn(host string) bool {
	ip, _ := netip.ParseAddr(host)
	isOnInterface := slices.ContainsFunc(g.networks, func(network netip.Prefix) bool { return network.Addr() == ip })
	// Behind NAT, no interface has the gossip address.
	return isLoopback(host) || isOnInterface || ip.IsValid() && ip == g.member().Addr()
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
