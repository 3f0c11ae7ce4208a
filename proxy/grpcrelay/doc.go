// Package grpcrelay forwards gRPC calls between connections of clients and connections to providers as HTTP/2 frames.
// Each call can go to a different provider. Messages are neither decoded nor compressed.
//
// The package is a state machine without I/O. A [Group] has connections: a [Client] was accepted, with us as the HTTP/2
// server; a [Provider] was dialled, with us as the HTTP/2 client. An event loop reports received bytes (Receive), the end
// of connections (Ended), sockets that can be written again (Resume) and time ([Group.Tick]). It ends each turn with
// [Group.Flush], which makes one Write for each connection. All calls must come from one goroutine at a time. Package
// carrier connects a group to the event loops of package relay.
//
// A [Handler] decides where calls go. It gets each [Call] and forwards it to a provider, to another one if that fails, or
// to two at a time; or it responds itself. There are two kinds of calls. For methods that Options.Buffered selects,
// request and response are buffered: the handler can read them, and the client gets either a complete valid response or a
// status without a message, before its deadline. All other calls, including streams of every kind, are forwarded as data
// arrives, and flow control works end to end.
//
// EMQX waits for its whole timeout, or loses other calls, if it gets RST_STREAM, GOAWAY or a close while a call is open, a
// response without a message, or a body that is not gRPC. So failures of providers always become a status. RST_STREAM goes
// only to a client that violated the protocol, or that still sends ten seconds after its response was complete.
//
// Where to start reading:
//
//   - conn.go, receive.go and control.go: what both roles of a connection share. client.go and provider.go are the roles.
//   - request.go: a request from the client. forward.go: an attempt at a provider. response.go: its response. call.go: what
//     the client gets.
//   - frames.go, headers.go, decode.go and encode.go: the wire format.
//
// Specifications: RFC 9113 (HTTP/2), RFC 7541 (HPACK), gRPC over HTTP/2 (PROTOCOL-HTTP2.md and http-grpc-status-mapping.md
// of grpc/grpc).
package grpcrelay
