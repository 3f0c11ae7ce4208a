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

// This file charges HTTP requests to the process's [budget.Budget] of memory and open files. A request is charged until its handler ends,
// which for a WebSocket is when the connection ends. A connection to an endpoint is charged until it is closed, because it may outlive the
// request that dialled it. Idle connections to endpoints are closed when a request does not fit.

const (
	// requestMemory estimates the bytes for a handler's stack and net/http's state.
	requestMemory = 24 << 10
	// endpointMemory estimates the bytes for the goroutines and buffers of a connection to an endpoint. With TLS, tlsMemory is added.
	endpointMemory = 32 << 10
	tlsMemory      = 48 << 10
	// headCopies is how many copies of a request's head are in memory: as received, parsed, and on its way to the endpoint.
	headCopies = 3
	// freeHead is how much of an HTTP/1 head may arrive before it is charged. The buffer of the connection has that size.
	freeHead = 4 << 10

	// The bounds of an HTTP/2 connection. net/http keeps a buffer for the largest frame, and up to a window of request bodies.
	maxStreams    = 250
	maxFrameSize  = 16 << 10
	receiveWindow = 1 << 20

	retryAfter = "1" // seconds

	// A connection with more than fewRequests parallel requests gets a stricter limit (TakeSpare), so that its flood leaves capacity for
	// others.
	fewRequests = 8
	// maxBudgetWait limits each wait for the budget: for the request itself, and again for its connection to an endpoint.
	maxBudgetWait = 3 * time.Second

	refusalWriteTimeout = time.Second
)

// takeOrWait charges cost, waiting for capacity if necessary, and reports whether it succeeded. Waiting can stall a whole HTTP/2
// connection. So there is no wait if the connection has many requests, or if its previous request did not fit either.
func (x *exchange) takeOrWait(cost budget.Amount) bool {
	c := x.conn
	b := c.server.budget
	take := b.Take
	if x.manyParallel {
		take = b.TakeSpare
	}
	if take(budget.Request, cost) {
		return true
	}
	b.DropCaches()
	fits := take(budget.Request, cost)
	if !fits && !x.manyParallel && !c.overBudget.Load() {
		ctx, cancel := context.WithTimeout(x.request.Context(), maxBudgetWait)
		defer cancel()
		fits = b.Await(ctx, cost)
	}
	return fits
}

// charge charges the request's estimated memory, and reports whether it fits. [exchange.release] must follow in any case. The budget
// replaces charges with measurements, which miss empty buffers, so the buffers also get a [reservation].
func (x *exchange) charge() bool {
	c, b := x.conn, x.conn.server.budget
	x.manyParallel = c.requestsInProgress() > fewRequests
	buffers := x.bufferSizes()
	cost := requestMemory + headCopies*int64(headSize(x.request)) + buffers.read + buffers.body + buffers.response
	if c.client.HTTP2 { // net/http may fill the read buffers even if the request is refused below.
		c.uploads.reserveReadBuffers(buffers.read)
	} else {
		buffers.body += buffers.read // One reservation covers both.
	}
	if !x.takeOrWait(budget.Amount{Memory: cost}) {
		return false
	}
	x.charged = cost
	x.bodyReservation.set(b, buffers.body)
	x.responseReservation.set(b, buffers.response)
	c.streamGate.allowNextRequest()
	return true
}

// reduceChargeBy is only for the handler's goroutine: x.charged has no lock.
func (x *exchange) reduceChargeBy(n int64) {
	x.charged -= n
	x.conn.server.budget.Release(budget.Request, budget.Amount{Memory: n})
}

// bodyRead is called after each read of n bytes of the body. It ends the reservations for buffers that are now filled or not needed.
func (x *exchange) bodyRead(n int, complete bool) {
	if complete || n >= bulkSize { // A large read fills them.
		x.bodyReservation.clear(x.conn.server.budget)
		x.conn.uploads.endReservation()
	}
}

// release ends the charge of the request.
func (x *exchange) release() {
	c := x.conn
	c.overBudget.Store(errors.Is(x.err, budget.ErrUsedUp))
	if x.charged == 0 {
		c.streamGate.allowNextRequest()
		return
	}
	x.bodyReservation.clear(c.server.budget)
	x.responseReservation.clear(c.server.budget)
	x.reduceChargeBy(x.charged)
}

