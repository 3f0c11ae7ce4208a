// Package dns finds endpoints by querying the DNS at an interval: for the addresses of a name (A and AAAA), or for the servers of a
// service (SRV).
//
// An answer without any address changes nothing, and an address family whose query fails keeps its last good answer. Endpoints are ordered
// by address, so that all edges that get the same records have the same set.
package dns
