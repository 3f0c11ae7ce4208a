// Package evict makes clients leave an endpoint, by a close or a live move. It is the only code that closes connections so that their clients connect elsewhere.
//
// [Goals] derives from the desired state which connections have to leave. A [Reconciler] gets the current goals again and again, and closes the remaining
// connections of each evenly over its remaining time. Nothing is started by an event: a goal that is no longer passed in has no effect any more.
//
// The reconciler visits all connections when a goal begins, and keeps a queue of those that it has selected. It visits them again only if something has
// changed, or at growing intervals while a goal is not met although its queue is empty. Each connection is checked once more just before it is closed.
//
// If an upstream moves clients live, a connection of a drain, a withdrawal or a rebalance is not closed at its turn, but gets another endpoint. One that
// cannot do that is closed. One that can is never closed to keep a schedule: it waits while logins are slow, and is tried again if its attempt
// fails. Only a withdrawal has a deadline, because its node is about to stop.
//
// One guard pauses an eviction while its clients would have nowhere to go, and its time stands still meanwhile. Some faults show only in what
// becomes of clients: they are refused, lose their sessions, or cannot move live. For each of them, a circuit breaker decides whether the
// fault exists, and when one client is to test that.
//
// A [Tracker] follows the evicted clients until they are back. The guard learns from it that they are being refused or lose their sessions, and
// `mqedge drain --wait` whether their sessions have left the drained node.
//
// The package reads no clock and starts no goroutine, so that a simulation can drive it.
package evict
