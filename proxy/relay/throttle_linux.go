package relay

import (
	"os"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/proxy/relay/record"
)

// How an event loop keeps its backlogs, the bytes that sockets have not accepted yet, within the memory budget.
//
// A pair is a client's socket and its endpoint's socket. It normally reads from one socket, and buffers what the other does not accept.
// When memory for backlogs is scarce, each direction is throttled: it waits until the destination is writable, and then reads a small
// piece. TCP flow control keeps the rest with the sender.
//
// A throttled direction waits only for its own two sockets, never for the budget. A peer that does not read therefore delays nobody else.

const (
	// throttledRead is the size of a throttled read, unless one TLS record is larger.
	throttledRead = 8 << 10
	// throttledUnsent is how many unsent bytes the kernel accepts from a throttled direction. Linux reports the socket as writable only
	// while less than half of them are queued (tcp_stream_memory_free). A writable socket thus has space for one throttled read.
	throttledUnsent = 2 * throttledRead
)

// setCharge sets the budget's charge for one buffer to size bytes. *charged holds the buffer's current charge.
func (l *loop) setCharge(charged *int32, size int) {
	if more := size - int(*charged); more != 0 {
		*charged = int32(size)
		l.backlogMemory.Add(more)
	}
}

func (l *loop) releaseCharge(charged *int32) { l.setCharge(charged, 0) }

// chargeBuffers charges the buffers of a pair that comes to the loop.
func (l *loop) chargeBuffers(p *loopPair) {
	if r := p.rewriting(); r != nil {
		l.setCharge(&r.charged, r.Rewriter.Buffered())
	}
	for i := range p.sides {
		s := &p.sides[i]
		if s.backlog != nil {
			l.setCharge(&s.backlog.charged, cap(s.backlog.pending))
		}
		if s.tls != nil && s.tls.records != nil {
			l.setCharge(&s.tls.charged, s.tls.records.Buffered())
		}
	}
}

// releaseBuffers releases the budget's charges for the buffers of a pair that leaves the loop.
func (l *loop) releaseBuffers(p *loopPair) {
	if r := p.rewriting(); r != nil {
		l.releaseCharge(&r.charged)
	}
	for i := range p.sides {
		s := &p.sides[i]
		if s.backlog != nil {
			l.releaseCharge(&s.backlog.charged)
		}
		if s.tls != nil {
			l.releaseCharge(&s.tls.charged)
		}
	}
}

// throttle throttles side i, and returns how many bytes to read from it. 0 means to wait for the next epoll event of either socket.
func (p *loopPair) throttle(i int) int {
	src, dst := &p.sides[i], &p.sides[1-i]
	if dst.backlog != nil && dst.backlog.pipe != nil { // Throttled reads are not spliced.
		p.endSpliceFrom(i)
	}
	if !src.throttled {
		src.throttled = true
		src.fullReads = 0 // Later reads start small again.
		rawSetInt(int(dst.fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, throttledUnsent)
		// Freeze the size of the receive buffer (Linux 5.14). Shrinking it would drop data that the advertised window has allowed.
		rawSetInt(int(src.fd), unix.SOL_SOCKET, unix.SO_BUF_LOCK, unix.SOCK_RCVBUF_LOCK)
	}
	if !dst.writeEnded && !p.forwardingEnded && !writable(int(dst.fd)) { // Bytes that will be dropped need not wait for dst.
		p.owner().backlogMemory.CountRefusal() // The statistics count a delay as a refusal.
		p.watchWritable(dst)
		return 0
	}
	if src.tls == nil || src.tls.usesStdTLS() {
		return throttledRead
	}
	return p.peekWholeRecords(src)
}

// peekWholeRecords returns how many bytes to read from s so that the read ends between two TLS records, or 0 to wait. A partial record
// would need a buffer for as long as the peer takes to complete it.
func (p *loopPair) peekWholeRecords(s *side) int {
	if missing := s.tls.records.Missing(); missing > 0 {
		return missing
	}
	in := p.owner().readBuffer.take(record.MaxRecord)
	n, err := rawPeek(int(s.fd), in)
	if err != nil && err != unix.EAGAIN && err != unix.EINTR { // the kernel reports an error only once
		p.sideFailed(int(p.indexOf(s)), os.NewSyscallError("read", err))
		return 0
	}
	if wholeRecordsLen := record.Whole(in[:n], throttledRead); wholeRecordsLen > 0 {
		return wholeRecordsLen
	}
	// Read a partial record if waiting could last forever. For example, the peer cannot send the rest into a closed window.
	atEOF, oversized := n == 0, n == len(in)
	endOrUrgentDataAhead := s.mustDrain
	if err != unix.EAGAIN && (atEOF || oversized || endOrUrgentDataAhead || !receiveWindowOpen(int(s.fd))) {
		return max(n, 1) // EOF needs a read too.
	}
	s.readable = false
	return 0
}

// receiveWindowOpen reports whether the receive window of a socket is certainly open. Linux closes the window only when half of the
// socket's memory is in use (__tcp_select_window). Even a few unread bytes can use that much, because they pin a whole kernel buffer.
func receiveWindowOpen(fd int) bool {
	var info struct{ used, limit uint32 } // SK_MEMINFO_RMEM_ALLOC and SK_MEMINFO_RCVBUF
	size := uint32(unsafe.Sizeof(info))
	_, _, errno := unix.RawSyscall6(unix.SYS_GETSOCKOPT, uintptr(fd), unix.SOL_SOCKET, unix.SO_MEMINFO,
		uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0)
	return errno == 0 && info.used < info.limit/3 // well below half
}

// unthrottle lets side i be read in the normal way again.
func (p *loopPair) unthrottle(i int) {
	if src := &p.sides[i]; src.throttled {
		src.throttled = false
		rawSetInt(int(p.sides[1-i].fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, 0) // the host's default
		const unlocked = 0
		rawSetInt(int(src.fd), unix.SOL_SOCKET, unix.SO_BUF_LOCK, unlocked)
	}
}

// resumeThrottled unthrottles both sides, and schedules a read. [loop.sweep] calls it when memory is no longer scarce.
func (p *loopPair) resumeThrottled() {
	for i := range p.sides {
		if p.sides[i].throttled {
			p.unthrottle(i)
			p.sides[i].readable = true
			p.readLater()
		}
	}
}

// writable reports whether the socket accepts bytes now. If not, epoll gets an event when it does.
func writable(fd int) bool { return rawReady(fd, unix.POLLOUT) }
