// Package relay carries bytes between a client and the endpoint that was picked for it, and counts them.
//
// A connection comes from [Acceptor.Accept] and is given to [Relay.Go] with the caller's code for its setup: PROXY
// header, [Relay.Handshake], first packet, [Conn.Dial], and [Conn.Park] to wait for others. That code may block, and
// reads from top to bottom. Then [Relay.Add] gets both connections. The relay copies in both directions, passes
// half-closes on, enforces the idle time, closes both ends, and reports once through the done callback.
//
// With Options.Follow, [Pair.CloseGracefully] can end the client's stream between two packets. The [Follower] knows
// the packets. The relay shows it the bytes in the order in which they are sent, and splices only what it need not see.
//
// A connection without a counterpart goes to a [Group], where a handler receives its bytes: a [Stream]. What handlers
// write in a turn of the loop is sent in one write for each stream.
//
// In a handover, [Relay.Detach] and [Relay.Adopt] pass pairs to the relay of the next process. A live move uses [Detached.Split] and [Relay.Join].
//
// There are two implementations. On Linux a few event loops carry all connections, each with its own epoll instance
// and one set of buffers. The setup of a connection is a coroutine that the loop resumes when its socket is ready. An
// idle pair (loopPair) or stream (loopStream) has neither a goroutine nor a buffer. The portable implementation has a
// goroutine for each setup and for each direction of a pair (portablePair), which borrows a buffer only while there are
// bytes to carry, and a reader and a writer for each stream (portableStream).
//
// crypto/tls performs the handshakes. In an event loop, package record replaces it afterwards (the record switch), except
// with CBC and before TLS 1.2. Otherwise crypto/tls reads from the bytes at hand, and stops within a record when they are used up.
//
// The loops avoid what costs most in Go. net.TCPConn and tls.Conn would be most of an idle connection's memory, and a
// goroutine for each setup would need a second descriptor, a growing stack and wake-ups by the netpoller. On a quiet
// edge, every goroutine, timer and ordinary system call also wakes further threads, so a setup uses none of them.
// poller_linux.go explains how loops wait, ciphers_linux.go when idle connections release their ciphers, and
// probes_linux.go why a connection to an endpoint gets its keepalive probes late.
//
// The package knows TCP and TLS. It knows nothing of MQTT, pools or configuration.
package relay
