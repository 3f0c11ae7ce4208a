package web

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/panics"
	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// Client is a connection on which requests come.
type Client struct {
	Conn     net.Conn // reads and writes may overlap; the server owns it
	HTTP2    bool
	Counters *relay.Counters
	Owner    Owner
}

// Owner is who has accepted a connection, and knows its client. Its methods may be called concurrently.
type Owner interface {
	// Begun is called once: when the first request has come, or before Done if there was none.
	Begun()
	// Decide is called for each request, except for health checks and ACME challenges.
	Decide(r *http.Request) Action
	// Log writes the line for a request. It adds what is known of the connection. err is for operators; nil for none.
	Log(r accesslog.Record, err error)
	// Done is called once, when the connection is closed and no request is in progress.
	Done(relay.Result)
}

// Action says what happens to a request. One of Upstream, Redirect, Refusal and Take is set.
type Action struct {
	Client   access.Client
	Outgoing access.Outgoing
	Upstream *Upstream
	Redirect Redirect
	Refusal  *Failure
	Take     Take   // the connection is for something else than HTTP from this request on
	Release  func() // called at the end of the request; may be nil

	RedirectPort int // for ToTLSPort; 0 means the default port of https
}

// Redirect says to which port a request is redirected with https. Zero means that it is not.
type Redirect int

// Kinds of redirects.
const (
	ToTLSPort Redirect = iota + 1
	ToSamePort
)

// Conn is a client's connection. Its methods may be called concurrently.
type Conn struct {
	client      Client
	server      *Server
	idleTimeout time.Duration
	http2       *http.Server // serves only this connection; nil for HTTP/1

	fromClient, toClient atomic.Uint64
	lastActive           atomic.Int64 // when bytes last moved on an upgraded connection, in Unix nanoseconds
	users                atomic.Int32 // the connection itself, and its requests
	begun                atomic.Bool
	firstRequest         atomic.Pointer[time.Timer] // HTTP/2: calls noFirstRequest
	frames               *frameWatcher              // nil for HTTP/1
	streams              *streamGate                // nil for HTTP/1
	uploads              *uploads                   // nil for HTTP/1
	unread               atomic.Bool                // HTTP/1: the last response came before the end of its request
	overBudget           atomic.Bool                // the request that ended last did not fit

	mu        sync.Mutex
	state     http.ConnState
	idle      bool          // no request is in progress or arriving
	handled   bool          // HTTP/1: the handler has got the current request
	closing   bool          // it ends after the current request
	announced bool          // a response has told the client so
	idleWait  time.Duration // until then, how long it waits for another request while it is idle
	closed    bool
	upgraded  bool         // it speaks another protocol with an endpoint
	reason    relay.Reason // why it ended; the first counts
	lease     balancer.Lease
	request   *http.Request         // the request with which it was upgraded
	endless   map[*Endless]struct{} // nil until there is one
	next      Successor             // nil while it carries requests
	overdue   *time.Timer           // of closeAfter
	head      int                   // HTTP/1: the bytes that came since the last request
}

// Bytes implements [relay.Pair].
func (c *Conn) Bytes() (fromClient, toClient uint64) { return c.fromClient.Load(), c.toClient.Load() }

// Close implements [relay.Pair].
func (c *Conn) Close(why relay.Reason) {
	c.setReason(why)
	go c.hangUp() // it may take a moment to send close_notify
}

// CloseGracefully implements [relay.Pair]. A request in progress is answered first, and the answer tells the client that
// the connection ends. A client that has not been told may be sending its next request, so an idle connection waits up to
// maxWait for one. An upgraded connection is closed at once.
func (c *Conn) CloseGracefully(why relay.Reason, _ []byte, maxWait time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.next != nil {
		c.next.CloseGracefully(why, nil, maxWait)
		return
	}
	c.reason = cmp.Or(c.reason, why)
	if !c.closing || maxWait < c.idleWait {
		c.idleWait = maxWait
	}
	c.closing = true
	switch {
	case c.http2 != nil:
		go c.goAway()
	case c.upgraded, c.idle && maxWait <= 0:
		go c.hangUp()
	case c.idle:
		time.AfterFunc(maxWait, c.closeIdle)
	}
}

// goAway ends a connection with HTTP/2 after the requests in progress. The client repeats those that came too late.
func (c *Conn) goAway() {
	ctx, cancel := context.WithCancel(context.Background())
	cancel() // do not wait for the end
	c.http2.Shutdown(ctx)
}

