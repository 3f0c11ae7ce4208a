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

// Client is an accepted connection, as it is passed to [Server.Serve].
type Client struct {
	Conn     net.Conn // reads and writes may overlap; the server owns it
	HTTP2    bool
	Counters *relay.Counters
	Owner    Owner
}

// Owner is the code that has accepted a connection. It makes the access decisions, and writes the access log. Its methods may be called
// concurrently.
type Owner interface {
	// Begun is called once: when the first request has come, or before Done if there was none.
	Begun()
	// Decide is called for each request, except for health checks and ACME challenges.
	Decide(r *http.Request) Action
	// Log writes the access log line for a request, and adds what is known of the connection. err is for operators, and may be nil.
	Log(r accesslog.Record, err error)
	// Done is called once, when the connection is closed and no request is in progress.
	Done(relay.Result)
}

// Action says what happens to a request. One of Upstream, Redirect, Refusal and Take is set.
type Action struct {
	Client   access.Client
	Outgoing access.Outgoing // changes to the forwarded request
	Upstream *Upstream
	Redirect Redirect
	Refusal  *Failure
	Take     Take   // passes the connection to a successor, such as MQTT over WebSocket
	Release  func() // called at the end of the request; may be nil

	RedirectPort int // for ToTLSPort; 0 means the default port of https
}

// Redirect is a kind of redirect to https. Zero means none.
type Redirect int

const (
	// ToTLSPort redirects to Action.RedirectPort.
	ToTLSPort Redirect = iota + 1
	// ToSamePort is for plain HTTP on a port that requires TLS.
	ToSamePort
)

// Conn is a client's connection while net/http serves it. It tracks the connection's state, so that it can be closed gracefully, and
// reports its end to the [Owner]. Its methods may be called concurrently.
type Conn struct {
	client      Client
	server      *Server
	idleTimeout time.Duration
	http2       *http.Server // serves only this connection; nil for HTTP/1

	fromClient, toClient atomic.Uint64
	lastActive           atomic.Int64               // when bytes last moved on an upgraded connection, in Unix nanoseconds
	refs                 atomic.Int32               // one for the open connection, and one for each request in progress
	begun                atomic.Bool                // Owner.Begun was called
	firstRequestTimer    atomic.Pointer[time.Timer] // HTTP/2: calls noFirstRequest
	frameWatcher         *frameWatcher              // HTTP/2: logs the requests that net/http rejects
	streamGate           *streamGate                // HTTP/2: slows down a flood of requests
	uploads              *uploads                   // HTTP/2: charges buffered bodies to the memory budget
	mustLinger           atomic.Bool                // HTTP/1: discard input before closing, to avoid a TCP reset
	overBudget           atomic.Bool                // the previous request was refused for lack of memory or files

	mu              sync.Mutex
	state           http.ConnState
	idle            bool          // no request is in progress or arriving
	handledOrLogged bool          // HTTP/1: the current request has reached the handler, or was logged as rejected
	closing         bool          // the connection ends after the current request
	closeAnnounced  bool          // a response had "Connection: close"
	idleWait        time.Duration // how long a closing connection stays open while idle, unless closeAnnounced
	closed          bool
	upgraded        bool         // the connection is a WebSocket to an endpoint
	reason          relay.Reason // why the connection ended; the first reason counts
	lease           balancer.Lease
	upgradeRequest  *http.Request         // nil unless upgraded
	endless         map[*Endless]struct{} // responses in progress without a length
	successor       Successor             // serves the connection after an Action.Take; otherwise nil
	closeTimer      *time.Timer           // set by closeAfter
	headBytes       int                   // HTTP/1: size of the next request line and header so far, for the memory budget
}

// Bytes implements [relay.Pair].
func (c *Conn) Bytes() (fromClient, toClient uint64) { return c.fromClient.Load(), c.toClient.Load() }

// Close implements [relay.Pair].
func (c *Conn) Close(why relay.Reason) {
	c.setReason(why)
	go c.closeNow() // it may take a moment to send close_notify
}

// CloseGracefully implements [relay.Pair]. A request in progress is answered first, with "Connection: close" or HTTP/2's GOAWAY. An idle
// HTTP/1 connection stays open for up to maxWait, because its client may be about to send a request. A WebSocket is closed at once.
func (c *Conn) CloseGracefully(why relay.Reason, _ []byte, maxWait time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.successor != nil {
		c.successor.CloseGracefully(why, nil, maxWait)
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
		go c.closeNow()
	case c.idle:
		time.AfterFunc(maxWait, c.closeIdle)
	}
}

// goAway sends GOAWAY, which ends an HTTP/2 connection after the requests in progress. The client retries requests that came too late.
func (c *Conn) goAway() {
	ctx, cancel := context.WithCancel(context.Background())
	cancel() // so that Shutdown does not block
	c.http2.Shutdown(ctx)
}

// expectsRequestAfterGoAway reports whether a graceful close of an HTTP/2 connection must allow for a request that crosses the GOAWAY.
// net/http closes a second after GOAWAY. A slower client would get a reset for its request, instead of repeating it on a new connection.
func (c *Conn) expectsRequestAfterGoAway() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.http2 != nil && c.closing && c.idleWait > 0
}

