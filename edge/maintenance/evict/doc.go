// Package evict makes clients leave an endpoint, for example because an operator has drained its node. To evict a client is either to
// close its connection, so that the client reconnects elsewhere, or to move the client live, so that it stays connected. No other package
// closes connections in order to send their clients elsewhere. Package maintenance runs the evictions.
//
// The package reads no clock and starts no goroutine, so that a simulation can drive it. Start reading at [Goals] and [Reconciler].
//
// # Goals
//
// [Goals] turns the desired state of package intent into goals, and each [Goal] says which connections have to leave. The caller passes
// the current goals to a [Reconciler] again and again. The Reconciler spreads the remaining connections of each goal evenly over the
// goal's remaining time. For example, with 600 connections and 30 s left, it evicts 20 clients a second. No event starts or cancels an
// eviction. When an operator enables a drained node, its goal is simply no longer passed in, and the eviction stops.
//
// An edge can have a million connections, so the Reconciler avoids visiting them all. It visits them when a goal begins, and queues the
// connections that the goal selects. It visits them again if something has changed, and at growing intervals while a goal is not met
// although its queue is empty. Each queued connection is checked once more just before it is evicted.
//
// # Live moves
//
// If an upstream has `move: live`, then a drain, a withdrawal or a rebalance moves a client live when its turn comes. A client that cannot
// move live is disconnected. A client that can move live is never disconnected just to keep the schedule. That client waits while logins
// are slow (window.go) or if it has just subscribed (postpone.go), and is tried again if its move fails (failures.go). Only a withdrawal
// has a deadline, because its node is about to stop.
//
// # Pauses
//
// The guard pauses an eviction while its clients would have nowhere to go (guard.go). The time of a pause does not count towards the
// goal's time.
//
// Some faults show only in what becomes of the evicted clients. A circuit breaker watches for each of these faults (faults.go):
//
//   - The destination refuses the clients that reconnect. The breaker opens after five refusals in a row, or if more than half of the
//     latest 72 clients were refused.
//   - An endpoint does not find the clients' sessions. The breaker opens after three lost sessions in a row at that endpoint.
//   - Live moves fail. The breaker opens after five failures in a row, once the failures have lasted for 5 s.
//
// While a breaker is open, it lets a single client go from time to time, as a trial (trials.go). A trial can leave its client offline or
// cost its session, so the pause between such trials doubles from 30 s to 8 minutes. A failed live move leaves its client connected, so
// live moves are tried every second.
//
// A [Tracker] follows the evicted clients until they are back. The Tracker tells the breakers which clients were refused or have lost
// their sessions. It also tells `mqedge drain --wait` whether all sessions have left the drained node.
package evict
