package relay

import (
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/panics"
)

// How the portable implementation closes pairs gracefully. Only the goroutine that writes to the client may send the
// final packet. So whoever finds that the moment has come makes that goroutine stop reading.

// gracefulState is what a portable pair with a follower needs to be closed gracefully.
type gracefulState struct {
	mu      sync.Mutex
	follow  Follower
	lost    [2]bool
	waiting *gracefulClose
	final   []byte    // to be sent
	ended   bool      // nothing more is forwarded
	over    bool      // the client was sent the end of its stream
	by      time.Time // once ended, the end of everything
}

// CloseGracefully implements Pair.
func (p *portablePair) CloseGracefully(why Reason, final []byte, maxWait time.Duration) {
	if p.gracefulState == nil || !p.startGraceful(p.relay.newGracefulClose(final, maxWait, p.relay.tick(time.Now())), why) {
		p.Close(why)
		return
	}
	p.relay.wheel.put(p, p.next())
}

// startGraceful closes the pair now or at the first moment that it can. It returns false if nothing can be sent to
// the client any more.
func (p *portablePair) startGraceful(g *gracefulClose, why Reason) bool {
	t := p.gracefulState
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.over && !t.ended {
		return false
	}
	p.setReason(why, nil)
	switch {
	case t.ended:
		return true
	case t.waiting != nil:
		t.waiting.shorten(g)
	default:
		t.waiting = g
	}
	p.tryClose()
	return true
}

// tryClose ends the client's stream if a graceful close is due. The caller holds the lock.
func (p *portablePair) tryClose() {
	t := p.gracefulState
	if g := t.waiting; g != nil && p.isDue(g) {
		t.waiting, t.final, t.ended = nil, g.final, true
		t.by = time.Now().Add(p.relay.grace.afterFinal(p.fromClient.Load() > p.toUpstream.Load()))
		p.interrupt(t.by)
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
	p.gracefulState.ended = true
	p.gracefulState.by = time.Now()
	p.giveUp()
}

// giveUp closes the pair without a final packet. The caller holds the lock.
func (p *portablePair) giveUp() {
	p.gracefulState.waiting, p.gracefulState.over = nil, true
	p.interrupt(time.Now().Add(p.relay.grace.abort))
}

// show passes what a side sent to the follower, and returns the part of it to forward.
func (p *portablePair) show(from int, b []byte) (passed []byte) {
	t := p.gracefulState
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended {
		return nil
	}
	if t.lost[from] {
		passed = b
	} else {
		var messages int
		var followed bool
		p.guarded(func() { passed, messages, followed = show(t.follow, t.waiting, from, b) })
		t.lost[from] = !followed
		p.options.counters.addMessages(sharedPart, from, messages)
	}
	p.tryClose()
	return passed
}

// closeAtEnd is called before a direction sends its end. The direction to the client sends the final packet. It
// reports whether the pair is being closed gracefully.
func (p *portablePair) closeAtEnd(f *flow) bool {
	t := p.gracefulState
	if t == nil {
		return false
	}
	t.mu.Lock()
	if f.from() == client {
		defer t.mu.Unlock()
		return t.ended
	}
	if t.waiting != nil { // the endpoint has ended, so no exchange can be finished any more
		t.waiting.boundaryOnly = true
		if p.tryClose(); !t.ended {
			p.giveUp()
		}
	}
	t.over = true
	final, ended := t.final, t.ended
	t.final = nil
	t.mu.Unlock()
	if len(final) > 0 {
		f.deliver(final)
	}
	return ended
}

// drain reads and drops what src still sends.
func (f *flow) drain() {
	c, t := f.src.conn, f.pair.gracefulState
	t.mu.Lock()
	c.SetReadDeadline(t.by) // under the lock, so that it cannot replace the deadline of a later Close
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
	switch g := t.waiting; {
	case g == nil || now < g.deadline:
	case g.boundaryOnly:
		p.giveUp()
	default:
		g.stopWaiting(now, p.relay.grace.abort)
		p.tryClose()
	}
}

// deadline returns the deadline of the graceful close that waits, or 0.
func (t *gracefulState) deadline() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.waiting == nil {
		return 0
	}
	return t.waiting.deadline
}

// forget cancels a graceful close, as the pair is closed.
func (t *gracefulState) forget() {
	t.mu.Lock()
	t.waiting, t.over, t.by = nil, true, time.Now()
	t.mu.Unlock()
}
