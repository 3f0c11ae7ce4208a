// Package peers runs the proxies that the benchmark compares: nginx, HAProxy and mqedge, with equivalent configurations.
//
// For connections, each terminates TLS with the same certificate or uses plain TCP, balances over the same endpoints with a PROXY v1
// header (the compared versions of nginx send no other), and writes a line per connection to an access log. For calls, each balances
// plain gRPC over the same hook servers.
package peers
