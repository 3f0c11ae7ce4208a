package relay

import (
	"net"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/proxy/relay/record"
)

func (s *loopStream) detach(resumed func()) (*DetachedStream, Stay) {
	if why := s.stays(); why != "" {
		return nil, why
	}
	g := s.group
	d := &DetachedStream{
		FD: int(s.fd),
		resume: func() {
			g.Do(func() {
				s.detached = false
				resumed()
				s.mark()
				s.readLater()
			})
		},
		end: func(err error) { g.Do(func() { s.forget(err) }) },
	}
	d.Saved.Unsent = s.detachOutput()
	if s.tls != nil {
		records := s.tls.own.Save()
		d.Saved.TLS = &records
	}
	return d, ""
}

// stays sends what the socket accepts, and returns why the stream cannot be detached, or "".
func (s *loopStream) stays() Stay {
	s.flush()
	switch {
	case s.gone || s.err != nil:
		return StaysEnding
	case s.tls != nil && s.tls.own == nil:
		return StaysTLS
	}
	return ""
}

// detachOutput stops reads and writes. It returns a copy of what the socket has not accepted, with TLS as records.
func (s *loopStream) detachOutput() []byte {
	if n := s.text.size(); n > 0 {
		s.wire.add(s.group.loop, s.tls.own.Seal(nil, s.text.rest()))
		s.text.drop(s.group.loop, n)
	}
	s.detached = true
	return slices.Clone(s.wire.rest())
}

// continueWith adds a stream to its loop whose socket was served elsewhere.
func (s *loopStream) continueWith(unsent []byte, begin func(Stream) Handler) {
	s.wire.add(s.group.loop, unsent)
	s.mark()
	s.begin(begin, leftOver{}, false)
}

// forget closes the descriptor of a detached stream.
func (s *loopStream) forget(err error) {
	// Closing does not remove a socket from epoll while another process has it open.
	unix.EpollCtl(s.group.loop.poller.epoll, unix.EPOLL_CTL_DEL, int(s.fd), nil)
	s.err = err
	s.finish()
}

func (g *loopGroup) adopt(saved SavedStream, fd int, begin func(Stream) Handler) error {
	s := &loopStream{group: g, fd: int32(fd)}
	if saved.TLS != nil {
		records, err := record.Restore(*saved.TLS)
		if err != nil {
			rawClose(fd)
			return err
		}
		s.tls = newOwnSide(records)
	}
	g.loop.relay.pairs.Add(1)
	if !g.Do(func() { s.continueWith(saved.Unsent, begin) }) {
		rawClose(fd)
		g.loop.relay.pairs.Done()
		return net.ErrClosed
	}
	return nil
}
