// Package load is the load generator of the benchmark. It runs only on Linux.
//
// Clients are MQTT clients over TLS or plain TCP. They stay idle, publish at a given rate (Run), or transfer large amounts of data (Bulk).
// Three functions load a proxy with new connections: Setups opens and closes connections, Storm opens all connections at once, and Soak
// keeps replacing connections for a while. A Sleeper is a device that connects anew for each message.
//
// Callers are HTTP/2 connections that make gRPC calls as an EMQX node does. They check every response.
//
// Run is an open-loop generator: messages follow a schedule with Poisson arrivals, whether or not earlier messages have returned. Latency
// counts from the scheduled time, so a slow proxy cannot hide its delays by slowing the generator down. One goroutine with its own thread
// sends all messages. The first Run starts a receiving goroutine for each connection; idle connections have no goroutine.
package load
