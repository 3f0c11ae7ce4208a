// Package maintenance carries out the commands that operators give to running edges, such as `mqedge drain`, `mqedge rebalance` and
// `mqedge kick`.
//
// A [Coordinator] does not act on a command directly. It writes the command into the store of records, which gossip, the state file and
// upgrades all carry. In each step, the coordinator then computes the desired state from the records, applies that state to new
// connections, and lets the reconciler of package evict make the existing clients leave. A drain therefore continues after a reload, an
// upgrade or a restart, and on every edge that has its record. Start reading at Coordinator.step.
//
//	command → store ◄──► gossip, state file, upgrade
//	            └─► intent.State → pools and listeners
//	                     └─► evict.Goals → closed connections
//
// # Asking the other edges
//
// An [Exchange] asks all edges a question that changes nothing, such as what a drain would do to their clients. The messages between
// edges are in messages.go.
//
// # Waiting for a drain
//
// With `mqedge drain --wait`, the waiter of the edge that got the command sends a query to all other edges. The reporter of each edge
// responds with the clients that it still has at the drained endpoints. A [Wait] turns these reports into a [WaitResult]. An edge that
// sends no report is never counted as an edge without clients, because the operator would then stop a node that is still in use.
//
// An evicted client may return through any edge. For example, edge A closes a client's connection, and the load balancer sends the
// client's next connection to edge B. So each edge keeps a bounded log of the clients with persistent sessions that it has connected, and
// edge A finds its missing client in the log of edge B.
//
// # Time
//
// Steps and most commands get the time as an argument, so that a simulation can drive them. Only [Coordinator.Run] and the methods that
// wait for other edges read the clock.
package maintenance
