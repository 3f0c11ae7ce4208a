package relay

import (
	"time"

	"github.com/mqedge/mqedge/internal/panics"
)

// A graceful close sends the client a final packet, such as DISCONNECT, before the connection ends. That packet must not land inside
// another one. The close also waits a limited time for open QoS 2 exchanges. The pair's [Follower] parses the relayed bytes to find a safe
// moment. This file implements the graceful close for event loops.

// CloseGracefully implements Pair.
func (p *loopPair) CloseGracefully(why Reason, final []byte, maxWait time.Duration) {
	if p.follow == nil {
		p.Close(why)
		return
	}
	p.setReason(why, nil)
	l := p.loop.Load()
	nowTick := l.relay.tickAt(time.Now())
	g := l.relay.newGracefulClose(final, maxWait, nowTick)
	l.post(message{pair: p, close: true, graceful: g})
}

// startGraceful closes the pair now if it can, and otherwise at the first moment that it can.
func (p *loopPair) startGraceful(g *gracefulClose) {
	if p.forwardingEnded {
		return
	}
	p.setGraceful(g)
	p.advanceClose() // calls trySendFinal
	if p.pendingClose != nil {
		p.owner().wheel.schedule(p, p.nextDeadline())
	}
}

func (p *loopPair) setGraceful(g *gracefulClose) {
	if p.pendingClose != nil {
		p.pendingClose.shorten(g)
		return
	}
	p.pendingClose = g
}

// withRecover runs f, a call into the follower or into a [Rewriter], which edits the relayed bytes. A panic ends forwarding. The sockets
// stay open, because the caller still uses the pair.
func (p *loopPair) withRecover(f func()) {
	if p.owner().relay.options.Guard.Run(followerPanicLabel, f) {
		return
	}
	p.followerGaveUp = [2]bool{true, true}
	p.setReason(InternalError, panics.ErrRecovered)
	p.beginAbort()
}

// feedFollower passes b, which side i (client or upstream) has sent, to the follower. It returns the part of b to forward.
func (p *loopPair) feedFollower(i int, b []byte) (passed []byte) {
	if p.followerGaveUp[i] {
		return b
	}
	var messages int
	var parsable bool
	p.withRecover(func() { passed, messages, parsable = followBytes(p.follow, p.pendingClose, i, b) })
	p.followerGaveUp[i] = !parsable
	p.options.counters.addMessages(counterShard(p.owner().index), i, messages)
	return passed
}

// reportSkipped tells the follower that it has missed n bytes from side i, because splice(2) has forwarded them.
func (p *loopPair) reportSkipped(i, n int) {
	switch {
	case p.follow == nil || p.followerGaveUp[i]:
	case i == client:
		p.withRecover(func() { p.follow.SkipClient(n) })
	default:
		p.withRecover(func() { p.follow.SkipServer(n) })
	}
}

func (p *loopPair) followerAllowsClose(g *gracefulClose) (due bool) {
	p.withRecover(func() { due = g.allowedBy(p.follow) })
	return due
}

// trySendFinal sends the final packet and ends the client's stream, if the follower allows that now. The sockets stay open.
func (p *loopPair) trySendFinal() {
	g, s := p.pendingClose, &p.sides[client]
	g.qos2WaitOver = g.qos2WaitOver || p.sides[upstream].readEnded // without the endpoint, no QoS 2 exchange can finish
	switch b := s.backlog; {
	case s.writeEnded || s.closeNotifySent:
		p.beginAbort() // nothing can be sent any more
	case b != nil && b.pipe != nil && b.pipe.n > 0: // Wait, because final would overtake the spliced bytes in the pipe.
	case p.followerAllowsClose(g):
		if b != nil && b.pipe != nil {
			p.endSpliceFrom(upstream)
		}
		if last := p.rewriteFinal(g.final); len(last) > 0 {
			p.deliver(s, last)
		}
		endpointHasBacklog := p.sides[upstream].blocked()
		timeToClose := p.owner().relay.grace.afterFinal(endpointHasBacklog)
		p.endForwarding(timeToClose)
	case p.sides[upstream].readEnded:
		p.beginAbort() // The endpoint has ended within a packet, so no boundary will come.
	}
}

// handleGracefulDeadline ends the wait for QoS 2 exchanges, or aborts the pair if that wait is over already.
func (p *loopPair) handleGracefulDeadline() {
	g := p.pendingClose
	if g.qos2WaitOver {
		p.abort()
		return
	}
	g.endQoS2Wait(p.owner().now, p.owner().relay.grace.toClosePair)
	p.advanceClose()
	if p.pendingClose != nil {
		p.owner().wheel.schedule(p, p.nextDeadline())
	}
}
