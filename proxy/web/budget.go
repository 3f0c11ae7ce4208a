package web

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// How requests are kept within the budget. A request is charged until its handler ends, which for an upgraded connection is when that
// ends. A connection to an endpoint is charged until it is closed, because it may outlive the request that dialled it. Idle ones are
// closed when a request does not fit.

const (
	// requestMemory is the stack of a handler, and the state of net/http.
	requestMemory = 24 << 10
	// endpointMemory is the goroutines and buffers of a connection to an endpoint, and tlsMemory what crypto/tls adds.
	endpointMemory = 32 << 10
	tlsMemory      = 48 << 10
	// headCopies is how often the head of a request is in memory: as received, parsed, and on its way to the endpoint.
	headCopies = 3
	// freeHead is how much of an HTTP/1 head may arrive before it is charged. The buffer of the connection has that size.
	freeHead = 4 << 10

	// The bounds of an HTTP/2 connection. net/http keeps a buffer for the largest frame, and up to a window of request bodies.
	maxStreams    = 250
	maxFrameSize  = 16 << 10
	receiveWindow = 1 << 20

	retryAfter = "1" // seconds

	// fewRequests is how many parallel requests of one connection may use the whole share. A flood thus leaves capacity for other clients.
	fewRequests = 8
	// maxQueued is how long a request may wait for capacity, and then for its connection to an endpoint.
	maxQueued = 3 * time.Second
	// refusalTimeout is how long the refusal of a head may take.
	refusalTimeout = time.Second
)

// take charges cost for the request. If it does not fit, the request waits for capacity, unless its connection has many others or its last
// one was refused: an HTTP/2 connection is hardly read while its requests wait.
func (x *exchange) take(cost budget.Amount) bool {
	c := x.conn
	b := c.server.budget
	take := b.Take
	if x.parallel {
		take = b.TakeSpare
	}
	if take(budget.Request, cost) {
		return true
	}
	b.DropCaches()
	fits := take(budget.Request, cost)
	if !fits && !x.parallel && !c.overBudget.Load() {
		ctx, cancel := context.WithTimeout(x.request.Context(), maxQueued)
		defer cancel()
		fits = b.Await(ctx, cost)
	}
	return fits
}

// charge charges the request, and reports whether it fits. [exchange.release] must follow in any case.
func (x *exchange) charge() bool {
	c, b := x.conn, x.conn.server.budget
	x.parallel = c.users.Load()-1 > fewRequests
	later := x.bufferSizes()
	cost := requestMemory + headCopies*int64(headSize(x.request)) + later.wire + later.body + later.response
	if c.client.HTTP2 { // it is read on after a refusal
		c.uploads.expect(later.wire)
	} else {
		later.body += later.wire
	}
	if !x.take(budget.Amount{Memory: cost}) {
		return false
	}
	x.charged = cost
	x.bodyAside.set(b, later.body)
	x.responseAside.set(b, later.response)
	c.streams.leave()
	return true
}

// shrinkCharge releases n bytes of the charge. Only the handler may call it.
func (x *exchange) shrinkCharge(n int64) {
	x.charged -= n
	x.conn.server.budget.Release(budget.Request, budget.Amount{Memory: n})
}

// bodyRead is called after each read of n bytes of the body.
func (x *exchange) bodyRead(n int, complete bool) {
	if complete || n >= bulkSize {
		x.bodyAside.clear(x.conn.server.budget)
		x.conn.uploads.expectNothing()
	}
}

// release ends the charge of the request.
func (x *exchange) release() {
	c := x.conn
	c.overBudget.Store(errors.Is(x.err, budget.ErrUsedUp))
	if x.charged == 0 {
		c.streams.leave()
		return
	}
	x.bodyAside.clear(c.server.budget)
	x.responseAside.clear(c.server.budget)
	x.shrinkCharge(x.charged)
}

// flushOwnResponse sends an HTTP/2 response of mqedge's own within the handler. Otherwise net/http would wait for the client after it, in a
// goroutine that neither the budget nor the connection's streamGate knows of.
func (x *exchange) flushOwnResponse() {
	if x.conn.client.HTTP2 && x.reason != "" {
		http.NewResponseController(x.ResponseWriter).Flush()
	}
}

