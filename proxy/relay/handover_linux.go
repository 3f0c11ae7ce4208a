package relay

import (
	"io"
	"math"
	"os"
	"time"

	"github.com/mqedge/mqedge/proxy/relay/record"
	"golang.org/x/sys/unix"
)

// How event loops implement [Relay.Detach] and [Relay.Adopt], which pass a pair to the next process in an upgrade. A pair
// is a client's socket and its endpoint's ("upstream") socket. A pair that cannot be detached "stays" in this process.

func (r *Relay) detach(pair Pair, d *detachRequest) {
	p, ok := pair.(*loopPair)
	switch {
	case !ok:
		d.done(DetachResult{Stays: StaysSystem}) // not in an event loop
	case !p.loop.Load().post(message{pair: p, detach: d}):
		d.respondPairGone()
	}
}

// respondPairGone returns the zero result to Detach: the pair has ended, or is detached already.
func (d *detachRequest) respondPairGone() { d.done(DetachResult{}) }

// detach takes a pair out of the loop. The pair still gets messages such as Close.
func (l *loop) detach(m *message) {
	p := m.pair
	if owner := p.loop.Load(); owner != l { // another loop has the pair now
		if !owner.post(*m) {
			m.detach.respondPairGone()
		}
		return
	}
	if p.finished || p.detached {
		m.detach.respondPairGone()
		return
	}
	if why := p.prepareDetach(); why != "" {
		m.detach.done(DetachResult{Stays: why})
		return
	}
	p.unthrottle(client) // Throttling is not saved, so undo its socket options.
	p.unthrottle(upstream)
	l.remove(p)
	p.detached = true
	m.detach.done(DetachResult{Detached: &Detached{
		Saved: p.save(), Follow: p.follow, Client: int(p.sides[client].fd), Upstream: int(p.sides[upstream].fd), pair: p,
	}})
}

// prepareDetach empties the splice pipes, which may fail and end the pair. It returns why the pair cannot be detached, or "".
func (p *loopPair) prepareDetach() Stay {
	for i := range p.sides {
		p.emptyPipe(i)
	}
	if p.forwardingEnded || p.sides[client].broken || p.sides[upstream].broken || p.hasUnsavableEnding() {
		return StaysEnding
	}
	for i := range p.sides {
		if t := p.sides[i].tls; t != nil && t.usesStdTLS() { // crypto/tls cannot export its state.
			return StaysTLS
		}
	}
	return ""
}

// hasUnsavableEnding reports whether the pair ends for a reason that [Saved] cannot express: an error, or a call of Close or
// CloseGracefully whose message has not reached the loop yet. A half-close and a pending graceful close can be saved.
func (p *loopPair) hasUnsavableEnding() bool {
	e := p.ending.Load()
	switch {
	case e == nil:
		return false
	case e.err != nil:
		return true
	case p.pendingClose != nil:
		return false
	}
	for i := range p.sides {
		if p.sides[i].readEnded && e.reason == closedBy(i) {
			return false
		}
	}
	return true
}

// emptyPipe moves the unsent bytes in the splice pipe of side i to the side's backlog in memory.
func (p *loopPair) emptyPipe(i int) {
	s := &p.sides[i]
	if s.backlog == nil || s.backlog.pipe == nil {
		return
	}
	b := *s.backlog // copied, because endSpliceFrom sets s.backlog to nil
	b.pending = make([]byte, b.pipe.n)
	for have := 0; have < len(b.pending); {
		n, err := unix.Read(b.pipe.r, b.pending[have:])
		if err == unix.EINTR {
			continue
		}
		if n == 0 && err == nil {
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			p.writeFailed(s, os.NewSyscallError("read", err))
			return
		}
		have += n
	}
	b.pipe.n = 0
	otherSide := 1 - i
	p.endSpliceFrom(otherSide)
	if b.pipe = nil; len(b.pending) > 0 {
		s.backlog = &b
	}
}

func (p *loopPair) save() Saved {
	o, now := &p.options, p.owner().now
	s := Saved{
		Client: p.saveSide(client), Upstream: p.saveSide(upstream),
		FromClient: p.fromClient.Load(), ToUpstream: p.toUpstream.Load(),
		FromUpstream: p.fromUpstream.Load(), ToClient: p.toClient.Load(),
		// Remove the tick that timeoutTicks has added. ticksToDuration turns -1 into 0.
		Idle: ticksToDuration(o.idleTicks() - 1), IdleClient: o.onlyClientResetsIdle(), Linger: ticksToDuration(int64(o.linger) - 1),
		SuspendedUserTimeout: time.Duration(p.clientWindow.suspendedTimeoutMs) * time.Millisecond, Loop: p.owner().index,
	}
	if p.lingerUntil != 0 {
		s.LingerLeft = ticksToDuration(max(int64(p.lingerUntil)-now, 1))
	}
	if e := p.ending.Load(); e != nil {
		s.Reason = e.reason
	}
	if g := p.pendingClose; g != nil { // After the wait for QoS 2, it needs only a packet boundary.
		s.Graceful = &SavedGraceful{Final: g.final, Left: ticksToDuration(g.deadline - now), BoundaryOnly: g.qos2WaitOver}
	}
	return s
}

