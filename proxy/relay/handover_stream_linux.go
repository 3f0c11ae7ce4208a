package relay

import (
	"net"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/proxy/relay/record"
)

// detach implements [DetachStream], with which an upgrade passes a stream to the next process. If the stream must stay in this process,
// the second result says why. resumed runs if the handover is called off.
func (s *loopStream) detach(resumed func()) (*DetachedStream, Stay) {
	if why := s.prepareDetach(); why != "" {
		return nil, why
	}
	g := s.group
	d := &DetachedStream{
		FD: int(s.fd),
		resume: func() {
			g.Do(func() {
				s.detached = false
				resumed()
				s.scheduleFlush()
				s.readLater()
			})
		},
		end: func(err error) { g.Do(func() { s.closeDetached(err) }) },
	}
	d.Saved.Unsent = s.detachOutput()
	if s.tls != nil {
		records := s.tls.records.Save()
		d.Saved.TLS = &records
	}
	return d, ""
}

// prepareDetach sends what the socket accepts, and returns why the stream cannot be detached, or "".
func (s *loopStream) prepareDetach() Stay {
	s.flush()
	switch {
	case s.finished || s.err != nil:
		return StaysEnding
	case s.tls != nil && s.tls.usesStdTLS(): // crypto/tls cannot export its state.
		return StaysTLS
	}
	return ""
}

// detachOutput stops reads and writes. It returns a copy of the unsent bytes, encrypted if the stream uses TLS.
func (s *loopStream) detachOutput() []byte {
	if n := s.plain.size(); n > 0 { // only with TLS
		s.wire.add(s.group.loop, s.tls.records.Seal(nil, s.plain.unsent()))
		s.plain.drop(s.group.loop, n)
	}
	s.detached = true
	return slices.Clone(s.wire.unsent())
}

// startWithUnsent is like start, for a socket from another process or from [Detached.Split]. unsent is sent first.
func (s *loopStream) startWithUnsent(unsent []byte, newHandler func(Stream) Handler) {
	s.wire.add(s.group.loop, unsent)
	s.scheduleFlush()
	const inEpoll = false
	s.start(newHandler, leftOver{}, inEpoll)
}

// closeDetached closes the descriptor of a detached stream without sending anything, and passes err to Handler.Ended.
func (s *loopStream) closeDetached(err error) {
	// Closing does not remove a socket from epoll while another process has it open.
	unix.EpollCtl(s.group.loop.poller.epoll, unix.EPOLL_CTL_DEL, int(s.fd), nil)
	s.err = err
	s.finish()
}

// adopt implements [AdoptStream].
func (g *loopGroup) adopt(saved SavedStream, fd int, begin func(Stream) Handler) error {
	s := &loopStream{group: g, fd: int32(fd)}
	if saved.TLS != nil {
		records, err := record.Restore(*saved.TLS)
		if err != nil {
			rawClose(fd)
			return err
		}
		s.tls = newRecordSide(records)
	}
	g.loop.relay.active.Add(1)
	if !g.Do(func() { s.startWithUnsent(saved.Unsent, begin) }) {
		rawClose(fd)
		g.loop.relay.active.Done()
		return net.ErrClosed
	}
	return nil
}
