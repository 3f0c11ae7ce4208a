package web

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/relay"
)

// net/http starts the handler of an HTTP/2 request in a goroutine, which may first run after the connection has closed. Real
// clients cause that only by chance, so this test calls the handler itself.
func TestARequestThatStartsAfterTheCloseDoesNotEndTheConnectionAgain(t *testing.T) {
	s := NewServer(slog.New(slog.DiscardHandler), budget.New(), nil)
	s.Configure(Settings{HeaderTimeout: time.Minute, IdleTimeout: time.Minute, HealthPath: "/", Ready: func() bool { return true }})
	ours, theirs := net.Pipe()
	var ends atomic.Int32
	ended := make(chan struct{}, 2)
	c := s.Serve(Client{Conn: ours, HTTP2: true, Counters: new(relay.Counters), Owner: owner{done: func() { ends.Add(1); ended <- struct{}{} }}})
	theirs.Close()
	<-ended

	func() {
		defer func() {
			if problem := recover(); problem != nil && problem != http.ErrAbortHandler {
				t.Error(problem)
			}
		}()
		ctx := context.WithValue(t.Context(), connKey{}, c)
		s.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil))
	}()
	if n := ends.Load(); n != 1 {
		t.Errorf("the connection ended %d times", n)
	}
}

type owner struct{ done func() }

func (owner) Decide(*http.Request) Action { return Action{Redirect: ToSamePort} }
func (owner) Begun()                      {}
func (owner) Log(accesslog.Record, error) {}
func (o owner) Done(relay.Result)         { o.done() }

// Go 1.26.6 left the deadline for the first header on an HTTP/2 connection: https://go.dev/issue/80876.
func TestAnHTTP2ConnectionOutlivesTheHeaderTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewServer(slog.New(slog.DiscardHandler), budget.New(), nil)
		s.Configure(Settings{HeaderTimeout: time.Second, IdleTimeout: time.Hour})
		ours, theirs := net.Pipe()
		defer theirs.Close()
		ended := make(chan struct{})
		s.Serve(Client{Conn: ours, HTTP2: true, Counters: new(relay.Counters), Owner: owner{done: func() { close(ended) }}})
		transport := &http.Transport{
			Protocols:   new(http.Protocols),
			DialContext: func(context.Context, string, string) (net.Conn, error) { return theirs, nil },
		}
		transport.Protocols.SetUnencryptedHTTP2(true)
		response, err := transport.RoundTrip(must.Value(http.NewRequest(http.MethodGet, "http://app/", nil))(t))
		must.Succeed(t, err)
		response.Body.Close()

		select {
		case <-ended:
			t.Error("the connection ended before its idle timeout")
		case <-time.After(time.Minute):
		}
	})
}
