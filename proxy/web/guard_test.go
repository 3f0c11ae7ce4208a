package web

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/panics"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testlog"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// faultyConn panics in one of its methods once it is armed.
type faultyConn struct {
	net.Conn
	method string
	armed  atomic.Bool
}

func (c *faultyConn) enter(method string) {
	if method == c.method && c.armed.CompareAndSwap(true, false) {
		panic("planted")
	}
}

func (c *faultyConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.enter("Read")
	return n, err
}

func (c *faultyConn) Write(p []byte) (int, error) {
	c.enter("Write")
	return c.Conn.Write(p)
}

// faultyOwner is the owner of a faultyConn.
type faultyOwner struct {
	*budgetRig
	conn  *faultyConn
	ended chan relay.Result
}

func (o faultyOwner) Decide(r *http.Request) Action {
	o.conn.enter("Decide")
	return o.budgetRig.Decide(r)
}

func (o faultyOwner) Done(res relay.Result) { o.ended <- res }

// newGuardedRig returns a server that recovers panics.
func newGuardedRig(t *testing.T) (*budgetRig, *panics.Guard) {
	r := newBudgetRig(t, budget.Amount{Memory: 1 << 30, Files: 1000})
	guard := panics.NewGuard(new(testlog.Buffer).Logger())
	r.server = NewServer(slog.New(slog.DiscardHandler), r.budget, guard)
	r.server.Configure(Settings{HeaderTimeout: time.Hour, IdleTimeout: time.Hour})
	return r, guard
}

// faultyClient returns a client that has a single connection, which is served through o.conn.
func (r *budgetRig) faultyClient(t *testing.T, method string, http2 bool) (c *http.Client, o faultyOwner) {
	ours, theirs := net.Pipe()
	t.Cleanup(func() { theirs.Close() })
	o = faultyOwner{r, &faultyConn{Conn: ours, method: method}, make(chan relay.Result, 1)}
	r.server.Serve(Client{Conn: o.conn, HTTP2: http2, Counters: new(relay.Counters), Owner: o})
	c = r.client(t, http2)
	var dialled atomic.Bool
	c.Transport.(*http.Transport).DialContext = func(context.Context, string, string) (net.Conn, error) {
		if dialled.Swap(true) {
			return nil, net.ErrClosed
		}
		return theirs, nil
	}
	return c, o
}

func upload(c *http.Client) error {
	response, err := c.Post("http://app/typed", "text/plain", strings.NewReader("body"))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	_, err = io.ReadAll(response.Body)
	return err
}

func TestAPanicBelowNetHTTPClosesOnlyThatConnection(t *testing.T) {
	t.Parallel()
	for _, method := range []string{"Read", "Write"} {
		for _, http2 := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, HTTP/2 %t", method, http2), func(t *testing.T) {
				t.Parallel()
				r, guard := newGuardedRig(t)
				other := r.client(t, http2)
				c, owner := r.faultyClient(t, method, http2)
				must.Succeed(t, upload(other))
				must.Succeed(t, upload(c))

				owner.conn.armed.Store(true)
				if upload(c) == nil {
					t.Error("the request has succeeded")
				}
				if res := <-owner.ended; res.Reason != relay.InternalError || guard.History().Count != 1 {
					t.Errorf("the connection ended with %+v, and the guard has %+v", res, guard.History())
				}
				must.Succeed(t, upload(other))
			})
		}
	}
}

func TestAPanicOfAHandlerIsReportedAndLoggedAsAnInternalError(t *testing.T) {
	t.Parallel()
	for _, http2 := range []bool{false, true} {
		r, guard := newGuardedRig(t)
		c, owner := r.faultyClient(t, "Decide", http2)
		owner.conn.armed.Store(true)
		if upload(c) == nil {
			t.Error("the request has succeeded")
		}
		if line := <-r.lines; line.Reason != reason.InternalError || guard.History().Count != 1 {
			t.Errorf("the access log has %+v, and the guard %+v", line, guard.History())
		}
	}
}

func TestAPanicBelowAConnectionToAnEndpointIsAnError(t *testing.T) {
	t.Parallel()
	for method, use := range map[string]func(*endpointConn, []byte) (int, error){"Read": (*endpointConn).Read, "Write": (*endpointConn).Write} {
		ours, theirs := net.Pipe()
		theirs.Close()
		faulty := &faultyConn{Conn: ours, method: method}
		faulty.armed.Store(true)
		c := newEndpointConn(&dial.Conn{Conn: faulty}, panics.NewGuard(new(testlog.Buffer).Logger()), func() {})
		if _, err := use(c, make([]byte, 1)); err != panics.ErrRecovered {
			t.Errorf("%s: %v", method, err)
		}
	}
}

func TestAPanicAfterTheEndpointHasRespondedReleasesTheEndpoint(t *testing.T) {
	t.Parallel()
	r, _ := newGuardedRig(t)
	ours, theirs := net.Pipe()
	defer theirs.Close()
	r.open.Add(1)
	c := r.server.Serve(Client{Conn: ours, Counters: new(relay.Counters), Owner: r})
	request := httptest.NewRequestWithContext(context.WithValue(t.Context(), connKey{}, c), http.MethodGet, "/hold", http.NoBody)
	func() {
		defer func() { recover() }() // as net/http does
		r.server.ServeHTTP(nilHeader{}, request)
	}()
	if line := <-r.lines; line.Reason != reason.InternalError || len(line.Attempts) != 1 {
		t.Errorf("the access log has %+v", line)
	}
	if n := r.pool.Status().Endpoints[0].Connections; n != 0 {
		t.Errorf("the endpoint still has %d connections", n)
	}
}

// nilHeader makes the handler panic when it copies the header of a response.
type nilHeader struct{ http.ResponseWriter }

func (nilHeader) Header() http.Header { return nil }
