package web

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"net/http/httputil"
	"strings"
	"sync"

	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/forwarded"
)

// copySize is the size of the buffers for bodies.
const copySize = 32 << 10

// idleCopySize is the buffer size for event streams and upgraded connections, which are idle most of the time.
const idleCopySize = 2 << 10

// forward sends the request to an endpoint, and its response to the client.
func (x *exchange) forward(u *Upstream) {
	ctx, cancel := context.WithCancel(context.WithValue(x.request.Context(), exchangeKey{}, x))
	defer cancel()
	x.stall.cancelOnStall(x.ResponseWriter, x.conn.idleTimeout, cancel)
	defer x.stall.stop()
	x.request = x.request.WithContext(ctx)
	if x.request.Body != http.NoBody {
		x.request.Body = &x.body
		x.duplex = true // Without full duplex, net/http drops the rest of an HTTP/1 body when the response begins.
		http.NewResponseController(x.ResponseWriter).EnableFullDuplex()
	}
	p := httputil.ReverseProxy{
		Transport:  u,
		Rewrite:    x.rewrite,
		BufferPool: responseBuffers{x, &u.buffers},
		ErrorLog:   x.conn.server.errorLog,
		ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, err error) {
			if x.upgraded { // the connection is closed already
				x.err = err
				return
			}
			if errors.Is(err, budget.ErrUsedUp) {
				x.refuseForBudget()
				return
			}
			x.refuse(x.failureOf(err))
		},
	}
	p.ModifyResponse = func(r *http.Response) error {
		x.rewriteLocation(r, u)
		x.trackEndlessResponse(r, cancel)
		if x.canSendHeadWithBody(r) {
			x.flushWrites = true // x.Write flushes head and body.
		} else {
			p.FlushInterval = -1 // ReverseProxy flushes the head at once, and then each write.
		}
		return nil
	}
	p.ServeHTTP(x, x.request)
}

// canSendHeadWithBody reports whether the response's body is empty or has begun to arrive. One write may then carry head and body.
func (x *exchange) canSendHeadWithBody(r *http.Response) bool {
	if r.ContentLength < 0 || x.duplex && x.body.unfinished() { // The length is unknown, or the client is still uploading.
		return false
	}
	return r.ContentLength == 0 || !x.endpoint.bodyMayBePending.Load()
}

// rewrite makes the request for the endpoint. It sets the X-Forwarded-* fields, and applies the route's changes. Such fields in the
// client's request are used only if it comes from a trusted load balancer.
func (x *exchange) rewrite(r *httputil.ProxyRequest) {
	r.Out.URL = urlOf(cmp.Or(x.outgoing.Target, Target(r.In)))
	h, edits := r.Out.Header, x.outgoing.Edits
	mustNotPass := func(name string, _ []string) bool { return !x.client.Passes(name) }
	maps.DeleteFunc(h, mustNotPass)
	isReservedOrReplaced := func(name string, _ []string) bool { return forwarded.Reserved(name) || edits.Replace(name) }
	maps.DeleteFunc(r.Out.Trailer, isReservedOrReplaced)
	scheme, host := x.client.Scheme(), r.In.Host
	if viaTrustedBalancer := x.client.Forwarded(); viaTrustedBalancer {
		scheme, host = cmp.Or(r.In.Header.Get("X-Forwarded-Proto"), scheme), cmp.Or(r.In.Header.Get("X-Forwarded-Host"), host)
	}
	h.Set(forwarded.For, x.client.ForwardedFor())
	h.Set("X-Forwarded-Proto", scheme)
	h.Set("X-Forwarded-Host", host)
	if h[forwarded.RealIP] != nil { // Overwrite it: a load balancer that does not set it passes on whatever the client has sent.
		h.Set(forwarded.RealIP, x.client.AddrForEndpoint().Addr().String())
	}
	isReplaced := func(name string, _ []string) bool { return edits.Replace(name) }
	maps.DeleteFunc(h, isReplaced)
	for name, value := range edits.Added {
		h.Set(name, value)
	}
	r.Out.Host = edits.Host(r.Out.Host)
}

// rewriteLocation corrects the Location of a redirect if the route has changed the request's path or host. The endpoint builds Location
// from the changed values, which may not work for the client. A redirect to another scheme is left alone, to avoid a redirect loop.
func (x *exchange) rewriteLocation(r *http.Response, u *Upstream) {
	location := r.Header.Get("Location")
	switch {
	case location == "":
	case x.outgoing.Target != "":
		publicHost, sentHost, endpointAddr := x.request.Host, r.Request.Host, r.Request.URL.Host
		r.Header.Set("Location", x.outgoing.Location(location, publicHost, sentHost, endpointAddr))
	case !strings.EqualFold(r.Request.Host, x.request.Host):
		origin := "http://" + r.Request.Host
		if u.current.Load().Dialer.TLS != nil {
			origin = "https://" + r.Request.Host
		}
		// Make the URL relative, unless browsers would read the path as a host: //name or /\name, even with tabs in between.
		if path, ok := strings.CutPrefix(location, origin+"/"); ok && strings.IndexAny(path, "/\\\t") != 0 {
			r.Header.Set("Location", "/"+path)
		}
	}
}

type bufferPool struct{ pool sync.Pool }

func (b *bufferPool) Get() []byte {
	if p, ok := b.pool.Get().(*[copySize]byte); ok {
		return p[:]
	}
	return make([]byte, copySize)
}

func (b *bufferPool) Put(p []byte) { b.pool.Put((*[copySize]byte)(p)) }
