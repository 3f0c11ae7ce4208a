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

// minWait is how long a client must have waited before its leaving means that it gave up. A client that leaves sooner
// may not want a response, and its request should still arrive.
const minWait = time.Second

// endpointConn is a connection to an endpoint. If net/http closes it while a request is unanswered, it is reset, so
// that an endpoint that hung does not act on a request that the client may have repeated since.
type endpointConn struct {
	*dial.Conn
	guard      *panics.Guard
	unanswered atomic.Pointer[unanswered] // nil from the first byte of the response on
	afterHead  atomic.Bool                // the last read may have ended with the head of a response
	closing    sync.Once
	release    func() // ends its charge to the budget

	allRead    chan struct{} // is closed by endReading, when nothing more will be read
	endReading func()
}

func newEndpointConn(conn *dial.Conn, guard *panics.Guard, release func()) *endpointConn {
	c := &endpointConn{Conn: conn, guard: guard, release: release, allRead: make(chan struct{})}
	c.endReading = sync.OnceFunc(func() { close(c.allRead) })
	return c
}

type unanswered struct {
	request context.Context
	since   time.Time
}

// await is called before a request is sent.
func (c *endpointConn) await(request context.Context) {
	c.unanswered.Store(&unanswered{request, time.Now()})
}

func (c *endpointConn) Read(p []byte) (n int, err error) {
	if !c.guard.Run(inEndpoint, func() { n, err = c.read(p) }) {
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
		c.afterHead.Store(mayEndHead(p[:n]))
	}
	return n, err
}

// Write reports an error only when all that the endpoint has sent was read. An endpoint may refuse an upload and close the connection, and
// net/http would drop that response for the error.
func (c *endpointConn) Write(p []byte) (n int, err error) {
	if !c.guard.Run(inEndpoint, func() { n, err = c.Conn.Write(p) }) {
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
	c.closing.Do(func() {
		defer c.release()
		c.endReading()
		if u := c.unanswered.Load(); u != nil && (u.request.Err() == nil || time.Since(u.since) >= minWait) {
			err = c.Reset()
			return
		}
		err = c.Conn.Close()
	})
	return err
}
