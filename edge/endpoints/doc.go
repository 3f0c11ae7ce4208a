// Package endpoints runs the probes that find out which endpoints of an upstream work. It connects the upstream's pool in package balancer,
// which decides when to probe, with package probe, which knows how to probe. Package edge creates these parts for each upstream:
//
//   - A [Check] is the active health check, which probes all endpoints at an interval.
//   - A [Verifier] probes the endpoints at which clients' connections have failed.
//   - [Mismatches] remembers the endpoints that disagree with the upstream's send_proxy about the PROXY header.
//
// [Handover] is the format in which an upgrade passes the discovered endpoints to the next process. Finding those endpoints is the job of
// package discovery.
//
// The constructors start no goroutines. Call Configure once before Run. Call it again after each reload, while Run goes on.
package endpoints
