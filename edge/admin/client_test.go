package admin

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/group"
)

func TestTheClientReadsWhatTheServerSays(t *testing.T) {
	p := &process{}
	c := NewClient(serve(t, p, loopback, ""))
	ctx := context.Background()
	s, err := c.Status(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if !s.Ready || s.Version.Version != "1.2.3" || len(s.Listeners) != 1 || s.Listeners[0].Refused["rate"] != 3 ||
		len(s.Upstreams) != 2 || s.Upstreams[0].Endpoints[0].Address != "10.0.0.1:1883" || s.Time.IsZero() {
		t.Errorf("got %+v", s)
	}
	if err := c.Health(ctx); err != nil {
		t.Error(err)
	}
	if err := c.Live(ctx); err != nil {
		t.Error(err)
	}
}

func TestAProcessThatDrainsIsUnhealthyAndHasAStatus(t *testing.T) {
	c := NewClient(serve(t, &process{notReady: "draining"}, loopback, ""))
	err := c.Health(context.Background())
	var not *NotReadyError
	if !errors.As(err, &not) || err.Error() != "not ready: draining" {
		t.Errorf("got %v", err)
	}
	if err := c.Live(context.Background()); err != nil {
		t.Errorf("it drains, and is alive all the same: %v", err)
	}
	s, err := c.Status(context.Background())
	if err != nil || s.Ready || s.Reason != "draining" {
		t.Errorf("got %+v, %v", s, err)
	}
}

func TestTheClientSendsItsToken(t *testing.T) {
	tokenFile := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(tokenFile, []byte("s3cret"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := NewClient(serve(t, &process{}, anywhere, tokenFile))
	if _, err := c.Drain(context.Background(), intent.Target{Host: "10.0.0.1"}, Drain{}); err == nil || !strings.Contains(err.Error(), "--token-file") {
		t.Errorf("without: %v", err)
	}
	c.Token = "s3cret"
	if _, err := c.Drain(context.Background(), intent.Target{Host: "10.0.0.1"}, Drain{}); err != nil {
		t.Error(err)
	}
}

func TestAnAddressThatDoesNotAnswerIsNamedWithWhatToCheck(t *testing.T) {
	addr := testport.Reserve(t)
	other := httptest.NewServer(http.NotFoundHandler())
	defer other.Close()
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("<html>")) }))
	defer web.Close()
	silent, err := net.Listen("tcp", loopback)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = silent.Close() }()

	ctx := t.Context()
	short, cancelShort := context.WithTimeout(ctx, 20*time.Millisecond)
	defer cancelShort()
	for _, test := range []struct {
		ctx        context.Context
		addr, want string
	}{
		{ctx, addr, "no answer from " + addr + ": connection refused: is mqedge running, and is this its admin.bind address?"},
		{short, silent.Addr().String(), "no answer from " + silent.Addr().String() + ": timed out: is mqedge running"},
		{ctx, strings.TrimPrefix(other.URL, "http://"), "answered 404 to GET /api/v1/"},
		{ctx, strings.TrimPrefix(web.URL, "http://"), "cannot be decoded"},
		{ctx, "a b", `"a b" is not a valid admin address: write host:port`},
	} {
		_, err := NewClient(test.addr).Status(test.ctx)
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s\n got %v\nwant %s", test.addr, err, test.want)
		}
	}
}

// The server stands in for an edge whose disk stalls. It responds to the commands only after a later status request has timed out.
func TestACommandWaitsLongerThanAStatusRequest(t *testing.T) {
	t.Parallel()
	var received atomic.Int32
	stalled, endStall := context.WithCancel(t.Context())
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		received.Add(1)
		<-stalled.Done()
		writeJSON(w, http.StatusOK, struct{}{})
	}))
	defer s.Close()
	defer endStall()
	c := NewClient(s.Listener.Addr().String())

	var commands sync.WaitGroup
	commands.Go(func() {
		if _, err := c.Drain(t.Context(), intent.Target{Host: "10.0.0.1"}, Drain{}); err != nil {
			t.Errorf("the drain has failed: %v", err)
		}
	})
	commands.Go(func() {
		if err := c.Unblock(t.Context(), group.Filter{ClientID: "dev-7"}); err != nil {
			t.Errorf("the unblock has failed: %v", err)
		}
	})
	testwait.Until(t, "the server has both commands", func() bool { return received.Load() == 2 })
	if _, err := c.Status(t.Context()); err == nil || !strings.Contains(err.Error(), "timed out") {
		t.Errorf("the status request has returned %v, want a timeout", err)
	}
	endStall()
	commands.Wait()
}

func TestACommandThatTimesOutMayTakeEffectOnlyIfItWasSent(t *testing.T) {
	c := NewClient("127.0.0.1:9901")
	for want, cause := range map[string]error{
		"timed out: the command may still take effect": context.DeadlineExceeded,
		"timed out: is mqedge running":                 &net.OpError{Op: "dial", Err: context.DeadlineExceeded},
	} {
		err := c.transportError(http.MethodPost, &url.Error{Op: "Post", Err: cause})
		if _, unanswered := errors.AsType[*UnansweredError](err); !unanswered || !strings.Contains(err.Error(), want) {
			t.Errorf("the error for %q is the %T %q, want an UnansweredError with %q", cause, err, err, want)
		}
	}
}

func TestTheBindOfAServerIsAnAddressForAClient(t *testing.T) {
	for bind, want := range map[string]string{
		"127.0.0.1:9901": "127.0.0.1:9901", ":9901": "127.0.0.1:9901", "0.0.0.0:9901": "127.0.0.1:9901", "[::]:9901": "127.0.0.1:9901",
		"edge.example.com:9901": "edge.example.com:9901", "nonsense": "nonsense",
	} {
		if got := dialable(bind); got != want {
			t.Errorf("%s: %s, want %s", bind, got, want)
		}
	}
}

func TestWhatAServerSaysIsWrongHasNoPowerOverTheTerminal(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/readyz" {
			writeText(w, http.StatusServiceUnavailable, "\x1b]0;owned\a\n")
			return
		}
		writeJSON(w, http.StatusUnprocessableEntity, map[string]any{"error": "no\x1b[2J", "problems": []string{"one\x1b[31m", "two\u009b1m"}})
	}))
	defer s.Close()
	c := NewClient(s.Listener.Addr().String())
	if _, err := c.Reload(t.Context()); err == nil || err.Error() != "no?[2J\none?[31m\ntwo?1m" {
		t.Errorf("%q", err)
	}
	if err := c.Health(t.Context()); err == nil || err.Error() != "not ready: ?]0;owned?" {
		t.Errorf("%q", err)
	}
}
