package relay

import (
	"os"

	"golang.org/x/sys/unix"
)

// This file writes to the two sockets (sides) of a [loopPair], and buffers what a socket does not accept.

// backlog holds what a socket has not accepted yet. Until it is empty, the other side is not read (backpressure).
type backlog struct {
	pending          []byte
	pipe             *pipe  // nil unless data is spliced
	notCountedAsSent uint64 // bytes of payload; some may have been sent
	charged          int32  // bytes charged to the memory budget for pending
}

// maxBacklog limits the TLS replies that pile up for a peer that requests key updates (RFC 8446 section 4.6.3) and never reads. Payload
// never reaches the limit, because of the backpressure.
const maxBacklog = 4 * maxRead

// noPayload is the payload size of TLS's own records, such as alerts.
const noPayload = 0

// blocked reports whether the socket has not accepted everything yet.
func (s *side) blocked() bool {
	b := s.backlog
	return b != nil && (len(b.pending) > 0 || b.pipe != nil && b.pipe.n > 0)
}

// countSent counts payload (without TLS overhead) that s has accepted.
func (p *loopPair) countSent(s *side, n uint64) {
	if s == &p.sides[upstream] {
		p.toUpstream.Add(n)
		return
	}
	p.toClient.Add(n)
	if c := p.options.counters; c != nil {
		c.ToClient.addTo(counterShard(p.owner().index), n)
	}
}

// countBacklogProgress counts the backlog's payload as sent, except for the remaining bytes.
func (p *loopPair) countBacklogProgress(s *side, remaining int) {
	b := s.backlog
	if b == nil || b.notCountedAsSent <= uint64(remaining) {
		return
	}
	n := b.notCountedAsSent - uint64(remaining)
	b.notCountedAsSent -= n
	p.countSent(s, n)
}

// sendEncrypted writes the TLS records in loop.encrypted to s. payload is the number of plaintext bytes in them.
func (p *loopPair) sendEncrypted(s *side, payload uint64) {
	l := p.owner()
	p.write(s, l.encrypted, payload)
	if cap(l.encrypted) > 2*maxRead {
		l.encrypted = nil
	}
	l.encrypted = l.encrypted[:0]
}

// sendCloseNotify sends the TLS alert close_notify to s, and reports whether the kernel was told to hold it back (MSG_MORE).
//
// A held alert leaves in one packet with the FIN. A device that has closed its socket then sends one RST instead of two. If the pair is
// being aborted, the alert is sent at once, because there may be no FIN.
func (p *loopPair) sendCloseNotify(s *side) (heldBack bool) {
	l := p.owner()
	s.closeNotifySent = true
	s.tls.closeNotify(l)
	if aborted := p.forwardingEnded && s.readEnded; aborted {
		p.sendEncrypted(s, noPayload)
		return false
	}
	p.writeWithFlags(s, l.encrypted, noPayload, unix.MSG_MORE)
	l.encrypted = l.encrypted[:0]
	return true
}

// write sends b, and adds the rest to the backlog if the socket is full. payload is how many bytes of b count as payload.
func (p *loopPair) write(s *side, b []byte, payload uint64) { p.writeWithFlags(s, b, payload, noFlags) }

// writeWithFlags is write with flags of send(2). They do not apply to what has to wait in the backlog.
func (p *loopPair) writeWithFlags(s *side, b []byte, payload uint64, flags uintptr) {
	if s.broken || s.writeEnded {
		return
	}
	if !s.blocked() {
		n, err := p.owner().kernel.writeSome(int(s.fd), b, flags)
		if err != nil {
			p.writeFailed(s, err)
			return
		}
		if b = b[n:]; len(b) == 0 {
			p.countSent(s, payload)
			return
		}
	}
	if s.backlog == nil {
		s.backlog = &backlog{}
	}
	if len(s.backlog.pending)+len(b) > maxBacklog {
		p.writeFailed(s, errBacklog)
		return
	}
	s.backlog.pending = append(s.backlog.pending, b...)
	s.backlog.notCountedAsSent += payload
	p.owner().setCharge(&s.backlog.charged, cap(s.backlog.pending))
	p.watchWritable(s)
}

// watchWritable subscribes to EPOLLOUT for s. Sockets start without that subscription, because every new socket is writable, and the event
// would wake the loop for nothing.
func (p *loopPair) watchWritable(s *side) {
	i := p.indexOf(s)
	if p.watchWrites[i] {
		return
	}
	p.watchWrites[i] = true
	if err := p.owner().watch(unix.EPOLL_CTL_MOD, int(s.fd), withWriteEvents, p.slot, i); err != nil {
		p.writeFailed(s, os.NewSyscallError("epoll_ctl", err))
	}
}

func (p *loopPair) indexOf(s *side) int32 {
	if s == &p.sides[upstream] {
		return upstream
	}
	return client
}

func (p *loopPair) flush(s *side) {
	b := s.backlog
	if b.pipe != nil {
		p.drainPipe(s)
		return
	}
	n, err := p.owner().kernel.writeSome(int(s.fd), b.pending, noFlags)
	if err != nil {
		p.writeFailed(s, err)
		return
	}
	if b.pending = b.pending[n:]; len(b.pending) == 0 {
		p.countBacklogProgress(s, 0)
		p.owner().releaseCharge(&b.charged)
		s.backlog = nil // an idle pair holds no buffer
	}
}

// writeSome returns no error if the socket is full.
func writeSome(fd int, b []byte, flags uintptr) (n int, err error) {
	for n < len(b) {
		m, err := rawSend(fd, b[n:], flags)
		switch {
		case err == unix.EINTR:
			continue
		case err == unix.EAGAIN:
			return n, nil
		case err != nil:
			return n, os.NewSyscallError("write", err)
		}
		n += m
		if n < len(b) {
			return n, nil // the socket is full; an event comes when it is not
		}
	}
	return n, nil
}

// writeFailed drops all output to s. What s has already sent is still forwarded, and the other side can still be closed normally.
func (p *loopPair) writeFailed(s *side, err error) {
	p.setEnding(ending{reason: resetBy(int(p.indexOf(s))), err: err, silence: p.measureSilences()})
	if b := s.backlog; b != nil {
		p.owner().returnPipe(b.pipe)
		p.owner().releaseCharge(&b.charged)
	}
	s.broken, s.writeEnded, s.backlog = true, true, nil // the backlog is not counted, since it may not have arrived
	p.lingerFor(int32(timeoutTicks(p.owner().relay.grace.afterError)))
}
