package relay

import (
	"math"
	"time"
)

// Follower finds a moment at which a stream can be ended, and counts messages. It knows where the packets of both
// sides begin and end, which are messages, and which exchange they belong to. Its methods are called one at a time,
// in the order in which bytes are sent. They must not block or keep what they are shown.
type Follower interface {
	// FromClient is shown the next bytes from the client, and FromServer those from the endpoint. They return how
	// many messages began in them, counting each once. False means that this stream cannot be followed any more: no
	// more of it is shown.
	FromClient(p []byte) (messages int, ok bool)
	FromServer(p []byte) (messages int, ok bool)
	// ClientSkippable and ServerSkippable return how many of the next bytes need not be shown. SkipClient and
	// SkipServer account for bytes that were not.
	ClientSkippable() int
	SkipClient(n int)
	ServerSkippable() int
	SkipServer(n int)
	// AtServerBoundary reports whether bytes may be inserted after what the endpoint has sent. It is always false
	// once that stream cannot be followed.
	AtServerBoundary() bool
	// QoS2Open reports whether a QoS 2 exchange is unfinished.
	QoS2Open() bool
}

// inFollower says in the log where a follower or a rewriter has panicked.
const inFollower = "following or translating the packets of a connection"

// gracefulClose is a graceful close that waits for its moment.
type gracefulClose struct {
	final        []byte
	deadline     int64 // tick at which to stop waiting for QoS 2 exchanges, and with boundaryOnly for the packet boundary too
	boundaryOnly bool  // QoS 2 exchanges are no longer waited for
}

func (r *Relay) newGracefulClose(final []byte, maxWait time.Duration, now int64) *gracefulClose {
	g := &gracefulClose{final: final}
	if maxWait <= 0 {
		g.stopWaiting(now, r.grace.abort)
		return g
	}
	g.deadline = now + ticks(min(maxWait, math.MaxInt64-tick))
	return g
}

// stopWaiting ends the wait for QoS 2 exchanges, and limits the wait for the packet boundary to grace.
func (g *gracefulClose) stopWaiting(now int64, grace time.Duration) {
	g.boundaryOnly = true
	g.deadline = now + ticks(grace)
}

// shorten uses the deadline of a later graceful close if it is earlier.
func (g *gracefulClose) shorten(later *gracefulClose) {
	if later.boundaryOnly && !g.boundaryOnly || later.deadline < g.deadline {
		g.boundaryOnly, g.deadline = g.boundaryOnly || later.boundaryOnly, later.deadline
	}
}

// due reports whether the client's stream can be ended now.
func (g *gracefulClose) due(f Follower) bool {
	return f.AtServerBoundary() && (g.boundaryOnly || !f.QoS2Open())
}

// show passes what a side sent to f, and returns the part of it to forward: less than b only if g, which may be
// nil, becomes due before its end. It also returns how many messages began, and false if the stream cannot be
// followed any more.
func show(f Follower, g *gracefulClose, side int, b []byte) (passed []byte, messages int, ok bool) {
	switch {
	case side == client:
		messages, ok = f.FromClient(b)
		return b, messages, ok
	case g == nil:
		messages, ok = f.FromServer(b)
		return b, messages, ok
	}
	// Go packet by packet: every read of a busy stream may end within one.
	n := 0
	for n < len(b) && !g.due(f) {
		step := min(max(f.ServerSkippable(), 1), len(b)-n)
		more, ok := f.FromServer(b[n : n+step])
		messages += more
		if !ok {
			return b, messages, false
		}
		n += step
	}
	return b[:n], messages, true
}
