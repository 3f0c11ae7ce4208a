package web

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// budgetRig is a server with a budget, in front of an application that holds requests for /hold until the test ends.
type budgetRig struct {
	server *Server
	budget *budget.Budget
	pool   *balancer.Pool
	action Action
	lines  chan accesslog.Record
	open   sync.WaitGroup
}

func (r *budgetRig) Decide(*http.Request) Action        { return r.action }
func (r *budgetRig) Begun()                             {}
func (r *budgetRig) Log(line accesslog.Record, _ error) { r.lines <- line }
func (r *budgetRig) Done(relay.Result)                  { r.open.Done() }

func newBudgetRig(t *testing.T, free budget.Amount) *budgetRig {
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/events":
			w.Header().Set("Content-Type", "text/event-stream")
			fallthrough
		case "/hold":
			http.NewResponseController(w).Flush()
			<-r.Context().Done()
		case "/echo":
			c, _, _ := http.NewResponseController(w).Hijack()
			defer c.Close()
			io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
			io.Copy(c, c)
		case "/typed": // The query has the Content-Type, if any, and asks for an informational response first.
			io.Copy(io.Discard, r.Body)
			if r.URL.Query().Has("hints") {
				w.WriteHeader(http.StatusEarlyHints)
			}
			w.Header()["Content-Type"] = r.URL.Query()["type"]
			io.WriteString(w, "<html>")
		case "/header":
			r.Header.Write(w)
		default:
			io.Copy(io.Discard, r.Body)
		}
	}))
	r := &budgetRig{budget: budget.New(), pool: balancer.New("app", balancer.Options{Policy: balancer.RoundRobin}), lines: make(chan accesslog.Record, 1000)}
	r.measure(free)
	r.pool.Update([]balancer.Endpoint{{Addr: app.Listener.Addr().String()}})
	u := NewUpstream(r.pool)
	u.Configure(UpstreamSettings{Dialer: dial.Dialer{Timeout: time.Minute}})
	r.action.Upstream = u
	r.server = NewServer(slog.New(slog.DiscardHandler), r.budget, nil)
	r.server.Configure(Settings{HeaderTimeout: time.Minute, IdleTimeout: time.Minute})
	t.Cleanup(func() {
		r.open.Wait()
		r.awaitHeld(t, "nothing", func(held budget.Amount) bool {
			u.Close()
			return held == budget.Amount{}
		})
		if left := r.measure(free); left != free || r.budget.Stats()[budget.Backlog].Held.Memory != 0 {
			t.Errorf("%+v of %+v are left; %+v", left, free, r.budget.Stats())
		}
		app.Close()
	})
	return r
}

func (r *budgetRig) measure(free budget.Amount) (left budget.Amount) {
	return r.budget.Update(func() budget.Measurement { return budget.Measurement{Free: free} })
}

func (r *budgetRig) awaitHeld(t *testing.T, what string, holds func(budget.Amount) bool) {
	t.Helper()
	ticks, late := time.Tick(time.Millisecond), time.After(time.Minute)
	for !holds(r.budget.Stats()[budget.Request].Held) {
		select {
		case <-ticks:
		case <-late:
			t.Fatalf("requests hold %+v, want %s", r.budget.Stats()[budget.Request].Held, what)
		}
	}
}

// connect returns the client's end of a new connection. It has no buffer, so the server waits for every read.
func (r *budgetRig) connect(t *testing.T, http2 bool) (net.Conn, *Conn) {
	ours, theirs := net.Pipe()
	r.open.Add(1)
	t.Cleanup(func() { theirs.Close() })
	return theirs, r.server.Serve(Client{Conn: ours, HTTP2: http2, Counters: new(relay.Counters), Owner: r})
}

// client returns a client with one connection for HTTP/2, or one for each request of HTTP/1.
func (r *budgetRig) client(t *testing.T, http2 bool) *http.Client {
	var protocols http.Protocols
	protocols.SetHTTP1(!http2)
	protocols.SetUnencryptedHTTP2(http2)
	return &http.Client{Timeout: time.Minute, Transport: &http.Transport{Protocols: &protocols, DialContext: func(context.Context, string, string) (net.Conn, error) {
		c, _ := r.connect(t, http2)
		return c, nil
	}}}
}

// holdUntilRefused returns how many requests are served at a time, and the response to the next one.
func holdUntilRefused(t *testing.T, c *http.Client) (int, *http.Response) {
	t.Helper()
	for n := range 200 {
		response, err := c.Get("http://app/hold")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { response.Body.Close() })
		if response.StatusCode != http.StatusOK {
			return n, response
		}
	}
	t.Fatal("no request was refused")
	return 0, nil
}

func TestRequestsBeyondTheBudgetGet503AndTheEndpointIsNotBlamed(t *testing.T) {
	t.Parallel()
	for name, free := range map[string]budget.Amount{"memory": {Memory: 4 << 20, Files: 1000}, "files": {Memory: 1 << 30, Files: 32}} {
		for _, http2 := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, HTTP/2 %v", name, http2), func(t *testing.T) {
				t.Parallel() // the refusal takes maxBudgetWait
				r := newBudgetRig(t, free)
				served, refusal := holdUntilRefused(t, r.client(t, http2))
				if served < 10 || served > 30 || refusal.StatusCode != 503 || refusal.Header.Get("Retry-After") == "" || refusal.Close == http2 {
					t.Errorf("after %d requests: %+v", served, refusal)
				}
				if line := <-r.lines; line.Status != 503 || line.Reason != reason.LocalLimit || r.budget.Stats()[budget.Request].Refused != 1 {
					t.Errorf("access log: %+v; %+v", line, r.budget.Stats()[budget.Request])
				}
				if e := r.pool.Status().Endpoints[0]; e.FailuresTotal != 0 {
					t.Errorf("the endpoint: %+v", e)
				}
			})
		}
	}
}

