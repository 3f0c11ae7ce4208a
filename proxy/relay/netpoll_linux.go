//go:build !race

package relay

import (
	"errors"
	"io"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// This file has Read and Write for connections that a goroutine serves instead of an event loop, such as HTTP connections. They behave like
// the methods of net.TCPConn. But they use raw system calls, because an ordinary one wakes sysmon, the Go runtime's monitor thread, which
// costs CPU time; see pace_linux.go. The race detector cannot see raw system calls, hence the build constraint.

func (c *Conn) readPolled(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	var got struct { // one allocation for both results
		n   int
		err error
	}
	err := c.raw.Read(func(fd uintptr) bool {
		for got.err = unix.EINTR; got.err == unix.EINTR; {
			got.n, got.err = rawRead(int(fd), p)
		}
		c.countRead(got.err)
		return got.err != unix.EAGAIN
	})
	if err = c.polledError("read", err, got.err); err == nil && got.n == 0 {
		return 0, io.EOF
	}
	return got.n, err
}

// In a fast transfer, a goroutine's reads may never block. It may then occupy the thread that last polled the network, or the last free
// processor (P). That holds up all event loops that wait in the netpoller; see poller_linux.go. So the goroutine yields after yieldAfter
// reads in a row, about once a millisecond. Other programs can still delay the loops by keeping that thread from running.
const yieldAfter = 32

func (c *Conn) countRead(err error) {
	c.readsSinceWait++
	switch {
	case err == unix.EAGAIN:
		c.readsSinceWait = 0
	case c.readsSinceWait >= yieldAfter:
		c.readsSinceWait = 0
		yieldToNetpoller()
	}
}

func (c *Conn) writePolled(p []byte) (int, error) {
	var sent struct {
		n   int
		err error
	}
	err := c.raw.Write(func(fd uintptr) bool {
		for sent.n < len(p) && (sent.err == nil || sent.err == unix.EINTR) {
			var n int
			n, sent.err = rawWrite(int(fd), p[sent.n:])
			sent.n += n
		}
		if sent.err == unix.EAGAIN {
			sent.err = nil
			return false
		}
		return true
	})
	return sent.n, c.polledError("write", err, sent.err)
}

// polledError returns the error of the wait or else that of the system call, in the form that package net gives it. net/http
// recognises the errors of a closed connection by their Op.
func (c *Conn) polledError(op string, waitErr, callErr error) error {
	if failed, ok := errors.AsType[*net.OpError](waitErr); ok {
		failed.Op = op
	}
	if waitErr != nil || callErr == nil {
		return waitErr
	}
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: os.NewSyscallError(op, callErr)}
}
