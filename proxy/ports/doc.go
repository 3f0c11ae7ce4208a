// Package ports chooses the source address for each connection to an endpoint, so that no source address runs out of ports while a
// different address still has free ports. Package dial uses it.
//
// A TCP connection is identified by the addresses and ports of both ends. So each combination of a source address and an endpoint can use
// the host's whole range of ports. For example, with Linux's default range of 28,232 ports, two source addresses allow 56,464 connections
// to each endpoint.
//
// A [Set] counts the connections of each combination. [Set.Take] picks the source address with the fewest connections to the endpoint, and
// [Use.Release] gives the port back. [Use.Failed] reports that the kernel had no free port after all, which can happen because other
// programs use ports too.
//
// The package opens no connections, and knows nothing of host names, pools or configuration.
package ports
