package relay

import (
	"net"
	"sync"
	"time"
)

// This file has the writes of a [Conn] outside the event loop's backlog. Every connection to a client or an endpoint is a Conn, also under
// crypto/tls and net/http. So this file keeps one promise for all of them: what the peer receives is a prefix of what was written.

// writeState is what one write of a [Conn] leaves for the next.
type writeState struct {
	mu       sync.Mutex // It is held during a write, so that no other write can follow a failed one.
	err      error      // The error of the first write that has failed.
	queued   []byte     // What [WriteOrQueue] could not send in time. With TLS, these bytes are encrypted.
	queueing bool       // WriteOrQueue is running.
}

// WriteOrQueue writes p during the setup of a connection, and loses nothing if the peer is slow. Whatever the socket has not accepted at
// the deadline is queued, and is sent first by the next write or after [Relay.Add]. The queue has no limit, so the caller must write no more
// while queued is true. It may wait for longer by calling WriteOrQueue with an empty p.
//
// c is a connection that Add would accept.
func WriteOrQueue(c net.Conn, p []byte, deadline time.Time) (queued bool, err error) {
	layers, ok := unwrapConn(c)
	if !ok {
		return false, errNotRelayConn
	}
	tcp := layers.conn
	tcp.SetWriteDeadline(deadline) // It fails only if the connection is closed, and then the write fails too.
	tcp.writes.queueing = true
	defer func() { tcp.writes.queueing = false }()
	if len(p) > 0 {
		_, err = c.Write(p)
	} else {
		err = tcp.sendQueued()
	}
	return len(tcp.writes.queued) > 0, err
}

// Write implements [net.Conn]. Once a write has failed, even by a timeout, all later writes return the same error. Otherwise the peer would
// get a stream with a gap: it would take payload for packets, or could not decrypt the next TLS record, not even close_notify.
func (c *Conn) Write(p []byte) (int, error) {
	if c.interceptor != nil {
		c.interceptor.wrote(p)
		if fragments := c.interceptor.fragment(p); len(fragments) != len(p) { // The client needs smaller TLS records.
			if _, err := c.write(fragments); err != nil {
				return 0, err
			}
			return len(p), nil
		}
	}
	return c.write(p)
}

func (c *Conn) sendQueued() error {
	_, err := c.write(nil)
	return err
}

// write sends the queued bytes, and then p.
func (c *Conn) write(p []byte) (int, error) {
	if c.loopOutput != nil {
		*c.loopOutput = append(*c.loopOutput, p...)
		return len(p), nil
	}
	w := &c.writes
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err != nil {
		return 0, w.err
	}
	b, earlier := p, len(w.queued)
	if c.inLoop() {
		b = c.ticket.filter(b)
	}
	if earlier > 0 {
		b, w.queued = append(w.queued, b...), nil
	}
	n, err := c.writeSocket(b)
	switch {
	case w.queueing && isTimeout(err):
		w.queued = append(w.queued, b[n:]...)
	case err != nil:
		w.err = err
		return min(max(n-earlier, 0), len(p)), err
	}
	return len(p), nil
}

func (c *Conn) writeSocket(b []byte) (int, error) {
	switch {
	case len(b) == 0:
		return 0, nil
	case c.inLoop():
		return c.socket.write(b)
	case c.receiver != nil:
		return c.writeEvenIfLate(b)
	}
	return c.writePolled(b)
}

// endAfterFailedWrite is called when the relay takes a connection whose setup may have ignored the error of a write. It half-closes the
// socket, so that the kernel refuses all further bytes, even those of an event loop or of the next process.
func (c *Conn) endAfterFailedWrite() {
	if c.writes.err != nil {
		c.CloseWrite()
	}
}

// HalfClose ends the stream to the peer: with close_notify if c has TLS, and with FIN. c is a connection that is being set up, or that
// [Independent] has returned. It may have been half-closed before.
func HalfClose(c net.Conn) {
	if tcp, ok := transportOf(c); ok {
		c.(interface{ CloseWrite() error }).CloseWrite()
		tcp.CloseWrite()
	}
}
