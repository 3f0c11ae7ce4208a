package doctor

import (
	"cmp"
	"slices"

	"github.com/mqedge/mqedge/internal/portset"
)

// portCapacity is how many connections to an upstream have source ports in the worst case.
type portCapacity struct {
	connections int
	missing     string // The node that is drained or down in that case, or "" if none is.
	enough      bool   // Whether the ports suffice for the limits of the upstream and of each endpoint.
}

// whileClause returns " while node NAME is drained or down", or "".
func (c portCapacity) whileClause() string {
	if c.missing == "" {
		return ""
	}
	return " while node " + c.missing + " is drained or down"
}

// capacity returns the capacity of the upstream with that range of ports. The clients of a node that is drained or down need ports to the
// other nodes, so the largest node does not count unless it is the only one.
func (u upstream) capacity(h *Host, r portset.Range) portCapacity {
	c := portCapacity{connections: u.portsTo(servingEndpoints(u.endpoints), h, r)}
	for _, e := range u.endpoints {
		node := e.nodeName()
		others := servingEndpoints(withoutNode(u.endpoints, node))
		// Only an unlimited endpoint takes all clients of the missing node. Those with max_connections are checked one by one below.
		hasUnlimitedEndpoint := slices.ContainsFunc(others, func(other endpoint) bool { return other.maxConnections == 0 })
		if !hasUnlimitedEndpoint {
			continue
		}
		if n := u.portsTo(others, h, r); n < c.connections {
			c.connections, c.missing = n, node
		}
	}
	exceedsPorts := func(e endpoint) bool { return e.maxConnections > u.sourceCount(e, h)*h.usablePorts(r) }
	c.enough = u.maxConnections <= c.connections && !slices.ContainsFunc(u.endpoints, exceedsPorts)
	return c
}

// portsTo returns the number of source ports for connections to the endpoints.
func (u upstream) portsTo(endpoints []endpoint, h *Host, r portset.Range) int {
	pairs := 0
	for _, e := range endpoints {
		pairs += u.sourceCount(e, h)
	}
	return pairs * h.usablePorts(r)
}

// nodeName returns the node of the endpoint, or its address if it is its own node. The name of a node has no colon, so the two never clash.
func (e endpoint) nodeName() string { return cmp.Or(e.node, e.address) }

// withoutNode returns the endpoints of all other nodes.
func withoutNode(endpoints []endpoint, node string) []endpoint {
	return slices.DeleteFunc(slices.Clone(endpoints), func(e endpoint) bool { return e.nodeName() == node })
}

// servingEndpoints returns the endpoints that get the clients: the primary ones, or the backups if there are no others.
func servingEndpoints(endpoints []endpoint) []endpoint {
	primary := slices.DeleteFunc(slices.Clone(endpoints), func(e endpoint) bool { return e.backup })
	if len(primary) == 0 {
		return endpoints
	}
	return primary
}