func (c *Conn) closeIdle() {
	c.mu.Lock()
	idle := c.idle
	c.mu.Unlock()
	if idle {
		c.hangUp()
	}
}

// CloseWhenIdle closes the connection gracefully, unless it no longer carries requests.
func (c *Conn) CloseWhenIdle(why relay.Reason) {
	c.mu.Lock()
	upgraded := c.upgraded || c.next != nil
	c.mu.Unlock()
	if !upgraded {
		c.CloseGracefully(why, nil, 0)
	}
}

// Lease returns the lease of the endpoint that served the latest request, or is serving it. upgraded means that the
// connection belongs to that endpoint.
func (c *Conn) Lease() (l balancer.Lease, upgraded bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lease, c.upgraded
}

// Upgrade returns the request with which the connection was upgraded, or nil. It must not be changed.
func (c *Conn) Upgrade() *http.Request {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.request
}

func (c *Conn) setLease(l balancer.Lease) {
	c.mu.Lock()
	c.lease = l
	c.mu.Unlock()
}

// changed is called when net/http reports a new state.
func (c *Conn) changed(state http.ConnState) {
	c.mu.Lock()
	c.state, c.idle = state, state == http.StateIdle
	c.handled = c.handled && !c.idle
	if c.idle { // net/http has read the rest of a short body.
		c.unread.Store(false)
	}
	end := c.idle && c.closing && c.http2 == nil
	if end && !c.announced && c.idleWait > 0 { // the close came after the head of the last response
		end = false
		time.AfterFunc(c.idleWait, c.closeIdle)
	}
	c.mu.Unlock()
	if end {
		c.hangUp()
	}
}

// announceClose reports whether the current response is the last, which the caller must then tell the client.
func (c *Conn) announceClose() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.announced = c.closing
	return c.closing
}

// closeAfterResponse ends an HTTP/1 connection before it reads another request.
func (c *Conn) closeAfterResponse() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closing = true
}

// closeAfter closes the connection unless it has ended by then.
func (c *Conn) closeAfter(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.overdue = time.AfterFunc(d, func() { c.hangUp() })
	}
}

// setReason returns the reason that counts, which is the first.
func (c *Conn) setReason(why relay.Reason) relay.Reason {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reason = cmp.Or(c.reason, why)
	return c.reason
}

// upgrade is called when the connection no longer carries requests.
func (c *Conn) upgrade(r *http.Request) {
	c.lastActive.Store(time.Now().UnixNano())
	c.mu.Lock()
	c.upgraded, c.request = true, r
	end := c.closing
	c.mu.Unlock()
	if end {
		c.hangUp()
	}
}

// hangUp closes the connection.
func (c *Conn) hangUp() error {
	c.mu.Lock()
	closed, next, why := c.closed, c.next, c.reason
	c.closed = true
	c.releaseHead()
	if c.overdue != nil {
		c.overdue.Stop()
	}
	c.mu.Unlock()
	c.uploads.close()
	switch {
	case next != nil:
		next.Close(why)
		return nil
	case closed:
		return net.ErrClosed
	}
	err := panics.ErrRecovered
	c.server.guard.Run(inConnection, func() { err = c.client.Conn.Close() })
	c.leave()
	return err
}

// begin ends the wait for the first request. It reports whether that was still awaited.
func (c *Conn) begin() bool {
	if c.begun.Load() || c.begun.Swap(true) {
		return false
	}
	if t := c.firstRequest.Load(); t != nil {
		t.Stop()
	}
	c.client.Owner.Begun()
	return true
}

// noFirstRequest closes an HTTP/2 connection that has brought no request in time. net/http would give it the idle timeout.
func (c *Conn) noFirstRequest() {
	if c.begin() {
		c.rejected(http.StatusRequestTimeout, reason.ClientTimeout, nil)
		c.Close(relay.IdleTimeout)
	}
}

// enter is called at the start of a request. It returns false if the connection is closed: net/http may start the handler of
// an HTTP/2 request after that.
func (c *Conn) enter() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.handled = true
		c.releaseHead()
		c.users.Add(1)
	}
	return !c.closed
}

// leave is called when the connection is closed, and at the end of each request.
func (c *Conn) leave() {
	if c.users.Add(-1) > 0 {
		return
	}
	c.begin()
	why := c.setReason(relay.ClientClosed)
	from, to := c.Bytes()
	c.client.Owner.Done(relay.Result{Reason: why, FromClient: from, ToClient: to})
}
