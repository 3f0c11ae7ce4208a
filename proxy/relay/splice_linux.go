package relay

import (
	"io"
	"math"
	"os"

	"github.com/mqedge/mqedge/proxy/budget"
	"golang.org/x/sys/unix"
)

// Bulk data without TLS goes from socket to socket through a pipe, without being copied into this process. A pipe
// needs two descriptors, so a direction borrows one after some full reads, and returns it when there is nothing left
// to read.
const (
	spliceAfter  = 4       // consecutive full reads of maxRead
	minSplice    = maxRead // bytes that the follower need not see; for fewer, reading is faster
	pipeSize     = 1 << 20 // bytes, if the host allows it
	maxIdlePipes = 4       // kept by a loop for reuse
)

type pipe struct {
	r, w int
	n    int // bytes in it
}

// pipeCost is what a borrowed pipe is charged. It may be full at any time.
func pipeCost() budget.Amount { return budget.Amount{Memory: pipeSize, Files: 2} }

// borrowPipe returns nil if there is none; then bytes are copied.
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

// splices reports whether the next bytes of side i are to bypass this process.
func (p *loopPair) splices(i int) bool {
	src, dst := &p.sides[i], &p.sides[1-i]
	if dst.backlog != nil && dst.backlog.pipe != nil {
		if p.skippable(i) >= minSplice {
			return true
		}
		streak := src.streak
		p.endSplice(i)
		src.streak = streak // the bulk transfer goes on
		return false
	}
	if src.tls != nil || dst.tls != nil || src.streak < maxGrade+spliceAfter || dst.broken || dst.shut || p.skippable(i) < minSplice {
		return false
	}
	borrowed := p.at().borrowPipe()
	if borrowed == nil {
		return false
	}
	dst.backlog = &backlog{pipe: borrowed}
	return true
}

// skippable returns how many of the next bytes of side i nobody here has to see.
func (p *loopPair) skippable(i int) (n int) {
	switch {
	case p.ended, p.rewriting() != nil:
		return 0
	case p.follow == nil || p.lost[i]:
		return math.MaxInt
	case i == client:
		p.guarded(func() { n = p.follow.ClientSkippable() })
	default:
		p.guarded(func() { n = p.follow.ServerSkippable() })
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
		p.endSplice(i)
		return 0, false
	case err != nil:
		p.endSplice(i)
		p.sideFailed(i, os.NewSyscallError("splice", err))
		return 0, false
	case n == 0:
		p.endSplice(i)
		p.take(i, nil, io.EOF)
		return 0, false
	}
	dst.backlog.pipe.n = n
	dst.backlog.uncounted += uint64(n)
	p.skip(i, n)
	p.countReceived(i, uint64(n))
	p.drainPipe(dst)
	return n, true
}

// endSplice returns the empty pipe.
func (p *loopPair) endSplice(i int) {
	src, dst := &p.sides[i], &p.sides[1-i]
	src.streak = min(src.streak, maxGrade)
	p.at().returnPipe(dst.backlog.pipe)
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
		p.countWritten(s, pipe.n)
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
