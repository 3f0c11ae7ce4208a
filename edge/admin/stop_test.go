package admin

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// stopResult is what [Client.Stop] returns.
type stopResult struct {
	sawExit bool
	err     error
}

func beginStop(ctx context.Context, c *Client) <-chan stopResult {
	result := make(chan stopResult, 1)
	go func() {
		sawExit, err := c.Stop(ctx, func(int) {})
		result <- stopResult{sawExit, err}
	}()
	return result
}

// exitingListener remembers its connections, so that a test can close them as the exit of a process does.
type exitingListener struct {
	net.Listener
	accepted chan net.Conn
}

func (l exitingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err == nil {
		l.accepted <- c
	}
	return c, err
}

func (l exitingListener) exit() {
	for len(l.accepted) > 0 {
		(<-l.accepted).Close()
	}
}

func TestStopWaitsForTheExitAfterTheAdminServerHasEnded(t *testing.T) {
	p := &process{stopping: make(chan struct{})}
	l := exitingListener{testport.Listen(t), make(chan net.Conn, 1000)}
	s := New(Options{Source: p, Control: p, Gatherer: prometheus.NewRegistry(), Logger: slog.New(slog.DiscardHandler)})
	s.grace = time.Hour
	serving, shutDown := context.WithCancel(t.Context())
	defer shutDown()
	served := make(chan error, 1)
	go func() { served <- s.Serve(serving, l) }()
	result := beginStop(t.Context(), NewClient(l.Addr().String()))
	<-p.stopping
	shutDown()
	must.Succeed(t, <-served)

	// Another server at the address counts the client's further requests.
	var requests atomic.Int32
	next := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		requests.Add(1)
		panic(http.ErrAbortHandler)
	})}
	go next.Serve(testport.ListenAt(t, l.Addr().String()))
	defer next.Close()
	testwait.Until(t, "the client has polled twice, or returned", func() bool { return requests.Load() >= 2 || len(result) > 0 })
	if len(result) > 0 {
		t.Fatalf("Stop returned %+v before the exit", <-result)
	}
	l.exit()
	if got := <-result; !got.sawExit || got.err != nil {
		t.Errorf("Stop returned %+v, want the exit", got)
	}
}

func TestStopIsAnsweredAtOnceForOtherClients(t *testing.T) {
	got := ask(t, http.MethodPost, serve(t, &process{}, loopback, ""), stopPath)
	if got.status != http.StatusOK || got.body != `{"stopping":true}`+"\n" {
		t.Errorf("response = %d %q", got.status, got.body)
	}
}

func TestStopPollsIfItsConnectionCannotShowTheExit(t *testing.T) {
	for name, header := range map[string]string{"commit 021041bf or an HTTP proxy": "", "a proxy closes the connection": untilExit} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var polls atomic.Int32
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == stopPath {
					w.Header().Set(untilExitHeader, header)
					w.Header().Set("Connection", "close")
					return
				}
				switch polls.Add(1) {
				case 3: // The process is paused until the request times out.
					<-r.Context().Done()
				case 5:
					panic(http.ErrAbortHandler)
				default:
					fmt.Fprint(w, `{"attention":[]}`)
				}
			}))
			defer server.Close()
			c := NewClient(server.Listener.Addr().String())
			if got := <-beginStop(t.Context(), c); got.sawExit || got.err != nil || polls.Load() != 5 {
				t.Errorf("Stop returned %+v after %d polls, want a closed address after 5", got, polls.Load())
			}
		})
	}
}

func TestStopWaitsForTheNewProcessOfAnUpgradeWithoutStoppingItAgain(t *testing.T) {
	const pollsUntilExit = 3
	var stops, polls atomic.Int32
	newProcessStarted := time.Now()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == stopPath {
			stops.Add(1)
			return
		}
		s := Status{Attention: []Problem{}}
		if isNewProcess := stops.Load() > 0; isNewProcess {
			if polls.Add(1) >= pollsUntilExit {
				panic(http.ErrAbortHandler)
			}
			s.Version.Started, s.Upgrade, s.Reason = newProcessStarted, &upgrade.Report{}, ReasonDraining
		}
		writeJSON(w, http.StatusOK, s)
	}))
	defer server.Close()
	got := <-beginStop(t.Context(), NewClient(server.Listener.Addr().String()))
	if got.err != nil || stops.Load() != 1 || polls.Load() < pollsUntilExit {
		t.Errorf("Stop returned %+v after %d stops and %d polls, want no error after 1 and %d", got, stops.Load(), polls.Load(), pollsUntilExit)
	}
}

func TestStopThatIsInterruptedReportsNoExit(t *testing.T) {
	p := &process{stopping: make(chan struct{})}
	ctx, interrupt := context.WithCancel(t.Context())
	result := beginStop(ctx, NewClient(serve(t, p, loopback, "")))
	<-p.stopping
	interrupt()
	if got := <-result; got.sawExit || got.err == nil {
		t.Errorf("Stop returned %+v, want an error", got)
	}
}
