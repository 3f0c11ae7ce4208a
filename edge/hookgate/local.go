package hookgate

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/balancer"
)

// findLocal finds a node of this host whose name and endpoint call the host differently, as emqx@10.0.0.1 and 127.0.0.1:1883 do. That is
// weak evidence, so it returns nothing unless all other nodes are known to have other endpoints.
func (m matcher) findLocal(r report, indexes map[string]index) []place {
	if !m.runsHere(r) || m.onlyByHost[r.subject] {
		return nil
	}
	places, doubts := m.findAll(r, indexes, m.onThisHost)
	if len(places) == 0 || len(doubts) > 0 {
		return nil
	}
	for _, other := range m.running {
		if other.Node == r.Node {
			continue
		}
		theirs, _ := m.findAll(other, indexes, m.find)
		overlaps := slices.ContainsFunc(theirs, func(p place) bool { return slices.Contains(places, p) })
		if len(theirs) == 0 || overlaps {
			return nil
		}
	}
	return places
}

// onThisHost returns an endpoint of the only node on this host. Two specific addresses of a host may well belong to two nodes, so either
// the node's name or the endpoint must refer to the host as a whole.
func (m matcher) onThisHost(r report, x index) match {
	nameIsLocalhost := slices.ContainsFunc(m.aliases(r.hostInName()), isLocalhost)
	var here []balancer.EndpointStatus
	for host, endpoints := range x.byHost {
		if isLocalhost(host) || nameIsLocalhost && m.isOwn(host) {
			here = append(here, endpoints...)
		}
	}
	if len(here) == 0 || slices.ContainsFunc(here, namesItsNode) {
		return match{}
	}
	return only(here, "are on this host")
}

// namesItsNode reports whether an endpoint has the name of an EMQX node. The node of a container, CONTAINER@HOST, only looks like one.
func namesItsNode(e balancer.EndpointStatus) bool {
	name, _, hasHost := strings.Cut(e.Node, "@")
	return e.EMQXName != "" || hasHost && name != e.Name
}

// runsHere reports whether both the name of a node and the source of its calls belong to this host.
func (m matcher) runsHere(r report) bool {
	return m.isOwn(r.Source.String()) && slices.ContainsFunc(m.aliases(r.hostInName()), m.isOwn)
}

// isLocalhost reports whether host is a usual way for a host to refer to itself. Debian gives the host's name the address 127.0.1.1.
func isLocalhost(host string) bool {
	return host == "localhost" || host == "127.0.0.1" || host == "127.0.1.1" || host == "::1"
}
