package web

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/panics"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/ws"
)

const (
	// idleConnTimeout is how long an idle connection to an endpoint is kept. Node.js closes idle connections after 5 s, and most other
	// servers later. A request that races with the server's close is lost if it cannot be retried.
	idleConnTimeout = 4 * time.Second
	// maxIdleConns is per endpoint. It should exceed the number of concurrent requests, or connections are closed and opened all the time.
	maxIdleConns = 1024
	// expectContinueTimeout is how long a request with "Expect: 100-continue" waits for the endpoint before its body is sent.
	expectContinueTimeout = time.Second

	noProxyHeader = 0 // Dialer.Proxy is the PROXY protocol's version.
)

// UpstreamSettings say how endpoints are reached. They apply to later requests.
type UpstreamSettings struct {
	Dialer        dial.Dialer   // if it sends a PROXY header, each request has its own connection
	AnswerTimeout time.Duration // from the end of the request to the head of the response; 0 = no limit
	Tries         int           // different endpoints tried for one request; 0 = all
	HashKey       string        // what the balancer hashes on: source_ip, source_net or sni; "" = nothing
}

// Upstream forwards requests to the endpoints of a pool.
type Upstream struct {
	pool    balancer.Picker
	current atomic.Pointer[transport]
	buffers bufferPool
}

type transport struct {
	UpstreamSettings
	http *http.Transport
	// unshared gives each request a connection of its own. It is for the WebSockets of remote clients, which may need another source
	// address than an idle connection has; see [dial.Origin].
	unshared *http.Transport
}

// NewUpstream returns an upstream without settings. It must not get requests before [Upstream.Configure].
func NewUpstream(p balancer.Picker) *Upstream { return &Upstream{pool: p} }

// Configure replaces the settings.
func (u *Upstream) Configure(s UpstreamSettings) {
	t := &transport{UpstreamSettings: s}
	t.http = &http.Transport{
		DialContext:           t.dial,
		DisableCompression:    true, // pass on what the endpoint sends
		DisableKeepAlives:     s.Dialer.Proxy != noProxyHeader,
		MaxIdleConnsPerHost:   maxIdleConns,
		IdleConnTimeout:       idleConnTimeout,
		ResponseHeaderTimeout: s.AnswerTimeout,
		ExpectContinueTimeout: expectContinueTimeout,
	}
	t.unshared = t.http.Clone()
	t.unshared.DisableKeepAlives = true
	if previous := u.current.Swap(t); previous != nil {
		previous.http.CloseIdleConnections()
	}
}

// Close closes the connections that serve no request.
func (u *Upstream) Close() {
	if t := u.current.Load(); t != nil {
		t.http.CloseIdleConnections()
	}
}

type attemptKey struct{}

// attempt is one try to send a request to an endpoint. transport.dial finds it in the context. That dial may still be running after
// net/http has given the request another connection.
type attempt struct {
	exchange    *exchange
	origin      dial.Origin
	watch       balancer.Watch // Decides how long the dial waits for an endpoint that does not answer the SYN.
	connectTime atomic.Int64   // A time.Duration; 0 if no new connection was needed.
}

// dial is called by net/http.
func (t *transport) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	a := ctx.Value(attemptKey{}).(*attempt)
	var proxyHeader []byte
	if t.Dialer.Proxy != noProxyHeader {
		x := a.exchange
		var err error
		if !x.conn.guardAgainstPanic(func() { proxyHeader, err = x.client.AppendProxyHeader(nil, t.Dialer.Proxy) }) {
			err = panics.ErrRecovered
		}
		if err != nil {
			return nil, &dialError{err}
		}
	}
	began := time.Now()
	conn, err := t.dialWithinBudget(ctx, a, addr, proxyHeader)
	if err != nil {
		return nil, &dialError{err}
	}
	a.connectTime.Store(int64(time.Since(began)))
	return conn, nil
}

// RoundTrip tries one endpoint after the other, until one responds. A request that an endpoint may have seen is retried only if it has a
// safe method and no body, and has not timed out.
func (u *Upstream) RoundTrip(r *http.Request) (*http.Response, error) {
	x := r.Context().Value(exchangeKey{}).(*exchange)
	t := u.current.Load()
	search := balancer.Search{Key: x.hashKey(t.HashKey), Tries: t.Tries}
	var lastErr error
	for {
		lease, err := search.Next(u.pool)
		if err != nil {
			if lastErr != nil {
				err = lastErr
			}
			return nil, err
		}
		x.lease = &lease
		response, err := t.try(r, &attempt{exchange: x, origin: x.origin(), watch: search.Watch(&lease)}, &lease)
		if err == nil {
			x.response = u.newResponseBody(x, response.Body, &lease)
			response.Body = x.response
			return response, nil
		}
		lastErr = err
		search.Failed(&lease, err)
		if r.Context().Err() != nil || !isRetryable(r, err) {
			return nil, err
		}
	}
}

