package relay

import (
	"os"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/proxy/relay/record"
)

// How a loop keeps its backlogs within the budget.
//
// A pair normally reads first, and keeps what the other socket does not accept. Once backlogs have used up their share, each direction is
// throttled: it reads a small piece, and only when the other socket will accept it. The rest stays with the sender, whom TCP holds back.
//
// A throttled direction waits for its own two sockets and never for the budget. So peers that do not read cannot hold up others, and
// there is no queue in which to be unfair.

const (
	// throttledRead is the size of a throttled read, unless one TLS record is larger.
	throttledRead = 8 << 10
	// throttledUnsent is how many unsent bytes the kernel accepts from a throttled direction. It reports a socket as writable below
	// half of that (tcp_stream_memory_free in Linux), so the next piece fits.
	throttledUnsent = 2 * throttledRead
)

// charge changes what is charged for one buffer.
func (l *loop) charge(charged *int32, size int) {
	if more := size - int(*charged); more != 0 {
		*charged = int32(size)
		l.backlogs.Add(more)
	}
}

// chargeBuffers charges the buffers of a pair that comes to the loop.
func (l *loop) chargeBuffers(p *loopPair) {
	if r := p.rewriting(); r != nil {
		l.charge(&r.charged, r.Rewriter.Buffered())
	}
	for i := range p.sides {
		s := &p.sides[i]
		if s.backlog != nil {
			l.charge(&s.backlog.charged, cap(s.backlog.pending))
		}
		if s.tls != nil && s.tls.own != nil {
			l.charge(&s.tls.charged, s.tls.own.Buffered())
		}
	}
}

// releaseBuffers ends the charges of a pair that leaves the loop.
func (l *loop) releaseBuffers(p *loopPair) {
	if r := p.rewriting(); r != nil {
		l.charge(&r.charged, 0)
	}
	for i := range p.sides {
		s := &p.sides[i]
		if s.backlog != nil {
			l.charge(&s.backlog.charged, 0)
		}
		if s.tls != nil {
			l.charge(&s.tls.charged, 0)
		}
	}
}

// throttledSize returns how much to read from side i while memory is scarce. After 0, an event of one of the sockets follows.
func (p *loopPair) throttledSize(i int) int {
	src, dst := &p.sides[i], &p.sides[1-i]
	if dst.backlog != nil && dst.backlog.pipe != nil {
		p.endSplice(i)
	}
	if !src.throttled {
		src.throttled, src.streak = true, 0
		rawSetInt(int(dst.fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, throttledUnsent)
		// The receive buffer must not grow. If it shrank, the kernel would drop what it has offered room for. This needs Linux 5.14.
		rawSetInt(int(src.fd), unix.SOL_SOCKET, unix.SO_BUF_LOCK, unix.SOCK_RCVBUF_LOCK)
	}
	if !dst.shut && !p.ended && !writable(int(dst.fd)) { // otherwise the bytes are dropped
		p.at().backlogs.CountRefusal()
		p.watchWritable(dst)
		return 0
	}
	if src.tls == nil || src.tls.own == nil {
		return throttledRead
	}
	return p.wholeRecords(src)
}

// wholeRecords returns how much to read from s without beginning a large TLS record whose end has not arrived. Its beginning would need
// a buffer for as long as the peer takes.
func (p *loopPair) wholeRecords(s *side) int {
	if missing := s.tls.own.Missing(); missing > 0 {
		return missing
	}
	in := p.at().in.take(record.MaxRecord)
	n, err := rawPeek(int(s.fd), in)
	if err != nil && err != unix.EAGAIN && err != unix.EINTR { // the kernel reports an error only once
		p.sideFailed(int(p.number(s)), os.NewSyscallError("read", err))
		return 0
	}
	if size := record.Whole(in[:n], throttledRead); size > 0 {
		return size
	}
	// The end of the stream, an invalid record, or a full socket: the rest would never come.
	if err != unix.EAGAIN && (n == 0 || n == len(in) || s.readFully || !receivesMore(int(s.fd))) {
		return max(n, 1)
	}
	s.readable = false
	return 0
}

// receivesMore reports whether the receive window of a socket is certainly open. A few unread bytes can close it, because they keep the
// whole buffer in which they came. The kernel closes it only when half of the memory is in use (__tcp_select_window in Linux).
func receivesMore(fd int) bool {
	var info struct{ used, limit uint32 } // SK_MEMINFO_RMEM_ALLOC and SK_MEMINFO_RCVBUF
	size := uint32(unsafe.Sizeof(info))
	_, _, errno := unix.RawSyscall6(unix.SYS_GETSOCKOPT, uintptr(fd), unix.SOL_SOCKET, unix.SO_MEMINFO,
		uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0)
	return errno == 0 && info.used < info.limit/3
}

// unthrottle lets side i be read in the normal way again.
func (p *loopPair) unthrottle(i int) {
	if src := &p.sides[i]; src.throttled {
		src.throttled = false
		rawSetInt(int(p.sides[1-i].fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, 0) // the host's default
		rawSetInt(int(src.fd), unix.SOL_SOCKET, unix.SO_BUF_LOCK, 0)
	}
}

// resumeThrottled ends the throttling of a pair that has had no event since memory was scarce.
func (p *loopPair) resumeThrottled() {
	for i := range p.sides {
		if p.sides[i].throttled {
			p.unthrottle(i)
			p.sides[i].readable = true
			p.queue()
		}
	}
}

// writable reports whether a write would not wait. If it would, the kernel reports the change to epoll.
func writable(fd int) bool { return rawReady(fd, unix.POLLOUT) }
