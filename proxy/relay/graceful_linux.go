package relay

import (
	"time"

	"github.com/mqedge/mqedge/internal/panics"
)

// How an event loop closes pairs gracefully.

// CloseGracefully implements Pair.
func (p *loopPair) CloseGracefully(why Reason, final []byte, maxWait time.Duration) {
	if p.follow == nil {
		p.Close(why)
		return
	}
	p.setReason(why, nil)
	l := p.loop.Load()
	l.post(message{pair: p, close: true, graceful: l.relay.newGracefulClose(final, maxWait, l.relay.tick(time.Now()))})
}

// startGraceful closes the pair now if it can, and otherwise at the first moment that it can.
func (p *loopPair) startGraceful(g *gracefulClose) {
	if p.ended {
		return
	}
	p.setGraceful(g)
	p.settle()
	if p.closing != nil {
		p.at().wheel.put(p, p.next())
	}
}

func (p *loopPair) setGraceful(g *gracefulClose) {
	if p.closing != nil {
		p.closing.shorten(g)
		return
	}
	p.closing = g
}

// guarded calls f, which uses the follower or the rewriter. If that panics, guarded stops the pair, and neither is used again. It does not
// call finish, because its callers still use the pair.
func (p *loopPair) guarded(f func()) {
	if p.at().relay.options.Guard.Run(inFollower, f) {
		return
	}
	p.lost = [2]bool{true, true}
	p.setReason(InternalError, panics.ErrRecovered)
	p.stop()
}

// show passes what side i sent to the follower, and returns the part of it to forward.
func (p *loopPair) show(i int, b []byte) (passed []byte) {
	if p.lost[i] {
		return b
	}
	var messages int
	var followed bool
	p.guarded(func() { passed, messages, followed = show(p.follow, p.closing, i, b) })
	p.lost[i] = !followed
	p.options.counters.addMessages(partOf(p.at().index), i, messages)
	return passed
}

// skip tells the follower of n bytes of side i that it was not shown.
func (p *loopPair) skip(i, n int) {
	switch {
	case p.follow == nil || p.lost[i]:
	case i == client:
		p.guarded(func() { p.follow.SkipClient(n) })
	default:
		p.guarded(func() { p.follow.SkipServer(n) })
	}
}

// isDue reports whether the follower allows a graceful close now.
func (p *loopPair) isDue(g *gracefulClose) (due bool) {
	p.guarded(func() { due = g.due(p.follow) })
	return due
}

// tryClose ends the client's stream if a graceful close is due. It does not call finish, because its callers still
// use the pair.
func (p *loopPair) tryClose() {
	g, s := p.closing, &p.sides[client]
	g.boundaryOnly = g.boundaryOnly || p.sides[upstream].over // no exchange can be finished any more
	switch b := s.backlog; {
	case s.shut || s.notified:
		p.stop() // nothing can be sent any more
	case b != nil && b.pipe != nil && b.pipe.n > 0: // final would overtake it
	case p.isDue(g):
		if b != nil && b.pipe != nil {
			p.endSplice(upstream)
		}
		if last := p.lastBytes(g.final); len(last) > 0 {
			p.deliver(s, last)
		}
		p.end(p.at().relay.grace.afterFinal(p.sides[upstream].blocked()))
	case p.sides[upstream].over:
		p.stop() // within a packet
	}
}

// checkDeadline is called at the deadline of a graceful close.
func (p *loopPair) checkDeadline() {
	g := p.closing
	if g.boundaryOnly {
		p.abort()
		return
	}
	g.stopWaiting(p.at().now, p.at().relay.grace.abort)
	p.settle()
	if p.closing != nil {
		p.at().wheel.put(p, p.next())
	}
}