func TestAFloodOnOneConnectionLeavesRoomForOtherRequests(t *testing.T) {
	t.Parallel()
	r := newBudgetRig(t, budget.Amount{Memory: 1 << 30, Files: 100})
	holdUntilRefused(t, r.client(t, true))
	if served, _ := holdUntilRefused(t, r.client(t, false)); served == 0 {
		t.Error("another client got nothing")
	}
}

func TestAnIdleConnectionToAnEndpointStaysCharged(t *testing.T) {
	r := newBudgetRig(t, budget.Amount{Memory: 1 << 30, Files: 100})
	response, err := r.client(t, false).Get("http://app/")
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	r.awaitHeld(t, "one connection", func(held budget.Amount) bool { return held == budget.Amount{Memory: endpointMemory, Files: 1} })
}

func TestAnHTTP2ConnectionEndsWhenItsOnlyUploadIsRefused(t *testing.T) {
	r := newBudgetRig(t, budget.Amount{})
	response, err := r.client(t, true).Post("http://app/", "text/plain", strings.NewReader("x"))
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if response.StatusCode != 503 {
		t.Errorf("got %s", response.Status)
	}
	r.open.Wait()
}

func TestALargeHeadThatDoesNotFitIsRefusedBeforeItIsComplete(t *testing.T) {
	r := newBudgetRig(t, budget.Amount{Memory: 100 << 10})
	c, _ := r.connect(t, false)
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() { io.WriteString(c, "GET / HTTP/1.1\r\nHost: app\r\nCookie: "+strings.Repeat("x", 60<<10)) })
	response, err := http.ReadResponse(bufio.NewReader(c), nil)
	if line := <-r.lines; line.Reason != reason.LocalLimit {
		t.Errorf("access log: %+v", line)
	}
	if err == nil && response.StatusCode != 503 { // on a busy host the response may be given up
		t.Errorf("got %s", response.Status)
	}
}

// get writes a request on a stream.
func get(frames *http2.Framer, stream uint32) {
	const getHTTPRoot = "\x82\x86\x84" // from the static table of RFC 7541
	frames.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: []byte(getHTTPRoot), EndHeaders: true, EndStream: true})
}

func TestAnHTTP2ClientThatDoesNotReadItsRefusalsIsNotReadEither(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &budgetRig{budget: budget.New(), lines: make(chan accesslog.Record, maxStreams)}
		r.budget.Update(func() budget.Measurement { return budget.Measurement{} })
		r.server = NewServer(slog.New(slog.DiscardHandler), r.budget, nil)
		r.server.Configure(Settings{HeaderTimeout: time.Minute, IdleTimeout: time.Minute})
		c, _ := r.connect(t, true)
		go func() {
			io.WriteString(c, http2.ClientPreface)
			frames := http2.NewFramer(c, nil)
			frames.WriteSettings()
			for i := range uint32(maxStreams) {
				get(frames, 1+2*i)
			}
		}()
		time.Sleep(30 * time.Second)
		if n := len(r.lines); n != maxUncharged {
			t.Errorf("%d handlers wait for the client", n)
		}
		go io.Copy(io.Discard, c)
		synctest.Wait()
		if n := len(r.lines); n != maxStreams {
			t.Errorf("%d of %d requests were answered once the client read", n, maxStreams)
		}
		c.Close()
		r.open.Wait()
	})
}

func TestRequestsThatGetNoHandlerDoNotBlockAnHTTP2Connection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var input bytes.Buffer
		input.WriteString(http2.ClientPreface)
		frames := http2.NewFramer(&input, nil)
		for i := range uint32(2*maxUncharged + 1) {
			get(frames, 1+2*i)
			frames.WriteData(1+2*i, false, make([]byte, 20))
			get(frames, 1+2*i) // trailers are no request
		}
		g, began := newStreamGate(newUploads(budget.New())), time.Now()
		for input.Len() > 0 {
			g.throttle(input.Next(7))
		}
		if took := time.Since(began); took != 2*handlerDelay {
			t.Errorf("they took %v", took)
		}
	})
}

func TestAnOwnResponseThatWaitsForAWindowStaysCharged(t *testing.T) {
	r := newBudgetRig(t, budget.Amount{Memory: 2 << 20})
	r.action = Action{Refusal: &Failure{Status: http.StatusNotFound, Reason: "no_route"}}
	c, _ := r.connect(t, true)
	go io.Copy(io.Discard, c) // ends with the connection
	io.WriteString(c, http2.ClientPreface)
	frames := http2.NewFramer(c, nil)
	frames.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize})
	status := 0
	for stream := uint32(1); status != 503 && stream < 100; stream += 2 {
		get(frames, stream)
		status = (<-r.lines).Status
	}
	if status != 503 {
		t.Error("responses pile up for a client that grants no window")
	}
}
