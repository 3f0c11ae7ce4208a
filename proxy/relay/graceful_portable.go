package relay

import (
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/panics"
)

// This file implements [Pair.CloseGracefully] for the portable relay, which has a goroutine for each direction. A graceful close sends the
// client a final packet, such as DISCONNECT. The close is "due" when the pair's [Follower], which parses the relayed packets, finds a
// packet boundary without an open QoS 2 exchange. After maxWait, any boundary will do. If none comes soon, the pair is
// closed without the packet.
//
// Only the goroutine that writes to the client may send the packet. When the close is due, that goroutine's read is therefore interrupted.

// gracefulState is what a portable pair with a follower needs to be closed gracefully.
type gracefulState struct {
	mu              sync.Mutex
	follow          Follower
	followerGaveUp  [2]bool // for each side: it cannot parse the bytes
	pending         *gracefulClose
	final           []byte    // the final packet, from when the close is due until it is sent
	forwardingEnded bool      // the close is due, or the follower has panicked
	tooLateForFinal bool      // the stream to the client is ending already
	closeBy         time.Time // the deadline for the remaining reads and writes, once forwarding has ended
}

// CloseGracefully implements Pair.
func (p *portablePair) CloseGracefully(why Reason, final []byte, maxWait time.Duration) {
	if p.gracefulState == nil || !p.startGraceful(p.relay.newGracefulClose(final, maxWait, p.relay.tickAt(time.Now())), why) {
		p.Close(why)
		return
	}
	p.relay.wheel.schedule(p, p.nextDeadline())
}

// startGraceful closes the pair now or at the first moment that it can. It returns false if nothing can be sent to
// the client any more.
func (p *portablePair) startGraceful(g *gracefulClose, why Reason) bool {
	state := p.gracefulState
	state.mu.Lock()
	defer state.mu.Unlock()
	if state.tooLateForFinal && !state.forwardingEnded {
		return false
	}
	p.setReason(why, nil)
	switch {
	case state.forwardingEnded: // The close is under way already.
		return true
	case state.pending != nil:
		state.pending.shorten(g)
	default:
		state.pending = g
	}
	p.interruptIfDue()
	return true
}

// interruptIfDue ends forwarding if a graceful close is due. The caller holds the lock.
func (p *portablePair) interruptIfDue() {
	state := p.gracefulState
	if g := state.pending; g != nil && p.isDue(g) {
		state.pending, state.final, state.forwardingEnded = nil, g.final, true
		endpointHasBacklog := p.fromClient.Load() > p.toUpstream.Load()
		state.closeBy = time.Now().Add(p.relay.grace.afterFinal(endpointHasBacklog))
		p.interrupt(state.closeBy)
	}
}

// isDue asks the follower. The caller holds the lock.
func (p *portablePair) isDue(g *gracefulClose) (due bool) {
	p.withRecover(func() { due = g.allowedBy(p.gracefulState.follow) })
	return due
}

// withRecover calls f, which uses the follower. If that panics, the pair is closed. The caller holds the lock.
func (p *portablePair) withRecover(f func()) {
	if p.relay.options.Guard.Run(followerPanicLabel, f) { // no panic
		return
	}
	p.setReason(InternalError, panics.ErrRecovered)
	p.gracefulState.forwardingEnded = true
	p.gracefulState.closeBy = time.Now()
	p.giveUp()
}

// giveUp closes the pair without a final packet. The caller holds the lock.
func (p *portablePair) giveUp() {
	p.gracefulState.pending, p.gracefulState.tooLateForFinal = nil, true
	p.interrupt(time.Now().Add(p.relay.grace.toClosePair))
}

// feedFollower passes what a side sent to the follower, and returns the part of it to forward.
func (p *portablePair) feedFollower(from int, b []byte) (passed []byte) {
	state := p.gracefulState
	state.mu.Lock()
	defer state.mu.Unlock()
	if state.forwardingEnded {
		return nil
	}
	if state.followerGaveUp[from] {
		passed = b
	} else {
		var messages int
		var parsable bool
		p.withRecover(func() { passed, messages, parsable = followBytes(state.follow, state.pending, from, b) })
		state.followerGaveUp[from] = !parsable
		p.options.counters.addMessages(defaultShard, from, messages)
	}
	p.interruptIfDue()
	return passed
}

// sendFinalIfDue is called before the direction f half-closes its destination. Only the direction to the client sends the final packet.
// It reports whether the pair is being closed gracefully.
func (p *portablePair) sendFinalIfDue(f *flow) bool {
	state := p.gracefulState
	if state == nil {
		return false
	}
	state.mu.Lock()
	if f.from() == client {
		defer state.mu.Unlock()
		return state.forwardingEnded
	}
	if state.pending != nil { // the endpoint has ended, so no QoS 2 exchange can finish
		state.pending.qos2WaitOver = true
		if p.interruptIfDue(); !state.forwardingEnded {
			p.giveUp()
		}
	}
	state.tooLateForFinal = true
	final, ended := state.final, state.forwardingEnded
	state.final = nil
	state.mu.Unlock()
	if len(final) > 0 {
		f.deliver(final)
	}
	return ended
}

// drain reads and drops what src still sends, because closing a socket with unread bytes would reset it.
func (f *flow) drain() {
	c, state := f.src.conn, f.pair.gracefulState
	state.mu.Lock()
	c.SetReadDeadline(state.closeBy) // under the lock, so that it cannot replace the deadline of a later Close
	state.mu.Unlock()
	for {
		_, err := c.receiver.receive()
		c.receiver.release()
		if err != nil {
			return
		}
	}
}

// checkGracefulDeadline handles the two timeouts of a graceful close. The first ends the wait for an open QoS 2 exchange, and the second
// ends the wait for a packet boundary.
func (p *portablePair) checkGracefulDeadline(nowTick int64) {
	state := p.gracefulState
	if state == nil {
		return
	}
	state.mu.Lock()
	defer state.mu.Unlock()
	switch g := state.pending; {
	case g == nil || nowTick < g.deadline:
	case g.qos2WaitOver:
		p.giveUp()
	default:
		g.endQoS2Wait(nowTick, p.relay.grace.toClosePair)
		p.interruptIfDue()
	}
}

// deadline returns the tick (100 ms) at which the pending graceful close times out, or 0.
func (state *gracefulState) deadline() int64 {
	state.mu.Lock()
	defer state.mu.Unlock()
	if state.pending == nil {
		return 0
	}
	return state.pending.deadline
}

// cancel drops a pending graceful close, because Close was called.
func (state *gracefulState) cancel() {
	state.mu.Lock()
	state.pending, state.tooLateForFinal, state.closeBy = nil, true, time.Now()
	state.mu.Unlock()
}
