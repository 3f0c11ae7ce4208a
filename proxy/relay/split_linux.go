package relay

import "golang.org/x/sys/unix"

func (p *loopPair) follower() Follower { return p.follow }

func (p *loopPair) split(group Group, begin [2]func(Stream) Handler) {
	g := group.(*loopGroup)
	r := g.loop.relay
	for i := range p.sides {
		side := &p.sides[i]
		s := &loopStream{group: g, fd: side.fd, tls: side.tls}
		var unsent []byte
		if b := side.backlog; b != nil {
			unsent = b.pending
			if c := p.options.counters; c != nil && i == client {
				c.ToClient.Add(b.uncounted)
			}
		}
		r.pairs.Add(1)
		g.Do(func() { s.continueWith(unsent, begin[i]) }) // The relay cannot have ended, because it waits for the pair.
	}
	p.at().countPairs(-1)
	r.pairs.Done()
}

func (r *Relay) join(streams [2]Stream, saved Saved, o Options, done func(Result)) Pair {
	for _, stream := range streams {
		if s, ok := stream.(*loopStream); !ok || s.stays() != "" {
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
			l.charge(&s.tls.charged, 0)
		}
		side.fd, side.tls, s.fd, s.tls = s.fd, s.tls, -1, nil
		s.group.Do(func() { s.forget(ErrReleased) })
	}
	r.carryRestored(p, saved.Loop)
	return p
}