func headSize(r *http.Request) int {
	const perField = 64 // in a map
	n := len(r.RequestURI)
	for name, values := range r.Header {
		for _, v := range values {
			n += perField + len(name) + len(v)
		}
	}
	return n
}

// endpointCost returns what a connection to an endpoint is charged.
func (t *transport) endpointCost() budget.Amount {
	if t.Dialer.TLS != nil {
		return budget.Amount{Memory: endpointMemory + tlsMemory, Files: 1}
	}
	return budget.Amount{Memory: endpointMemory, Files: 1}
}

// dialCharged connects to an endpoint, if the budget has capacity for the connection.
func (t *transport) dialCharged(ctx context.Context, a *attempt, addr string, header []byte) (*endpointConn, error) {
	cost, b := t.endpointCost(), a.exchange.conn.server.budget
	if !a.exchange.take(cost) {
		return nil, budget.ErrUsedUp
	}
	b.AddCache(t)
	release := func() {
		b.RemoveCache(t)
		b.Release(budget.Request, cost)
	}
	dialer := t.Dialer.Watched(&a.watch)
	conn, err := dialer.Dial(ctx, addr, header)
	if err != nil {
		release()
		return nil, err
	}
	return newEndpointConn(conn, a.exchange.conn.server.guard, release), nil
}

// Drop implements [budget.Cache].
func (t *transport) Drop() { t.http.CloseIdleConnections() }

// refuseForBudget answers a request that does not fit.
func (x *exchange) refuseForBudget() {
	c := x.conn
	if x.request.Context().Err() != nil { // while it waited
		x.refuse(x.failureOf(x.request.Context().Err()))
		return
	}
	c.server.budget.CountRefusal(budget.Request)
	x.Header().Set("Retry-After", retryAfter)
	if !c.client.HTTP2 {
		c.closeAfterResponse() // its file may be what is missing
		x.refuse(Failure{http.StatusServiceUnavailable, reason.LocalLimit, "the proxy is overloaded", budget.ErrUsedUp})
		return
	}
	if alone := c.users.Load() == 2; alone && x.request.ContentLength != 0 {
		c.closeAfterResponse() // the body fills buffers that last as long as the connection
	}
	x.reason, x.err = reason.LocalLimit, budget.ErrUsedUp
	x.body.ReadCloser.Close()                    // drops what was received
	x.WriteHeader(http.StatusServiceUnavailable) // a body would have to wait for a window
}

// chargeHead is called when n bytes have come, and reports whether they fit. net/http collects the head of an HTTP/1 request before there is
// a handler that could be charged.
func (c *Conn) chargeHead(n int) bool {
	if c.client.HTTP2 {
		return true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.handled || c.closed {
		return true
	}
	more := headCost(c.head+n) - headCost(c.head)
	if more > 0 && !c.server.budget.Take(budget.Request, budget.Amount{Memory: more}) {
		return false
	}
	c.head += n
	return true
}

// refuseHead answers an HTTP/1 request whose head does not fit. It returns an error that makes net/http close the connection in silence.
func (c *Conn) refuseHead() error {
	c.server.budget.CountRefusal(budget.Request)
	c.rejected(http.StatusServiceUnavailable, reason.LocalLimit, budget.ErrUsedUp)
	c.client.Conn.SetWriteDeadline(time.Now().Add(refusalTimeout))
	io.WriteString(c.client.Conn, "HTTP/1.1 503 Service Unavailable\r\nRetry-After: "+retryAfter+"\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
	relay.Linger(c.client.Conn)
	c.hangUp()
	return &net.OpError{Op: "read", Err: budget.ErrUsedUp}
}

// releaseHead is called with c.mu held when a request reaches its handler, and when the connection is closed.
func (c *Conn) releaseHead() {
	if cost := headCost(c.head); cost > 0 {
		c.server.budget.Release(budget.Request, budget.Amount{Memory: cost})
	}
	c.head = 0
}

func headCost(received int) int64 { return headCopies * int64(max(received-freeHead, 0)) }
