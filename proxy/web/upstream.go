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
)

const (
	// keepIdle is how long a connection to an endpoint waits for another request. Node.js closes them after 5 s, and most
	// other servers later. A request that meets the close is lost if it cannot be repeated.
	keepIdle = 4 * time.Second
	// maxIdle is how many such connections there are for each endpoint. With fewer than the requests in progress, connections are
	// closed and opened all the time.
	maxIdle = 1024
	// continueWithin is how long an endpoint may take to ask for a body, if the client wants to be asked.
	continueWithin = time.Second
)

// UpstreamSettings say how endpoints are reached. They apply to later requests.
type UpstreamSettings struct {
	Dialer        dial.Dialer   // if it sends a PROXY header, each request has its own connection
	AnswerTimeout time.Duration // from the end of the request to the head of the answer; 0 = no limit
	Tries         int           // different endpoints tried for one request; 0 = all
	HashKey       string        // by what the pool keeps clients together: source_ip, source_net or sni; "" = nothing
}

// Upstream forwards requests to the endpoints of a pool.
type Upstream struct {
	pool    balancer.Picker
	current atomic.Pointer[transport]
	buffers buffers
}

type transport struct {
	UpstreamSettings
	http *http.Transport
}

// NewUpstream returns an upstream without settings. It must not get requests before [Upstream.Configure].
func NewUpstream(p balancer.Picker) *Upstream { return &Upstream{pool: p} }

// Configure replaces the settings.
func (u *Upstream) Configure(s UpstreamSettings) {
	t := &transport{UpstreamSettings: s}
	t.http = &http.Transport{
		DialContext:           t.dial,
		DisableCompression:    true, // pass on what the endpoint sends
		DisableKeepAlives:     s.Dialer.Proxy != 0,
		MaxIdleConnsPerHost:   maxIdle,
		IdleConnTimeout:       keepIdle,
		ResponseHeaderTimeout: s.AnswerTimeout,
		ExpectContinueTimeout: continueWithin,
	}
	if before := u.current.Swap(t); before != nil {
		before.http.CloseIdleConnections()
	}
}

// Close closes the connections that serve no request.
func (u *Upstream) Close() {
	if t := u.current.Load(); t != nil {
		t.http.CloseIdleConnections()
	}
}

type attemptKey struct{}

// attempt is what the dialler reports of a request's attempt. It may still run when the request has another connection.
type attempt struct {
	exchange *exchange
	watch    balancer.Watch
	took     atomic.Int64 // to connect; 0 if no new connection was needed
}

// dial is called by net/http.
func (t *transport) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	a := ctx.Value(attemptKey{}).(*attempt)
	var header []byte
	if t.Dialer.Proxy != 0 {
		x := a.exchange
		if !x.conn.guarded(func() { header = x.client.AppendProxyHeader(nil, t.Dialer.Proxy) }) {
			return nil, &dialError{panics.ErrRecovered}
		}
	}
	began := time.Now()
	conn, err := t.dialCharged(ctx, a, addr, header)
	if err != nil {
		return nil, &dialError{err}
	}
	a.took.Store(int64(time.Since(began)))
	return conn, nil
}

// RoundTrip sends a request to one endpoint after the other, until one answers. A request that an endpoint may have seen
// goes to another one only if it changes nothing.
func (u *Upstream) RoundTrip(r *http.Request) (*http.Response, error) {
	x := r.Context().Value(exchangeKey{}).(*exchange)
	t := u.current.Load()
	search := balancer.Search{Key: x.key(t.HashKey), Tries: t.Tries}
	var last error
	for {
		lease, err := search.Next(u.pool)
		if err != nil {
			if last != nil {
				err = last
			}
			return nil, err
		}
		x.lease = &lease
		answer, err := t.try(r, &attempt{exchange: x, watch: search.Watch(&lease)}, &lease)
		if err == nil {
			x.response = u.newAnswerBody(x, answer.Body, &lease)
			answer.Body = x.response
			return answer, nil
		}
		last = err
		search.Failed(&lease, err)
		if r.Context().Err() != nil || !isRepeatable(r, err) {
			return nil, err
		}
	}
}