func (c *Conn) closeIdle() {
	c.mu.Lock()
	idle := c.idle
	c.mu.Unlock()
	if idle {
		c.closeNow()
	}
}

// CloseWhenIdle closes the connection as soon as it has no request, unless it was upgraded or has a successor.
func (c *Conn) CloseWhenIdle(why relay.Reason) {
	c.mu.Lock()
	speaksHTTP := !c.upgraded && c.successor == nil
	c.mu.Unlock()
	if speaksHTTP {
		c.CloseGracefully(why, nil, 0)
	}
}

// Lease returns the balancer's lease on the endpoint of the latest request. upgraded means that the connection is tied to that endpoint.
func (c *Conn) Lease() (l balancer.Lease, upgraded bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lease, c.upgraded
}

// Upgrade returns the request with which the connection was upgraded, or nil. It must not be changed.
func (c *Conn) Upgrade() *http.Request {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.upgradeRequest
}

func (c *Conn) setLease(l balancer.Lease) {
	c.mu.Lock()
	c.lease = l
	c.mu.Unlock()
}

// stateChanged is net/http's ConnState hook. It closes a closing HTTP/1 connection that has become idle.
func (c *Conn) stateChanged(state http.ConnState) {
	c.mu.Lock()
	c.state, c.idle = state, state == http.StateIdle
	c.handledOrLogged = c.handledOrLogged && !c.idle
	if c.idle { // net/http has read the rest of a short body.
		c.mustLinger.Store(false)
	}
	mustClose := c.idle && c.closing && c.http2 == nil
	if mustClose && !c.closeAnnounced && c.idleWait > 0 { // It was too late for "Connection: close", so another request may come.
		mustClose = false
		time.AfterFunc(c.idleWait, c.closeIdle)
	}
	c.mu.Unlock()
	if mustClose {
		c.closeNow()
	}
}

// mustAnnounceClose reports whether the current response is the last, and records that. If so, the caller must send "Connection: close".
func (c *Conn) mustAnnounceClose() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closeAnnounced = c.closing
	return c.closing
}

// closeAfterResponse makes the current response the connection's last.
func (c *Conn) closeAfterResponse() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closing = true
}

func (c *Conn) closeAfter(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.closeTimer = time.AfterFunc(d, func() { c.closeNow() })
	}
}

// setReason records why the connection ends, unless a reason is already set. It returns the recorded reason.
func (c *Conn) setReason(why relay.Reason) relay.Reason {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reason = cmp.Or(c.reason, why)
	return c.reason
}

// upgrade is called when r has turned the connection into a WebSocket.
func (c *Conn) upgrade(r *http.Request) {
	c.lastActive.Store(time.Now().UnixNano())
	c.mu.Lock()
	c.upgraded, c.upgradeRequest = true, r
	closing := c.closing
	c.mu.Unlock()
	if closing {
		c.closeNow()
	}
}

// closeNow closes the connection, or its successor if it has one.
func (c *Conn) closeNow() error {
	c.mu.Lock()
	closed, successor, why := c.closed, c.successor, c.reason
	c.closed = true
	c.releaseHeadCharge()
	if c.closeTimer != nil {
		c.closeTimer.Stop()
	}
	c.mu.Unlock()
	c.uploads.close()
	switch {
	case successor != nil:
		successor.Close(why)
		return nil
	case closed:
		return net.ErrClosed
	}
	err := panics.ErrRecovered // Remains only if Close panics.
	c.server.guard.Run(connectionPanicLabel, func() { err = c.client.Conn.Close() })
	c.unref()
	return err
}

// endWaitForFirstRequest stops firstRequestTimer, and calls Owner.Begun. It returns false if that has happened before.
func (c *Conn) endWaitForFirstRequest() bool {
	if c.begun.Load() || c.begun.Swap(true) {
		return false
	}
	if t := c.firstRequestTimer.Load(); t != nil {
		t.Stop()
	}
	c.client.Owner.Begun()
	return true
}

// noFirstRequest closes an HTTP/2 connection whose first request has not come in time. net/http would wait for the idle timeout.
func (c *Conn) noFirstRequest() {
	if c.endWaitForFirstRequest() {
		c.rejected(http.StatusRequestTimeout, reason.ClientTimeout, nil)
		c.Close(relay.IdleTimeout)
	}
}

// beginRequest takes a reference for a request, or returns false if the connection is closed. With HTTP/2, net/http may start a handler
// after the close.
func (c *Conn) beginRequest() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.handledOrLogged = true
		c.releaseHeadCharge()
		c.refs.Add(1)
	}
	return !c.closed
}

// requestsInProgress assumes that the connection is open.
func (c *Conn) requestsInProgress() int32 { return c.refs.Load() - 1 }

// unref drops the reference of a request that has ended, or of the closed connection. The last call reports Owner.Done.
func (c *Conn) unref() {
	if c.refs.Add(-1) > 0 {
		return
	}
	c.endWaitForFirstRequest()
	why := c.setReason(relay.ClientClosed)
	from, to := c.Bytes()
	c.client.Owner.Done(relay.Result{Reason: why, FromClient: from, ToClient: to})
}
