// Package dns is the discovery source for an upstream's dns section. It queries DNS at an interval, either for the addresses of a name (A
// and AAAA records) or for the servers of a service (SRV records). Start reading at source.go.
//
// A DNS outage must not empty the upstream. So an answer without any address changes nothing, and if the query for one IP version fails,
// the last good addresses of that version stay in use. For example, if the AAAA query times out while the A query succeeds, only the IPv4
// endpoints are updated.
//
// The endpoints are sorted, so that all edges that get the same records have the same list.
package dns
