package relay

import "net"

// A [Stream] is a connection whose bytes go to a [Handler] in this process, such as the gRPC balancer, instead of to another socket.

// Group is a set of streams that share state without locks, because their events never overlap. An event is a call of a [Handler] method,
// of a function given to Do, or of GroupOptions.Turn or Tick. No event may block. A group lives until its relay ends or it is released.
type Group interface {
	// Add turns c into a stream and takes ownership of it. It accepts the same connections as [Relay.Add], and does not block. Call it from
	// the setup function (see [Relay.Go]) that was given c or has dialled c. If c comes from [NewConn], call it from anywhere.
	//
	// begin is the first event of the stream. It returns the handler, and may use the stream. Bytes that were read
	// from c before are received next.
	//
	// If Add returns an error, begin is not called and the caller still owns c. The exception is net.ErrClosed, after
	// the relay has ended: then c is closed.
	Add(c net.Conn, begin func(Stream) Handler) error
	// Do runs f as an event of the group, as soon as the relay runs. It may be called from anywhere and does not
	// block. Functions from one goroutine run in order. It returns false, and drops f, if the relay has ended.
	Do(f func()) bool
	// Release lets the relay forget the group as soon as it has no stream. From then on there are no ticks, and Add and
	// Do may fail as they do after the end of the relay. It may be called from anywhere and does not block.
	Release()
}

// GroupOptions configure a group.
type GroupOptions struct {
	// Loop is the index of the loop that carries the group, modulo the number of loops.
	Loop int
	// Turn, if not nil, is called at the end of every turn (iteration) of the event loop in which the group had an event. What it
	// writes is sent in the same turn.
	Turn func()
	// Tick, if not nil, is called about every 100 ms while the relay runs.
	Tick func()
}

// Stream is the handler's view of its connection. Its methods may only be called within events of its group.
// After Ended they do nothing.
type Stream interface {
	// Write queues a copy of b. Everything queued in a turn is sent at its end in one write; large amounts may be
	// sent sooner. There is no limit, so the writer has to watch Backlog. After Close, or when the connection broke,
	// b is dropped.
	Write(b []byte)
	// Backlog returns how many queued bytes the socket has not accepted yet, which may include TLS overhead. In an event loop it is 0
	// until the socket is full. If it is not 0, Handler.Drained will be called later, unless the stream ends.
	Backlog() int
	// Pause stops or resumes reading. Bytes that were already read from the socket may still be received. Further bytes, and the peer's EOF
	// or reset, are received after Pause(false).
	Pause(on bool)
	// Close stops receiving, sends what is queued and the end of the stream (close_notify, FIN), and waits for the
	// peer's EOF, for at most 5 s in total.
	Close()
	// Abort drops what is queued and closes the connection at the end of the turn.
	Abort()
}

// Handler receives the events of a stream.
type Handler interface {
	// Receive is called with payload. It must neither keep nor change b.
	Receive(b []byte)
	// Drained is called when the whole backlog has been sent.
	Drained()
	// Ended is called once, as the last event. err is one of:
	//   - io.EOF after the peer has closed, once the queued bytes have been sent or have timed out. A FIN without close_notify counts too,
	//     so the protocol itself has to detect truncation.
	//   - net.ErrClosed after Close or Abort.
	//   - the error that broke the connection.
	Ended(err error)
}

// NewGroup makes an empty group.
func (r *Relay) NewGroup(o GroupOptions) Group {
	if len(r.loops) > 0 {
		return r.newLoopGroup(o)
	}
	return r.newPortableGroup(o)
}
