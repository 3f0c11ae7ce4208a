// Package hookgate keeps new clients away from EMQX nodes that report that they lack the hooks that check clients. Such a node may accept
// every password, and passes every health check.
//
// The [Gate] computes the exclusions anew in each step, so a reload, an upgrade or a restart cannot leave an endpoint excluded by mistake:
//
//  1. What the upstreams of hooks have observed becomes one report for each node (exchange.go), and subject.go decides which node that
//     is. Gossip carries the reports from sidecars to edges. The latest observation wins, whichever member made it, so the clocks of the
//     members must agree to within a second.
//  2. A report ends if its hooks are no longer expected (retire.go).
//  3. Nodes are matched to endpoints by their name, or as the only node on their host (match.go).
//  4. The endpoints of matched nodes without hooks are excluded from their pools. Their clients stay (exclude.go).
//  5. Package challenge gets all reports, because they say when to test the endpoints with a wrong password (challenge.go).
//
// The challenge finds a node that has reported nothing, or that is not matched. A report acts at once, and covers what a wrong password
// cannot show: a node that fails closed, or that lacks only client.authorize.
//
// A node is excluded only as long as the hooks that it lacks are expected of it. Its next load at the same upstream settles that, whatever
// list it gets. Any other sign that the hooks are gone counts only once no node of its cluster has them: the member that saw the node no
// longer serves them, the node loads a new list elsewhere, or, with [Avoid], all nodes have lacked them for five minutes. That a member is
// silent or has stopped is no such sign.
//
// The gate also probes the excluded endpoints (probes.go). That shows whether the node still runs. It also makes a node that has regained
// its hooks unnoticed call them, although it gets no clients.
package hookgate
