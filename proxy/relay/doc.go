// Package relay copies bytes between a client and the endpoint that was picked for it, and counts them. Package proxy uses it for client
// connections, and exhook/carrier for gRPC connections. The package knows TCP and TLS, but nothing of MQTT, pools or configuration.
//
// # The life of a connection
//
//  1. [Acceptor.Accept] returns a connection.
//  2. [Relay.Go] runs the caller's code for the setup of that connection. The setup typically reads a PROXY header, calls
//     [Relay.Handshake], reads the first packet, and connects to an endpoint with [Conn.Dial]. It waits for other goroutines with
//     [Conn.Park]. A setup may block, so its code reads from top to bottom.
//  3. [Relay.Add] takes both connections, which from then on are a pair. The relay copies in both directions, passes half-closes on, and
//     enforces the idle timeout. At the end it closes both connections, and calls the done callback once.
//
// With Options.Follow, [Pair.CloseGracefully] can end the client's stream between two packets. The relay cannot parse packets, so the
// caller supplies a [Follower] that can. The relay shows the follower the bytes in the order in which they are sent. It uses splice(2) only
// for bytes that the follower does not need to see.
//
// A connection that is not paired with a single endpoint, such as a gRPC connection, joins a [Group] as a [Stream]. A handler then receives
// the stream's bytes. Everything that handlers write to a stream in one turn of the event loop is sent with one system call.
//
// In an upgrade, [Relay.Detach] and [Relay.Adopt] pass pairs to the relay of the next process. A live move replaces the endpoint of a pair
// with [Detached.Split] and [Relay.Join].
//
// # Two implementations
//
// On Linux, a few event loops carry all connections; start reading at loop_linux.go. Each loop has its own epoll instance and one set of
// buffers. The setup of a connection is a coroutine, which the loop resumes when the socket is ready. An idle pair (loopPair) or stream
// (loopStream) has neither a goroutine nor a buffer.
//
// Other systems use the portable implementation in portable.go. It has a goroutine for each setup, and for each direction of a pair
// (portablePair). A direction borrows a buffer only while there are bytes to carry. Each stream (portableStream) has a reading and a
// writing goroutine.
//
// # TLS
//
// crypto/tls performs every handshake. In an event loop, package record then takes over the encryption, which we call the record switch. A
// connection with a CBC suite or a version before TLS 1.2 stays with crypto/tls. For such a connection, the relay gives crypto/tls only the
// bytes that have arrived, so a read stops in the middle of a record instead of blocking.
//
// # Why event loops
//
// The loops avoid what costs most in Go. A net.TCPConn and a tls.Conn would be most of an idle connection's memory. A goroutine for each
// setup would need a second descriptor, a growing stack, and wake-ups by Go's netpoller. On a quiet edge, every goroutine, timer and
// ordinary system call also wakes further threads, so a setup uses none of the three.
//
// poller_linux.go explains how loops wait, and ciphers_linux.go explains when idle connections release their ciphers. probes_linux.go
// explains why a connection to an endpoint gets its keepalive probes late.
package relay
