package web

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/dial"
)

// serveBy replaces the upstream with a new one, whose idle connections stay. It returns the count of the endpoint's connections.
func (r *budgetRig) serveBy(t *testing.T, handler http.HandlerFunc) *atomic.Int64 {
	var opened atomic.Int64
	app := httptest.NewUnstartedServer(handler)
	app.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			opened.Add(1)
		}
	}
	app.Start()
	pool := balancer.New("app", balancer.Options{Policy: balancer.RoundRobin})
	pool.Update([]balancer.Endpoint{{Addr: app.Listener.Addr().String()}})
	u := NewUpstream(pool)
	u.Configure(UpstreamSettings{Dialer: dial.Dialer{Timeout: time.Minute}})
	u.current.Load().http.IdleConnTimeout = 0
	r.action.Upstream = u
	t.Cleanup(app.Close)
	return &opened
}

// together returns a handler that answers when n requests are in progress.
func together(n int) http.HandlerFunc {
	var arrived atomic.Int64
	gate := make(chan struct{})
	return func(_ http.ResponseWriter, r *http.Request) {
		if arrived.Add(1)%int64(n) == 0 {
			for range n - 1 {
				gate <- struct{}{}
			}
			return
		}
		select {
		case <-gate:
		case <-r.Context().Done():
		}
	}
}

// getAtOnce returns when the handlers of n requests have ended.
func (r *budgetRig) getAtOnce(t *testing.T, n int) {
	var clients sync.WaitGroup
	for range n {
		clients.Go(func() {
			response, err := r.client(t, false).Get("http://app/")
			if err != nil {
				t.Error(err)
				return
			}
			if response.Body.Close(); response.StatusCode != http.StatusOK {
				t.Errorf("got %s", response.Status)
			}
		})
	}
	clients.Wait()
	r.awaitHeld(t, "only connections", func(held budget.Amount) bool { return held.Memory == held.Files*endpointMemory })
}

func TestManyRequestsAtOnceReuseTheirEndpointConnections(t *testing.T) {
	const atOnce = 100
	r := newBudgetRig(t, budget.Amount{Memory: 1 << 30, Files: 10_000})
	opened := r.serveBy(t, together(atOnce))
	r.getAtOnce(t, atOnce)
	r.getAtOnce(t, atOnce)
	if n := opened.Load(); n != atOnce {
		t.Errorf("%d connections, want %d", n, atOnce)
	}
}

func TestIdleEndpointConnectionsMakeRoomForRequestsOfOtherUpstreams(t *testing.T) {
	const atOnce = 20
	r := newBudgetRig(t, budget.Amount{Memory: 1 << 30, Files: 10_000})
	r.serveBy(t, together(atOnce))
	r.getAtOnce(t, atOnce)
	r.measure(budget.Amount{Memory: 1 << 30, Files: atOnce / 2})
	r.serveBy(t, func(http.ResponseWriter, *http.Request) {})
	r.getAtOnce(t, 1)
}

func TestPartsOfAResponseWithALengthArriveWithoutTheRest(t *testing.T) {
	for _, http2 := range []bool{false, true} {
		for _, first := range []string{"", "first\n"} {
			r := newBudgetRig(t, budget.Amount{Memory: 1 << 30, Files: 100})
			r.serveBy(t, func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Content-Length", "100")
				io.WriteString(w, first)
				http.NewResponseController(w).Flush()
				<-r.Context().Done()
			})
			response, err := r.client(t, http2).Get("http://app/")
			if err != nil {
				t.Fatal(err)
			}
			if first != "" {
				if got, err := bufio.NewReader(response.Body).ReadString('\n'); got != first {
					t.Errorf("HTTP/2 %v: got %q, %v", http2, got, err)
				}
			}
			response.Body.Close()
		}
	}
}
