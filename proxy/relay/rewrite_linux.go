package relay

import "io"

// rewriting returns nil for a pair whose bytes pass unchanged.
func (p *loopPair) rewriting() *Rewriting {
	r, _ := p.follow.(*Rewriting)
	return r
}

// forwardRewritten is forward for a pair with a rewriter, whose destination is open.
func (p *loopPair) forwardRewritten(r *Rewriting, i int, b []byte) {
	l := p.at()
	if l.rewritten == nil {
		l.rewritten = make([]byte, 0, 2*maxRead)
	}
	var err error
	if i == client {
		p.countReceived(i, uint64(len(b)))
		p.guarded(func() { b, err = r.Rewriter.FromClient(l.rewritten, b) })
		b = p.show(i, b)
	} else {
		b = p.show(i, b)
		p.countReceived(i, uint64(len(b)))
		p.guarded(func() { b, err = r.Rewriter.FromServer(l.rewritten, b) })
	}
	if p.ended { // One of them has panicked.
		return
	}
	l.charge(&r.charged, r.Rewriter.Buffered())
	if len(b) > 0 {
		p.deliver(&p.sides[1-i], b)
	}
	switch {
	case err == io.EOF:
		p.sideEnded(i)
	case err != nil:
		p.sideFailed(i, err)
	}
	if p.closing != nil {
		p.tryClose()
	}
}
