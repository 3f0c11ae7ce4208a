package web

import (
	"context"
	"io"
	"maps"
	"mime"
	"net/http"
	"slices"
	"sync"
	"time"
)

// minGrace is the minimum time that [Endless.Close] gives a response to finish, because most responses without a length do end soon.
const minGrace = 5 * time.Second

// Endless is a response in progress that has no Content-Length, such as server-sent events. It could go on for ever, so mqedge must be able
// to end it, for example to drain its endpoint. Its methods may be called concurrently, also after it has ended.
type Endless struct {
	Request            *http.Request // read-only
	Since              time.Time     // when the request came
	Upstream, Endpoint string        // the name of the upstream, and the address of the endpoint

	body          *responseBody
	isEventStream bool               // text/event-stream
	cancel        context.CancelFunc // ends the request to the endpoint

	mu     sync.Mutex
	reason string      // from the first Close, for the access log
	timer  *time.Timer // calls cut
	due    time.Time   // when timer fires
	wasCut bool
	ended  bool
}

// Endless returns the responses in progress that have no Content-Length.
func (c *Conn) Endless() []*Endless {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Keys(c.endless))
}

// Close ends the response, and leaves the client's connection open. An event stream ends at once and without an error, so that its client
// asks again. Any other response gets the given time to finish, but at least minGrace. Then it is aborted, so that the client sees an
// error.
func (e *Endless) Close(why string, within time.Duration) {
	if within = max(within, minGrace); e.isEventStream {
		within = 0
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	switch due := time.Now().Add(within); {
	case e.ended:
	case e.timer == nil:
		e.reason, e.due, e.timer = why, due, time.AfterFunc(within, e.cut)
	case due.Before(e.due):
		e.due = due
		e.timer.Reset(within)
	}
}

// Closing reports whether Close was called, or the response has ended.
func (e *Endless) Closing() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.ended || e.timer != nil
}

// cut closes the connection to the endpoint. It also releases the balancer's lease on the endpoint, because the handler, which usually does
// that, may be waiting for a client that does not read.
func (e *Endless) cut() {
	e.mu.Lock()
	e.wasCut = true
	e.mu.Unlock()
	e.cancel()
	e.body.endLease()
}

// cutReason returns why the response was cut, or "" if it was not.
func (e *Endless) cutReason() string {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.wasCut {
		return ""
	}
	return e.reason
}

// trackEndlessResponse adds a response without a length to [Conn.Endless]. cancel ends the request to the endpoint.
func (x *exchange) trackEndlessResponse(r *http.Response, cancel context.CancelFunc) {
	body, ok := r.Body.(*responseBody) // The body of an upgrade has another type.
	if !ok || r.ContentLength >= 0 {
		return
	}
	mediaType, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	e := &Endless{
		Request: x.request, Since: x.began, Upstream: body.lease.Upstream(), Endpoint: body.lease.Addr(),
		body: body, isEventStream: mediaType == "text/event-stream", cancel: cancel,
	}
	r.Body = endlessBody{e, x}
	x.conn.mu.Lock()
	defer x.conn.mu.Unlock()
	if x.conn.endless == nil {
		x.conn.endless = make(map[*Endless]struct{})
	}
	x.conn.endless[e] = struct{}{}
}

// endlessBody wraps the body of an Endless for ReverseProxy. After a cut, it replaces the read error as [Endless.Close] describes.
type endlessBody struct {
	response *Endless
	exchange *exchange
}

func (b endlessBody) Read(p []byte) (int, error) {
	n, err := b.response.body.Read(p)
	if err == nil || err == io.EOF {
		return n, err
	}
	why := b.response.cutReason()
	if why == "" {
		return n, err
	}
	b.exchange.reason = why
	if b.response.isEventStream {
		return n, io.EOF // The client discards an incomplete event (HTML Living Standard, "Interpreting an event stream").
	}
	return n, context.Canceled // ReverseProxy aborts the response, and does not log this error.
}

func (b endlessBody) Close() error {
	e, conn := b.response, b.exchange.conn
	conn.mu.Lock()
	delete(conn.endless, e)
	conn.mu.Unlock()
	e.mu.Lock()
	if e.ended = true; e.timer != nil {
		e.timer.Stop()
	}
	e.mu.Unlock()
	return e.body.Close()
}
