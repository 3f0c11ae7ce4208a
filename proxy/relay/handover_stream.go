package relay

import (
	"errors"
	"time"

	"github.com/mqedge/mqedge/proxy/relay/record"
)

// How an upgrade hands a [Stream], such as a gRPC connection, over to the next process. Only event loops can do that.

// SavedStream is a stream on its way to another process. It contains secrets. Fields are only ever added, because the other
// process may be another version.
type SavedStream struct {
	TLS     *record.Saved // nil for plain TCP
	Unsent  []byte        // bytes still to be sent; already encrypted if TLS is used
	Handler []byte        // the state of the handler, in a format of its own
}

// StreamPair lets the proxy treat a gRPC client's stream like a [Pair], and hand it over. Package exhook/carrier implements it.
type StreamPair interface {
	Pair
	// Detach calls [DetachStream] as soon as the [Handler] can be saved, and gives up after the given time. It calls done once, with the
	// detached stream or the reason why it stays in this process. Both are zero if the stream has ended. Neither Detach nor done may block.
	Detach(within time.Duration, done func(*DetachedStream, Stay))
}

// StaysBusy means that a stream stays in this process because open gRPC calls kept its handler from being saved in time.
const StaysBusy Stay = "calls"

// ErrReleased is given to [Handler].Ended after [DetachedStream.Release] and [Relay.Join]. The connection stays open.
var ErrReleased = errors.New("relay: the socket of the stream has another owner")

// DetachedStream is a stream whose I/O is suspended for a handover. Exactly one of Resume, Release and Close must be called, once.
// They may be called from any goroutine.
type DetachedStream struct {
	Saved SavedStream
	FD    int // still belongs to the relay

	resume func()
	end    func(error)
}

// Resume makes the relay carry the stream again. What was written meanwhile is sent now.
func (d *DetachedStream) Resume() { d.resume() }

// Release forgets a stream that another process has adopted. It closes the descriptor without ending the connection.
func (d *DetachedStream) Release() { d.end(ErrReleased) }

// Close ends the stream without sending anything, since another process may have continued it.
func (d *DetachedStream) Close() { d.end(errAbandoned) }

var errAbandoned = errors.New("the new process failed during the handover of the connection")

// DetachStream suspends a stream's I/O. If it cannot, it returns nil and the reason. Call it from a callback of the stream's
// [Group]. After [DetachedStream.Resume], resumed is called before any other callback of the stream.
func DetachStream(s Stream, resumed func()) (*DetachedStream, Stay) {
	detachable, ok := s.(interface {
		detach(resumed func()) (*DetachedStream, Stay)
	})
	if !ok {
		return nil, StaysSystem // its relay has no event loops
	}
	return detachable.detach(resumed)
}

// AdoptStream is like [Group].Add for a stream from another process. If the relay has no event loops, it fails and the caller keeps fd.
// Otherwise it takes ownership of fd, even after an error.
func AdoptStream(g Group, s SavedStream, fd int, begin func(Stream) Handler) error {
	loop, ok := g.(interface {
		adopt(s SavedStream, fd int, begin func(Stream) Handler) error
	})
	if !ok {
		return errNoLoops
	}
	return loop.adopt(s, fd, begin)
}
