package web

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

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