// flushOwnResponse flushes an HTTP/2 response that mqedge has made itself, while the handler still runs. Otherwise net/http would wait for
// a slow client afterwards, in a goroutine that neither the budget nor the connection's streamGate counts.
func (x *exchange) flushOwnResponse() {
	if isOwn := x.reason != ""; x.conn.client.HTTP2 && isOwn { // An endpoint's complete response sets no reason.
		http.NewResponseController(x.ResponseWriter).Flush()
	}
}

func headSize(r *http.Request) int {
	const perField = 64 // bytes of overhead in the map
	n := len(r.RequestURI)
	for name, values := range r.Header {
		for _, v := range values {
			n += perField + len(name) + len(v)
		}
	}
	return n
}

func (t *transport) endpointCost() budget.Amount {
	if t.Dialer.TLS != nil {
		return budget.Amount{Memory: endpointMemory + tlsMemory, Files: 1}
	}
	return budget.Amount{Memory: endpointMemory, Files: 1}
}

func (t *transport) dialWithinBudget(ctx context.Context, a *attempt, addr string, proxyHeader []byte) (*endpointConn, error) {
	cost, b := t.endpointCost(), a.exchange.conn.server.budget
	if !a.exchange.takeOrWait(cost) {
		return nil, budget.ErrUsedUp
	}
	b.AddCache(t)
	release := func() {
		b.RemoveCache(t)
		b.Release(budget.Request, cost)
	}
	dialer := t.Dialer.For(a.origin)
	dialer = dialer.Watched(&a.watch) // May give up early on a silent endpoint.
	conn, err := dialer.Dial(ctx, addr, proxyHeader)
	if err != nil {
		release()
		return nil, err
	}
	return newEndpointConn(conn, a.exchange.conn.server.guard, release), nil
}

// Drop implements [budget.Cache]: the budget calls it to free memory and files.
func (t *transport) Drop() { t.http.CloseIdleConnections() }

func (x *exchange) refuseForBudget() {
	c := x.conn
	if x.request.Context().Err() != nil { // The request was cancelled while it waited for capacity.
		x.refuse(x.failureOf(x.request.Context().Err()))
		return
	}
	c.server.budget.CountRefusal(budget.Request)
	x.Header().Set("Retry-After", retryAfter)
	if !c.client.HTTP2 {
		c.closeAfterResponse() // This frees a file descriptor, which may be what the budget lacks.
		x.refuse(Failure{http.StatusServiceUnavailable, reason.LocalLimit, "the proxy is overloaded", budget.ErrUsedUp})
		return
	}
	if c.requestsInProgress() == 1 && x.request.ContentLength != 0 {
		c.closeAfterResponse() // The body would fill buffers that last as long as the connection.
	}
	x.reason, x.err = reason.LocalLimit, budget.ErrUsedUp
	x.body.ReadCloser.Close()                    // drops what was received
	x.WriteHeader(http.StatusServiceUnavailable) // No body, which would have to wait for flow control.
}

// chargeIfRequestHead charges n received bytes if they belong to the head of an HTTP/1 request, and reports whether they fit.
// net/http buffers the whole head before it starts the handler.
func (c *Conn) chargeIfRequestHead(n int) bool {
	if c.client.HTTP2 {
		return true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.handledOrLogged || c.closed {
		return true
	}
	more := headCost(c.headBytes+n) - headCost(c.headBytes)
	if more > 0 && !c.server.budget.Take(budget.Request, budget.Amount{Memory: more}) {
		return false
	}
	c.headBytes += n
	return true
}

// refuseHead sends 503 for an HTTP/1 request whose head does not fit. The returned error keeps net/http from responding as well.
func (c *Conn) refuseHead() error {
	c.server.budget.CountRefusal(budget.Request)
	c.rejected(http.StatusServiceUnavailable, reason.LocalLimit, budget.ErrUsedUp)
	c.client.Conn.SetWriteDeadline(time.Now().Add(refusalWriteTimeout))
	io.WriteString(c.client.Conn, "HTTP/1.1 503 Service Unavailable\r\nRetry-After: "+retryAfter+"\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
	relay.Linger(c.client.Conn)
	c.closeNow()
	return &net.OpError{Op: "read", Err: budget.ErrUsedUp}
}

// releaseHeadCharge is called when a request reaches its handler, or the connection is closed. The caller holds c.mu.
func (c *Conn) releaseHeadCharge() {
	if cost := headCost(c.headBytes); cost > 0 {
		c.server.budget.Release(budget.Request, budget.Amount{Memory: cost})
	}
	c.headBytes = 0
}

func headCost(received int) int64 { return headCopies * int64(max(received-freeHead, 0)) }
