// Package grpcrelay is the HTTP/2 implementation of mqedge's gRPC load balancer. It takes calls from clients, such as EMQX nodes, and
// forwards them to gRPC servers, which the code calls providers. Each call of a connection can go to a different provider. The package
// works on HTTP/2 frames, and neither decodes nor compresses messages. Package exhook decides where the calls go.
//
// The package is a state machine without I/O. A [Group] has two kinds of connections. A [Client] is a connection that mqedge has accepted,
// so mqedge is its HTTP/2 server. A [Provider] is a connection that mqedge has dialled, so mqedge is its HTTP/2 client. An event loop
// drives the group, and package carrier connects groups to the event loops of package relay. The loop calls these methods, from one
// goroutine at a time:
//
//   - Receive, when bytes have arrived on a connection
//   - Ended, when a connection has closed
//   - Resume, when a socket that was full can be written again
//   - [Group.Tick], to let deadlines expire
//   - [Group.Flush] at the end of each turn, which makes one Write for each connection that has output
//
// A [Handler] gets each [Call] and decides what happens to it. The handler can forward the call to a provider, try a second provider if the
// first provider fails, ask two providers at the same time, or respond itself.
//
// A call is either buffered or streamed. The methods that Options.Buffered selects, such as EMQX's hooks, are buffered: the handler can
// read the whole request and the whole response. Before the call's deadline, the client gets either a complete valid response or an error
// status. All other calls, including every kind of gRPC stream, are forwarded as their data arrives. Flow control then works end to end, so
// a slow client slows its provider down.
//
// # What EMQX cannot handle
//
// EMQX's gRPC client waits for its whole timeout, or loses other calls, if it gets any of these: RST_STREAM, GOAWAY or a close while a call
// is open, a response without a message, or a body that is not gRPC. So every failure of a provider reaches the client as an ordinary gRPC
// status. For example, an HTML error page from a proxy in front of the provider never reaches EMQX. A client gets RST_STREAM only if it has
// violated the protocol, or if it is still sending ten seconds after its response was complete (sooner if memory is scarce).
//
// EMQX also does not open a new connection when a connection has run out of stream ids. So the group closes a client's connection between
// two calls once the connection has used 7/8 of its ids (retire.go). The group closes at most one such connection every 6 s, because EMQX
// up to 5.8.8 needs 5 s to replace a closed connection.
//
// # Where to start reading
//
//   - conn.go, receive.go and control.go have the code that both kinds of connections share. client.go and provider.go have the rest.
//   - request.go reads a client's request, and forward.go sends it to a provider. response.go reads the provider's response, and call.go
//     sends the result to the client.
//   - frames.go, headers.go, decode.go and encode.go implement the wire format.
//
// The specifications are RFC 9113 (HTTP/2), RFC 7541 (HPACK), and gRPC over HTTP/2 (PROTOCOL-HTTP2.md and http-grpc-status-mapping.md in
// the repository grpc/grpc).
package grpcrelay
