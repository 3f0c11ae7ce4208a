// Package load is the load generator of the benchmark. It runs only on Linux.
//
// Clients are MQTT clients over TLS or plain TCP. They are idle, publish at a given rate (Run) or transfer large amounts of data (Bulk).
// Setups opens and closes connections, Storm opens all at once, and Soak replaces connections for a while.
// A Sleeper connects for one message at a time.
//
// Callers are HTTP/2 connections that make gRPC calls as an EMQX node does. They check every answer.
//
// Run is an open-loop generator: messages follow a schedule with Poisson arrivals that does not depend on earlier messages, and latency
// counts from the scheduled time. One goroutine with its own thread sends. The first Run starts a goroutine for each connection that
// receives; idle connections have none.
package load
