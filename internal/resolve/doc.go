// Package resolve finds the IP addresses of a host name, even if the DNS works for only one address family.
//
// A lookup with package net waits for both IPv4 and IPv6, so it times out if a DNS server ignores AAAA queries (RFC 4074). Package net also
// hides the failure of one family, which then seems to have no addresses. This package sends a separate query for each family, and keeps a
// family's last response if its query fails.
//
// Use a [Name] for repeated lookups, because only a Name remembers earlier responses. [Addresses] and [Dialer] remember nothing.
package resolve