// abandonEndpoint releases the endpoint after a panic of the handler. ReverseProxy does so only once it copies the body.
func (x *exchange) abandonEndpoint() {
	switch {
	case x.response != nil:
		x.response.Close()
	case x.lease != nil:
		x.lease.Done(balancer.Broken)
	}
}

// isRepeatable reports whether another endpoint may get the request after err.
func isRepeatable(r *http.Request, err error) bool {
	if _, unsent := errors.AsType[*dialError](err); unsent {
		return !errors.Is(err, budget.ErrUsedUp) // it has waited already, and all endpoints cost the same
	}
	safe := []string{http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace} // RFC 9110 section 9.2.1
	return r.Body == nil && slices.Contains(safe, r.Method) && !dial.IsTimeout(err)
}

// try sends the request to the endpoint of a lease, which it ends if there is an error.
func (t *transport) try(r *http.Request, a *attempt, lease *balancer.Lease) (*http.Response, error) {
	x := a.exchange
	ctx := context.WithValue(r.Context(), attemptKey{}, a)
	out := r.WithContext(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		x.endpoint = got.Conn.(*endpointConn)
		x.endpoint.await(r.Context())
	}}))
	to := *r.URL
	to.Host = lease.Addr()
	out.URL = &to
	if r.Body != nil {
		out.Body = io.NopCloser(r.Body) // another attempt may need it, and ReverseProxy closes it
	}
	x.conn.setLease(*lease)
	began := time.Now()
	answer, err := t.http.RoundTrip(out)
	connected := time.Duration(a.took.Load())
	x.attempts = append(x.attempts, accesslog.Attempt{Addr: lease.Addr(), Name: lease.Name(), Node: lease.Node(), ConnectTime: connected, Failed: err != nil})
	if connected > 0 {
		lease.Established(connected)
	}
	if err != nil {
		lease.DoneError(x.outcomeOf(lease, err, connected > 0), err)
		return nil, err
	}
	x.answeredIn = time.Since(x.began)
	lease.Answered(time.Since(began))
	return answer, nil
}

// outcomeOf returns what an error says about the endpoint. fresh means that the connection was made for this request.
func (x *exchange) outcomeOf(lease *balancer.Lease, err error, fresh bool) balancer.Outcome {
	_, dialled := errors.AsType[*dialError](err)
	switch {
	case x.request.Context().Err() != nil, x.body.failed.Load() != nil, errors.Is(err, panics.ErrRecovered):
		return balancer.Broken
	case dialled:
		return dial.Outcome(err)
	case dial.IsTimeout(err): // this request may just take long
		lease.Suspect()
		return balancer.Broken
	case !fresh: // the endpoint closed it just before it got the request
		return balancer.Broken
	}
	return balancer.Unserved
}

// key returns the key by which the pool keeps clients together.
func (x *exchange) key(by string) balancer.Key {
	switch {
	case by == "":
		return 0
	case by == "source_net":
		return balancer.KeyOfNetwork(x.client.Addr().Addr())
	case by == "sni" && x.client.ServerName() != "":
		return balancer.KeyOf(x.client.ServerName())
	}
	return balancer.KeyOf(x.client.Addr().Addr().String())
}

// answerBody ends the lease when the answer has been read.
type answerBody struct {
	io.ReadCloser
	once  sync.Once
	lease *balancer.Lease
}

func (b *answerBody) Close() error {
	b.endLease()
	return b.ReadCloser.Close()
}

func (b *answerBody) endLease() { b.once.Do(func() { b.lease.Done(balancer.Served) }) }

func (u *Upstream) newAnswerBody(x *exchange, b io.ReadCloser, lease *balancer.Lease) io.ReadCloser {
	if w, ok := b.(io.Writer); ok {
		return &upgradedBody{answerBody: answerBody{ReadCloser: b, lease: lease}, Writer: w, conn: x.conn, buffers: &u.buffers}
	}
	return &answerBody{ReadCloser: b, lease: lease}
}
