package carrier

import (
	"bytes"
	"io"
	"net"

	"github.com/mqedge/mqedge/proxy/relay"
)

// pipeEnd is one end of the in-memory connection of a [link]. The two ends may be in different event loops, so each end is used only in
// the callbacks of its own relay.Group, and reaches the other end through Group.Do.
type pipeEnd struct {
	group   relay.Group
	other   *pipeEnd
	handler relay.Handler
	backlog int  // written, and not yet received at the other end
	closed  bool // It neither sends nor receives.
	ended   bool // handler.Ended has been called.
}

func newPipe(a, b relay.Group) (near, far *pipeEnd) {
	near, far = &pipeEnd{group: a}, &pipeEnd{group: b}
	near.other, far.other = far, near
	return near, far
}

// Write implements [grpcrelay.Writer], whose callers keep the backlog small.
func (p *pipeEnd) Write(b []byte) {
	if p.closed {
		return
	}
	b = bytes.Clone(b)
	p.backlog += len(b)
	p.other.group.Do(func() {
		if !p.other.closed {
			p.other.handler.Receive(b)
		}
		p.group.Do(func() {
			if p.backlog -= len(b); p.backlog == 0 && !p.ended {
				p.handler.Drained()
			}
		})
	})
}

// Backlog implements [grpcrelay.Writer].
func (p *pipeEnd) Backlog() int { return p.backlog }

// Close implements [grpcrelay.Writer].
func (p *pipeEnd) Close() {
	p.closed = true
	p.group.Do(func() { p.end(net.ErrClosed) })
	p.other.group.Do(func() { p.other.end(io.EOF) })
}

func (p *pipeEnd) end(err error) {
	if !p.ended {
		p.closed, p.ended = true, true
		p.handler.Ended(err)
	}
}
