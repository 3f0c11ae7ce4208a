package relay

import (
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/panics"
)

// How the portable implementation, which has a goroutine for each direction, implements [Pair.CloseGracefully]. Only the goroutine that
// writes to the client may send the final packet. So whoever finds that the close is due interrupts that goroutine's read.

// gracefulState is what a portable pair with a follower needs to be closed gracefully.
type gracefulState struct {
	mu              sync.Mutex
	follow          Follower
	unfollowed      [2]bool // sides whose bytes are no longer shown to the follower
	pending         *gracefulClose
	final           []byte    // the final packet, from when the close is due until it is sent
	forwardingEnded bool      // the close is due, or the follower has panicked
	clientEnding    bool      // the stream to the client is ending, so no close can become due any more
	closeBy         time.Time // the deadline for the remaining reads and writes, once forwarding has ended
}

// CloseGracefully implements Pair.
func (p *portablePair) CloseGracefully(why Reason, final []byte, maxWait time.Duration) {
	if p.gracefulState == nil || !p.startGraceful(p.relay.newGracefulClose(final, maxWait, p.relay.tick(time.Now())), why) {
		p.Close(why)
		return
	}
	p.relay.wheel.schedule(p, p.nextDeadline())
}

// startGraceful closes the pair now or at the first moment that it can. It returns false if nothing can be sent to
// the client any more.
func (p *portablePair) startGraceful(g *gracefulClose, why Reason) bool {
	t := p.gracefulState
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.clientEnding && !t.forwardingEnded {
		return false
	}
	p.setReason(why, nil)
	switch {
	case t.forwardingEnded:
		return true
	case t.pending != nil:
		t.pending.shorten(g)
	default:
		t.pending = g
	}
	p.tryClose()
	return true
}

// tryClose ends the client's stream if a graceful close is due. The caller holds the lock.
func (p *portablePair) tryClose() {
	t := p.gracefulState
	if g := t.pending; g != nil && p.isDue(g) {
		t.pending, t.final, t.forwardingEnded = nil, g.final, true
		t.closeBy = time.Now().Add(p.relay.grace.afterFinal(p.fromClient.Load() > p.toUpstream.Load()))
		p.interrupt(t.closeBy)
	}
}

// isDue reports whether the follower allows a graceful close now. The caller holds the lock.
func (p *portablePair) isDue(g *gracefulClose) (due bool) {
	p.guarded(func() { due = g.due(p.gracefulState.follow) })
	return due
}

// guarded calls f, which uses the follower. If that panics, guarded closes the pair. The caller holds the lock.
func (p *portablePair) guarded(f func()) {
	if p.relay.options.Guard.Run(inFollower, f) {
		return
	}
	p.setReason(InternalError, panics.ErrRecovered)
	p.gracefulState.forwardingEnded = true
	p.gracefulState.closeBy = time.Now()
	p.giveUp()
}

// giveUp closes the pair without a final packet. The caller holds the lock.
func (p *portablePair) giveUp() {
	p.gracefulState.pending, p.gracefulState.clientEnding = nil, true
	p.interrupt(time.Now().Add(p.relay.grace.abort))
}

// showFollower passes what a side sent to the follower, and returns the part of it to forward.
func (p *portablePair) showFollower(from int, b []byte) (passed []byte) {
	t := p.gracefulState
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.forwardingEnded {
		return nil
	}
	if t.unfollowed[from] {
		passed = b
	} else {
		var messages int
		var followed bool
		p.guarded(func() { passed, messages, followed = showFollower(t.follow, t.pending, from, b) })
		t.unfollowed[from] = !followed
		p.options.counters.addMessages(sharedPart, from, messages)
	}
	p.tryClose()
	return passed
}

// closeAtEnd is called before f half-closes its destination. If that is the client, it sends the final packet. It reports whether the pair
// is being closed gracefully.
func (p *portablePair) closeAtEnd(f *flow) bool {
	t := p.gracefulState
	if t == nil {
		return false
	}
	t.mu.Lock()
	if f.from() == client {
		defer t.mu.Unlock()
		return t.forwardingEnded
	}
	if t.pending != nil { // the endpoint has ended, so no QoS 2 exchange can finish
		t.pending.boundaryOnly = true
		if p.tryClose(); !t.forwardingEnded {
			p.giveUp()
		}
	}
	t.clientEnding = true
	final, ended := t.final, t.forwardingEnded
	t.final = nil
	t.mu.Unlock()
	if len(final) > 0 {
		f.deliver(final)
	}
	return ended
}

// drain reads and drops what src still sends, because closing a socket with unread bytes would reset it.
func (f *flow) drain() {
	c, t := f.src.conn, f.pair.gracefulState
	t.mu.Lock()
	c.SetReadDeadline(t.closeBy) // under the lock, so that it cannot replace the deadline of a later Close
	t.mu.Unlock()
	for {
		_, err := c.portable.receive()
		c.portable.release()
		if err != nil {
			return
		}
	}
}

// checkDeadline is called when the deadline of a graceful close may have passed.
func (p *portablePair) checkDeadline(now int64) {
	t := p.gracefulState
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	switch g := t.pending; {
	case g == nil || now < g.deadline:
	case g.boundaryOnly:
		p.giveUp()
	default:
		g.stopWaiting(now, p.relay.grace.abort)
		p.tryClose()
	}
}

// deadline returns the tick at which the pending graceful close times out, or 0.
func (t *gracefulState) deadline() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.pending == nil {
		return 0
	}
	return t.pending.deadline
}

// cancel drops a pending graceful close, because Close was called.
func (t *gracefulState) cancel() {
	t.mu.Lock()
	t.pending, t.clientEnding, t.closeBy = nil, true, time.Now()
	t.mu.Unlock()
}
