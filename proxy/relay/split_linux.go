package relay

import "golang.org/x/sys/unix"

func (p *loopPair) follower() Follower { return p.follow }

// split implements [Detached.Split]: it turns each side of a detached pair into a stream, so that the client can move to another endpoint.
func (p *loopPair) split(into Group, begin [2]func(Stream) Handler) {
	g := into.(*loopGroup)
	r := g.loop.relay
	for i := range p.sides {
		side := &p.sides[i]
		s := &loopStream{group: g, fd: side.fd, tls: side.tls}
		var unsent []byte
		if b := side.backlog; b != nil {
			unsent = b.pending
			if c := p.options.counters; c != nil && i == client { // Only the client's side has such a counter.
				c.ToClient.Add(b.notCountedAsSent) // The stream will not count them.
			}
		}
		r.active.Add(1)
		g.Do(func() { s.startWithUnsent(unsent, begin[i]) }) // Do cannot fail: the relay still waits for p.
	}
	p.owner().countPairs(-1)
	r.active.Done()
}

// join implements [Relay.Join], the reverse of split. It returns nil, and leaves the streams as they are, if they cannot be joined.
func (r *Relay) join(streams [2]Stream, saved Saved, o Options, done func(Result)) Pair {
	for _, stream := range streams {
		s, ok := stream.(*loopStream)
		if !ok {
			return nil
		}
		if whyNot := s.prepareDetach(); whyNot != "" {
			return nil
		}
	}
	p, err := r.restore(saved, o, done)
	if err != nil {
		return nil
	}
	for i, stream := range streams {
		s, side := stream.(*loopStream), &p.sides[i]
		if unsent := s.detachOutput(); len(unsent) > 0 {
			side.backlog, p.watchWrites[i] = &backlog{pending: unsent}, true
		}
		l := s.group.loop
		unix.EpollCtl(l.poller.epoll, unix.EPOLL_CTL_DEL, int(s.fd), nil)
		if s.tls != nil {
			l.releaseCharge(&s.tls.charged)
		}
		side.fd, side.tls, s.fd, s.tls = s.fd, s.tls, -1, nil // The pair owns the socket now, so ending the stream does not close it.
		s.group.Do(func() { s.closeDetached(ErrReleased) })
	}
	r.assignRestored(p, saved.Loop)
	return p
}