func (p *loopPair) saveSide(i int) SavedSide {
	s := &p.sides[i]
	v := SavedSide{
		Silence: ticksToDuration(p.owner().now - int64(s.lastReceived)),
		Ended:   s.readEnded, CloseNotify: s.closeNotifySent, Finished: s.writeEnded, Unfollowed: p.followerGaveUp[i],
	}
	if s.tls != nil {
		rec := s.tls.records.Save()
		v.TLS = &rec
	}
	if s.backlog != nil {
		v.Unsent, v.Uncounted = s.backlog.pending, s.backlog.notCountedAsSent
	}
	return v
}

// resume gives the pair back to its loop.
func (p *loopPair) resume() { p.loop.Load().post(message{pair: p, keepIdleTime: true}) }

// release implements [Detached.Release].
func (p *loopPair) release() {
	l := p.loop.Load()
	for i := range p.sides {
		l.kernel.close(int(p.sides[i].fd))
	}
	l.countPairs(-1)
	l.relay.active.Done()
}

// closeSilently implements [Detached.Close].
func (p *loopPair) closeSilently(why Reason) {
	p.setReason(why, nil)
	p.loop.Load().post(message{pair: p, close: true, sendNothing: true})
}

// deferClose records a close of a detached pair, which takes effect if the pair is resumed. g is nil for Close.
func (p *loopPair) deferClose(g *gracefulClose) {
	if g == nil {
		p.forwardingEnded = true
		return
	}
	p.setGraceful(g)
}

func (r *Relay) adopt(s Saved, clientFD, upstreamFD int, o Options, done func(Result)) (Pair, error) {
	p, err := r.restore(s, o, done)
	if err != nil {
		unix.Close(clientFD)
		unix.Close(upstreamFD)
		return nil, err
	}
	p.sides[client].fd, p.sides[upstream].fd = int32(clientFD), int32(upstreamFD)
	r.assignRestored(p, s.Loop)
	return p, nil
}

// assignRestored gives the pair to the loop with the same index as in the previous process, so that the load stays balanced. That loop
// may be crowded, because the previous process may have had fewer loops, or no [Relay.maxPairsPerLoop].
func (r *Relay) assignRestored(p *loopPair, loop int) {
	l := r.chooseOtherIfCrowded(r.loops[uint(loop)%uint(len(r.loops))])
	l.countPairs(1)
	r.active.Add(1)
	l.post(message{pair: p, keepIdleTime: true})
}

// restore returns a pair without descriptors.
func (r *Relay) restore(s Saved, o Options, done func(Result)) (*loopPair, error) {
	isEnding := s.Client.Ended || s.Upstream.Ended || s.Graceful != nil
	switch {
	case len(r.loops) == 0:
		return nil, errNoLoops
	case isEnding && s.Reason == "", s.Graceful != nil && o.Follow == nil:
		return nil, errInvalidSaved
	}
	p := &loopPair{follow: o.Follow}
	p.clientWindow.suspendedTimeoutMs = int32(min(max(s.SuspendedUserTimeout.Milliseconds(), 0), math.MaxInt32))
	p.watchClientSendQueue() // Earlier writes may be unacknowledged.
	p.pairState = newPairState(Options{
		Idle: min(s.Idle, math.MaxInt32*tick), IdleClient: s.IdleClient, Linger: min(s.Linger, math.MaxInt32*tick), Counters: o.Counters,
	}, done)
	p.fromClient.Store(s.FromClient)
	p.toUpstream.Store(s.ToUpstream)
	p.fromUpstream.Store(s.FromUpstream)
	p.toClient.Store(s.ToClient)
	if isEnding {
		p.setEnding(ending{reason: s.Reason, silence: silences{client: s.Client.Silence, upstream: s.Upstream.Silence}})
	}
	now := r.tickAt(time.Now())
	if s.LingerLeft > 0 {
		p.lingerUntil = int32(now + max(durationToTicks(s.LingerLeft), 1))
	}
	if g := s.Graceful; g != nil {
		p.pendingClose = &gracefulClose{final: g.Final, deadline: now + durationToTicks(g.Left), qos2WaitOver: g.BoundaryOnly}
	}
	for i, v := range [...]*SavedSide{&s.Client, &s.Upstream} {
		if err := p.restoreSide(i, v, now); err != nil {
			return nil, err
		}
	}
	return p, nil
}

func (p *loopPair) restoreSide(i int, v *SavedSide, now int64) error {
	silence := durationToTicks(v.Silence)
	if idle := p.options.idleTicks(); idle != 0 { // An idle timeout that has expired during the handover fires one tick from now.
		silence = min(silence, idle-1)
	}
	p.sides[i] = side{lastReceived: int32(now - silence), readEnded: v.Ended, closeNotifySent: v.CloseNotify, writeEnded: v.Finished}
	p.followerGaveUp[i] = v.Unfollowed
	if len(v.Unsent) > 0 {
		p.sides[i].backlog = &backlog{pending: v.Unsent, notCountedAsSent: v.Uncounted}
		p.watchWrites[i] = true
	}
	if v.TLS == nil {
		return nil
	}
	rec, err := record.Restore(*v.TLS)
	if err != nil {
		return err
	}
	p.sides[i].tls = newRecordSide(rec)
	return nil
}
