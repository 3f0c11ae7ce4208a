// Package access decides who a client is, whether it may pass, and where it goes. The decision is the same for every protocol.
//
// A [Peer] collects what a connection says about its client: the socket, a PROXY header and TLS. A [Request] is what the client
// asks for in a CONNECT packet, an HTTP request or a gRPC call. [Policy.Decide] turns both into a [Decision]. That is the only
// source of an upstream, a PROXY header and forwarded fields, so code that skips it has nowhere to send the client.
//
// The package does no I/O and keeps no state. It is generic in what an upstream is, so that it need not know the protocols.
package access
