package relay

import (
	"math"
	"time"
)

// Follower parses the packets that a [Pair] relays, which the relay itself cannot do. It counts messages, and tells [Pair.CloseGracefully]
// when a final packet can be inserted. Its methods are called one at a time, in the order in which bytes are sent. They must not block or
// keep the bytes that they are shown.
type Follower interface {
	// FromClient is shown the next bytes from the client, and FromServer those from the endpoint. They return how many messages began in p.
	// If ok is false, the follower cannot parse that direction any more, and is shown no more of it.
	FromClient(p []byte) (messages int, ok bool)
	FromServer(p []byte) (messages int, ok bool)
	// ClientSkippable and ServerSkippable return how many of the next bytes need not be shown. SkipClient and SkipServer account for bytes
	// that were skipped.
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

// followerPanicLabel is logged if a [Follower] or a [Rewriter] panics.
const followerPanicLabel = "following or translating the packets of a connection"

// gracefulClose is a pending [Pair.CloseGracefully]. It first waits for a packet boundary without an open QoS 2 exchange, and after the
// deadline briefly for any packet boundary.
type gracefulClose struct {
	final        []byte
	deadline     int64 // the tick (100 ms) at which the current phase ends
	qos2WaitOver bool  // the second phase has begun
}

func (r *Relay) newGracefulClose(final []byte, maxWait time.Duration, now int64) *gracefulClose {
	g := &gracefulClose{final: final}
	if maxWait <= 0 {
		g.endQoS2Wait(now, r.grace.toClosePair)
		return g
	}
	g.deadline = now + timeoutTicks(min(maxWait, math.MaxInt64-tick))
	return g
}

// endQoS2Wait begins the second phase, which lasts at most grace.
func (g *gracefulClose) endQoS2Wait(now int64, grace time.Duration) {
	g.qos2WaitOver = true
	g.deadline = now + timeoutTicks(grace)
}

// shorten merges a repeated request into g, if that request ends the wait sooner.
func (g *gracefulClose) shorten(repeated *gracefulClose) {
	if repeated.qos2WaitOver && !g.qos2WaitOver || repeated.deadline < g.deadline {
		g.qos2WaitOver, g.deadline = g.qos2WaitOver || repeated.qos2WaitOver, repeated.deadline
	}
}

// allowedBy reports whether f permits the final packet now.
func (g *gracefulClose) allowedBy(f Follower) bool {
	return f.AtServerBoundary() && (g.qos2WaitOver || !f.QoS2Open())
}

// followBytes shows f the bytes b from one side, and returns f's results. passed is the part of b to forward. It is all of b, unless the
// graceful close g becomes possible within b. g may be nil.
func followBytes(f Follower, g *gracefulClose, side int, b []byte) (passed []byte, messages int, ok bool) {
	switch {
	case side == client:
		messages, ok = f.FromClient(b)
		return b, messages, ok
	case g == nil:
		messages, ok = f.FromServer(b)
		return b, messages, ok
	}
	// Look for a boundary inside b, because every read of a busy stream may end in the middle of a packet.
	n := 0
	for n < len(b) && !g.allowedBy(f) {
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
