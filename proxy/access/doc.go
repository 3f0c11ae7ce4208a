// Package access decides who a client is, whether the client is allowed, and to which upstream it goes. Package proxy asks for the same
// decision for every protocol, so that a rule such as a deny list cannot be bypassed by using a different protocol.
//
// Start reading at [Policy.Decide], which turns two inputs into a [Decision]:
//
//   - A [Peer] has what the connection says about its client: the socket's address, a PROXY header and the TLS handshake.
//   - A [Request] has what the client asks for in a CONNECT packet, an HTTP request or a gRPC call.
//
// A Decision is the only source of an upstream, a PROXY header and forwarded header fields. Code that forgets to ask for a decision
// therefore has nowhere to send the client.
//
// The package does no I/O and keeps no state. The type of an upstream is a type parameter, so the package need not know the protocols.
package access
