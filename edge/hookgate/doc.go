// Package hookgate keeps new clients away from EMQX nodes that run without the hooks that check clients. Such a node accepts every
// password, and passes every health check.
//
// The [Gate] computes everything anew in each step, so a reload, an upgrade or a restart cannot leave an endpoint excluded by mistake:
//
//  1. What the upstreams of hooks have observed becomes one record for each node (reports.go). Gossip carries the records from sidecars to
//     edges. The latest observation wins, whichever member made it, so the clocks of the members must agree to within a second.
//  2. Nodes are matched to endpoints by name and address (match.go).
//  3. The endpoints of nodes without hooks are excluded from their pools. Their clients stay.
//
// The gate also probes these endpoints (probes.go). That shows whether the node still runs. It also makes a node that has regained its
// hooks unnoticed call them, although it gets no clients.
package hookgate
