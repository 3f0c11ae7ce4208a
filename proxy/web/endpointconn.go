package web

import (
	"bytes"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/internal/panics"
	"github.com/mqedge/mqedge/proxy/dial"
)

// givenUpAfter decides how [endpointConn.Close] treats an unanswered request whose client has disconnected. A client that has waited
// this long has given up, so the connection is reset. A client that leaves sooner may not want a response at all, so the connection is
// closed normally, and the request is still delivered.
const givenUpAfter = time.Second

// endpointConn is an HTTP/1 connection to an endpoint. If net/http closes it while a request is unanswered, Close usually sends a TCP
// reset. That keeps a hung endpoint from acting on the request later, when the client may already have retried it.
type endpointConn struct {
	*dial.Conn
	guard            *panics.Guard
	unanswered       atomic.Pointer[unanswered] // nil from the first byte of the response on
	bodyMayBePending atomic.Bool                // the last read may have brought a head without any body
	closeOnce        sync.Once
	release          func() // releases the connection's charge to the memory budget

	allRead    chan struct{} // is closed by endReading, when nothing more will be read
	endReading func()
}

func newEndpointConn(conn *dial.Conn, guard *panics.Guard, release func()) *endpointConn {
	c := &endpointConn{Conn: conn, guard: guard, release: release, allRead: make(chan struct{})}
	c.endReading = sync.OnceFunc(func() { close(c.allRead) })
	return c
}

// unanswered is a request that waits for its response.
type unanswered struct {
	request context.Context
	since   time.Time
}

// markUnanswered must be called before a request is sent.
func (c *endpointConn) markUnanswered(request context.Context) {
	c.unanswered.Store(&unanswered{request, time.Now()})
}

func (c *endpointConn) Read(p []byte) (n int, err error) {
	if !c.guard.Run(endpointPanicLabel, func() { n, err = c.read(p) }) {
		n, err = 0, panics.ErrRecovered // net/http closes the connection after any error.
	}
	if err != nil {
		c.endReading()
	}
	return n, err
}

func (c *endpointConn) read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.unanswered.Store(nil)
		c.bodyMayBePending.Store(mayEndHead(p[:n]))
	}
	return n, err
}

// Write delays an error until everything that the endpoint has sent was read. An endpoint may refuse an upload with a response and close
// the connection, and net/http would discard that response if it saw the write error first.
func (c *endpointConn) Write(p []byte) (n int, err error) {
	if !c.guard.Run(endpointPanicLabel, func() { n, err = c.Conn.Write(p) }) {
		return 0, panics.ErrRecovered
	}
	if err != nil {
		<-c.allRead
	}
	return n, err
}

// mayEndHead reports whether p can be the last part of a head, which ends with an empty line.
func mayEndHead(p []byte) bool {
	return len(p) <= len("\r\n") || bytes.HasSuffix(p, []byte("\n\r\n")) || bytes.HasSuffix(p, []byte("\n\n"))
}

func (c *endpointConn) Close() (err error) {
	c.closeOnce.Do(func() {
		defer c.release()
		c.endReading()
		u := c.unanswered.Load() // u.request.Err is nil while the client still waits.
		if mustReset := u != nil && (u.request.Err() == nil || time.Since(u.since) >= givenUpAfter); mustReset {
			err = c.Reset()
			return
		}
		err = c.Conn.Close()
	})
	return err
}
