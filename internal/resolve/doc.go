// Package resolve finds the IP addresses of a host name, even if the DNS works for only one address family.
//
// A lookup of package net waits for both families, so it times out if a server ignores AAAA queries (RFC 4074). It also hides the failure
// of one family, which then seems to have no addresses. Here each family has its own query and keeps its last answer.
//
// A [Name] is for repeated lookups. [Addresses] and [Dialer] remember nothing.
package resolve
