// Package maintenance carries out what operators ask of running edges. A [Coordinator] writes their commands as intents, puts the desired state in force,
// drives the reconciler, and reports how far it is.
//
//	command → store ◄──► gossip, state file, upgrade
//	            └─► intent.State → pools and listeners
//	                     └─► evict.Goals → closed connections
//
// # Waiting for a drain
//
// The waiter of the edge on which a command waits sends queries to all other edges, and the reporter of each says what it has left for that
// command. A [Wait] turns these reports into a [WaitResult]. A missing report is never a zero.
//
// An evicted client may return through any edge. So each edge keeps a bounded log of the clients with persistent sessions that it has connected, and an edge that
// misses clients reads the logs of the others.
//
// Only [Coordinator.Run] and [Coordinator.AwaitFollowers] read the clock or wait, so that a simulation can drive all the rest.
package maintenance
