// Package hookgate keeps new clients away from EMQX nodes that run without the hooks that check clients. Such a node accepts every
// password, and passes every health check.
//
// The [Gate] computes everything anew in each step, so a reload, an upgrade or a restart cannot leave an endpoint excluded by mistake:
//
//  1. What the upstreams of hooks have observed becomes one record for each node (reports.go). Gossip carries the records from sidecars to
//     edges. The latest observation wins, whichever member made it, so the clocks of the members must agree to within a second.
//  2. Reports about hooks that are no longer expected end (retire.go).
//  3. EMQX nodes are matched to the nodes of the pools by name and address (match.go).
//  4. All endpoints of nodes without hooks are excluded from their pools. Their clients stay.
//
// A node is excluded only as long as the hooks that it lacks are expected of it. Its next load at the same upstream settles that, whatever
// list it gets. Any other sign that the hooks are gone counts only once no node of its cluster has them: the member that saw the node no
// longer serves them, the node loads a new list elsewhere, or, with [Avoid], all nodes have lacked them for five minutes. That a member is
// silent or has stopped is no such sign.
//
// The gate also probes these endpoints (probes.go). That shows whether the node still runs. It also makes a node that has regained its
// hooks unnoticed call them, although it gets no clients.
package hookgate
