package hookgate

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/internal/slicesx"
)

// This file tells which endpoints are on a node's host. That alone matches no endpoint. It only qualifies a name that is not unique, such
// as emqx or emqx@127.0.0.1, and says where to probe an unmatched node.

// onHostOf returns those endpoints that are on the host in a node's name or, failing that, on the host that its hook calls come from.
func (g *Gate) onHostOf(r report, endpoints []*endpoint) []*endpoint {
	if len(endpoints) == 0 {
		return nil
	}
	at := func(isHost func(string) bool) []*endpoint {
		return slicesx.Filter(endpoints, func(e *endpoint) bool { return isHost(hostOf(e.Address)) })
	}
	caller := cmp.Or(r.Host, r.Source)
	callsFromHere := !caller.IsValid() || g.isThisHost(caller.String()) // An unknown caller counts as local.
	if isLoopbackName(r.Node) && !callsFromHere {
		return g.announcedBy(caller, endpoints)
	}
	named := at(func(host string) bool { return host == r.hostInName() })
	_, err := netip.ParseAddr(r.hostInName())
	nameHasRemoteAddress := err == nil && !g.isThisHost(r.hostInName())
	switch {
	case len(named) > 0, nameHasRemoteAddress:
		return named
	case callsFromHere:
		return at(g.isThisHost)
	}
	return g.announcedBy(caller, endpoints) // The name of a container or a pod often means nothing here.
}

// announcedBy returns the endpoints that are at an address, or that a member at this address announces. A host may gossip at another
// address than that of its endpoints.
func (g *Gate) announcedBy(host netip.Addr, endpoints []*endpoint) []*endpoint {
	var announcers map[string][]netip.Addr
	if g.config.Announcers != nil {
		announcers = g.config.Announcers()
	}
	return slicesx.Filter(endpoints, func(e *endpoint) bool {
		return hostOf(e.Address) == host.String() || slices.Contains(announcers[e.Address], host)
	})
}

// matchesOnlyOnItsHost reports whether r.Host reliably locates a node with a loopback name. For a remote node that calls this process, NAT
// may hide the real address.
func (g *Gate) matchesOnlyOnItsHost(r report) bool {
	callsOnlyOtherProcesses := g.isLoopbackNodeOfOtherMember(r)
	return callsOnlyOtherProcesses || r.Host.IsValid() && g.isThisHost(r.Host.String())
}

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
