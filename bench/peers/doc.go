// Package peers runs the proxies that the benchmark compares: nginx, HAProxy and mqedge, with equivalent configurations.
//
// In the scenarios with MQTT connections, every proxy terminates TLS with the same certificate or uses plain TCP, balances over the same
// endpoints, and writes one line per connection to an access log. Every proxy sends a PROXY v1 header, because the compared versions of
// nginx cannot send v2. In the scenarios with gRPC calls, every proxy balances plain gRPC over the same hook servers.
package peers