// Despite its name, balancer.Broken is neutral: it does not count against the endpoint's health.
const endpointNotToBlame = balancer.Broken

// abandonEndpoint ends the lease on the endpoint after a panic of the handler. Closing the response body normally ends it, but
// httputil.ReverseProxy closes the body only if it has begun to copy it.
func (x *exchange) abandonEndpoint() {
	switch {
	case x.response != nil:
		x.response.Close()
	case x.lease != nil:
		x.lease.Done(endpointNotToBlame)
	}
}

// isRetryable reports whether another endpoint may get the request after err.
func isRetryable(r *http.Request, err error) bool {
	if _, unsent := errors.AsType[*dialError](err); unsent {
		return !errors.Is(err, budget.ErrUsedUp) // If mqedge lacks memory or open files, another endpoint does not help.
	}
	safe := []string{http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace} // RFC 9110 section 9.2.1
	return r.Body == nil && slices.Contains(safe, r.Method) && !dial.IsTimeout(err)
}

// try sends the request to the endpoint that the balancer has leased. After an error, it ends the lease.
func (t *transport) try(r *http.Request, a *attempt, lease *balancer.Lease) (*http.Response, error) {
	x := a.exchange
	ctx := context.WithValue(r.Context(), attemptKey{}, a)
	out := r.WithContext(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		x.endpoint = got.Conn.(*endpointConn)
		x.endpoint.markUnanswered(r.Context()) // Lets endpointConn.Close abort the request with a TCP reset.
	}}))
	to := *r.URL
	to.Host = lease.Addr()
	out.URL = &to
	if r.Body != nil {
		out.Body = io.NopCloser(r.Body) // A retry may need the body. ReverseProxy closes it in the end.
	}
	x.conn.setLease(*lease)
	began := time.Now()
	via := t.http
	if a.origin != dial.Local {
		via = t.unshared
	}
	response, err := via.RoundTrip(out)
	connectTime := time.Duration(a.connectTime.Load())
	x.attempts = append(x.attempts, accesslog.Attempt{Addr: lease.Addr(), Name: lease.Name(), Node: lease.Node(), ConnectTime: connectTime, Failed: err != nil})
	if connectTime > 0 {
		lease.Established(connectTime)
	}
	if err != nil {
		lease.DoneError(x.outcomeOf(lease, err, connectTime > 0), err)
		return nil, err
	}
	x.answeredIn = time.Since(x.began)
	lease.Answered(time.Since(began))
	return response, nil
}

// outcomeOf returns what an error says about the endpoint's health. fresh means that the connection was dialled for this request.
func (x *exchange) outcomeOf(lease *balancer.Lease, err error, fresh bool) balancer.Outcome {
	_, dialFailed := errors.AsType[*dialError](err)
	switch {
	case x.request.Context().Err() != nil, x.body.readErr.Load() != nil, errors.Is(err, panics.ErrRecovered):
		return endpointNotToBlame
	case dialFailed:
		return dial.Outcome(err)
	case dial.IsTimeout(err): // This request may just be slow, so only ask for a health check.
		lease.Suspect()
		return endpointNotToBlame
	case !fresh: // The endpoint has closed the idle connection just before it got the request.
		return endpointNotToBlame
	}
	return balancer.Unserved // The endpoint accepted the connection, but did not respond.
}

// origin returns for whom the request's connection is made. Only a request for a WebSocket has a remote client.
func (x *exchange) origin() dial.Origin {
	switch {
	case !x.client.Remote():
		return dial.Local
	case ws.OfferOf(x.request) == ws.OffersMQTT:
		return dial.RemoteMQTT
	}
	return dial.RemoteOpaque
}

// hashKey returns the client's key for hash balancing. hashOn is UpstreamSettings.HashKey.
func (x *exchange) hashKey(hashOn string) balancer.Key {
	switch {
	case hashOn == "":
		return 0
	case hashOn == "source_net":
		return balancer.KeyOfNetwork(x.client.Addr().Addr())
	case hashOn == "sni" && x.client.ServerName() != "":
		return balancer.KeyOf(x.client.ServerName())
	}
	return balancer.KeyOf(x.client.Addr().Addr().String())
}

// responseBody ends the lease on the endpoint when the body is closed.
type responseBody struct {
	io.ReadCloser
	once  sync.Once
	lease *balancer.Lease
}

func (b *responseBody) Close() error {
	b.endLease()
	return b.ReadCloser.Close()
}

func (b *responseBody) endLease() { b.once.Do(func() { b.lease.Done(balancer.Served) }) }

func (u *Upstream) newResponseBody(x *exchange, b io.ReadCloser, lease *balancer.Lease) io.ReadCloser {
	if w, ok := b.(io.Writer); ok { // Only the body of a 101 response can be written to.
		return &upgradedBody{ReadCloser: b, lease: lease, Writer: w, conn: x.conn, buffers: &u.buffers}
	}
	return &responseBody{ReadCloser: b, lease: lease}
}
