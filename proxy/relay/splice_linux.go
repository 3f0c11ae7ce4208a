package relay

import (
	"io"
	"math"
	"os"

	"github.com/mqedge/mqedge/proxy/budget"
	"golang.org/x/sys/unix"
)

// Without TLS, an event loop relays bulk data with splice(2): from socket to socket through a pipe, without a copy in this process. A pipe
// costs two descriptors, so connections do not keep one. One direction of a connection borrows a pipe after several reads have filled the
// buffer, and returns it when nothing is left to read.
const (
	largestReadsBeforeSplice = 4       // consecutive reads of maxRead bytes
	minSplice                = maxRead // the fewest bytes that are worth splicing; the [Follower] must be able to skip them
	pipeSize                 = 1 << 20 // bytes, if the host allows it
	maxIdlePipes             = 4       // kept by a loop for reuse

	// spliceThreshold is the value of side.fullReads at which splicing begins. It includes the reads that grow to maxRead.
	spliceThreshold = maxDoublings + largestReadsBeforeSplice
)

type pipe struct {
	r, w int
	n    int // bytes in the pipe
}

// pipeCost is what the budget is charged for a borrowed pipe, which may be full at any time.
func pipeCost() budget.Amount { return budget.Amount{Memory: pipeSize, Files: 2} }

// borrowPipe returns nil if the budget or the kernel refuses a pipe. The caller then copies the bytes.
func (l *loop) borrowPipe() *pipe {
	if !l.relay.budget.Take(budget.Backlog, pipeCost()) {
		return nil
	}
	if n := len(l.pipes); n > 0 {
		p := l.pipes[n-1]
		l.pipes = l.pipes[:n-1]
		return p
	}
	var fds [2]int
	if unix.Pipe2(fds[:], unix.O_NONBLOCK|unix.O_CLOEXEC) != nil {
		l.relay.budget.Release(budget.Backlog, pipeCost())
		return nil
	}
	unix.FcntlInt(uintptr(fds[1]), unix.F_SETPIPE_SZ, pipeSize) // may fail; a smaller pipe works too
	return &pipe{r: fds[0], w: fds[1]}
}

func (l *loop) returnPipe(p *pipe) {
	if p == nil {
		return
	}
	l.relay.budget.Release(budget.Backlog, pipeCost())
	if p.n > 0 || len(l.pipes) >= maxIdlePipes {
		p.close()
		return
	}
	l.pipes = append(l.pipes, p)
}

func (p *pipe) close() {
	unix.Close(p.r)
	unix.Close(p.w)
}

// prepareSplice reports whether to splice the next bytes of side i. It borrows or returns the pipe accordingly.
func (p *loopPair) prepareSplice(i int) bool {
	src, dst := &p.sides[i], &p.sides[1-i]
	if dst.backlog != nil && dst.backlog.pipe != nil { // splicing already
		if p.skippable(i) >= minSplice {
			return true
		}
		// The follower needs to see some bytes. Keep fullReads, so that splicing can resume right after them.
		fullReads := src.fullReads
		p.endSpliceFrom(i)
		src.fullReads = fullReads
		return false
	}
	if src.tls != nil || dst.tls != nil || src.fullReads < spliceThreshold ||
		dst.broken || dst.writeEnded || p.skippable(i) < minSplice {
		return false
	}
	borrowed := p.owner().borrowPipe()
	if borrowed == nil {
		return false
	}
	dst.backlog = &backlog{pipe: borrowed}
	return true
}

// skippable returns how many of the next bytes of side i may bypass the packet parser ([Follower]). A [Rewriter] needs every byte.
func (p *loopPair) skippable(i int) (n int) {
	switch {
	case p.forwardingEnded, p.rewriting() != nil:
		return 0
	case p.follow == nil || p.followerGaveUp[i]:
		return math.MaxInt
	case i == client:
		p.withRecover(func() { n = p.follow.ClientSkippable() })
	default:
		p.withRecover(func() { n = p.follow.ServerSkippable() })
	}
	return n
}

// splice moves up to one pipe of bytes from side i to the other. It returns their number, and false if pump has to
// stop.
func (p *loopPair) splice(i int) (n int, ok bool) {
	src, dst := &p.sides[i], &p.sides[1-i]
	n, err := spliceSome(int(src.fd), dst.backlog.pipe.w, min(pipeSize, p.skippable(i)))
	switch {
	case err == unix.EAGAIN:
		src.readable = false
		p.endSpliceFrom(i)
		return 0, false
	case err != nil:
		p.endSpliceFrom(i)
		p.sideFailed(i, os.NewSyscallError("splice", err))
		return 0, false
	case n == 0:
		p.endSpliceFrom(i)
		p.handleInput(i, nil, io.EOF)
		return 0, false
	}
	dst.backlog.pipe.n = n
	dst.backlog.notCountedAsSent += uint64(n)
	p.reportSkipped(i, n)
	p.noteReceived(i, uint64(n))
	p.drainPipe(dst)
	return n, true
}

// endSpliceFrom stops splicing from side i, and gives the empty pipe back.
func (p *loopPair) endSpliceFrom(i int) {
	src, dst := &p.sides[i], &p.sides[1-i]
	src.fullReads = min(src.fullReads, maxDoublings)
	p.owner().returnPipe(dst.backlog.pipe)
	dst.backlog = nil
}

// drainPipe sends the content of the pipe of s as far as the socket accepts it.
func (p *loopPair) drainPipe(s *side) {
	pipe := s.backlog.pipe
	for pipe.n > 0 {
		n, err := spliceSome(pipe.r, int(s.fd), pipe.n)
		if err == unix.EAGAIN {
			p.watchWritable(s)
			return
		}
		if err != nil {
			p.writeFailed(s, os.NewSyscallError("splice", err))
			return
		}
		pipe.n -= n
		p.countBacklogProgress(s, pipe.n)
	}
}

func spliceSome(from, to, limit int) (int, error) {
	for {
		n, err := rawSplice(from, to, limit)
		if err != unix.EINTR {
			return n, err
		}
	}
}
