package proxy

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/refused"
)

// dialHTTP2 returns a client that writes frames by hand. It discards what it receives, and grants no window.
func (r *webRig) dialHTTP2(t *testing.T) *http2.Framer {
	t.Helper()
	config := clientTLS(t)
	config.NextProtos = []string{"h2"}
	c := tlsClient(t, r.dial(t), config)
	send(t, c, []byte(http2Preface))
	go io.Copy(io.Discard, c) // ends when the test closes the connection
	frames := http2.NewFramer(c, nil)
	must.Succeed(t, frames.WriteSettings())
	return frames
}

func settingsForHTTP2(t *testing.T) *Settings {
	s := settings(HTTP)
	s.TLS = serverTLS(t)
	s.TLS.NextProtos = []string{"h2", "http/1.1"}
	return s
}

// writeRequest writes the head of a request on stream 1. fields are names and values in turn.
func writeRequest(t *testing.T, frames *http2.Framer, method, path string, fields ...string) {
	t.Helper()
	var block bytes.Buffer
	e := hpack.NewEncoder(&block)
	fields = append([]string{":method", method, ":scheme", "https", ":authority", "app", ":path", path}, fields...)
	for i := 0; i < len(fields); i += 2 {
		must.Succeed(t, e.WriteField(hpack.HeaderField{Name: fields[i], Value: fields[i+1]}))
	}
	must.Succeed(t, frames.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block.Bytes(), EndHeaders: true, EndStream: method == "GET"}))
}

// wantRejected waits for the last of n lines in the access log.
func (r *rig) wantRejected(t *testing.T, n, status int, reason string) {
	t.Helper()
	if got := r.lines(t, n)[n-1]; got.Status != status || got.Reason != reason {
		t.Errorf("access log: %+v, want %d %s", got, status, reason)
	}
	if got := r.Refused(refused.Filter{}); len(got) != 1 || got[0].Reason != reason || got[0].Count != 1 {
		t.Errorf("refused: %+v", got)
	}
}

func TestRequestsThatNetHTTPRejectsAreReported(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		request string
		status  int
		reason  string
	}{
		"no host":     {"GET / HTTP/1.1\r\n\r\n", 400, "bad_request"},
		"no HTTP":     {"hello\r\n", 400, "bad_request"},
		"too large":   {"GET / HTTP/1.1\r\nHost: a\r\nX: " + strings.Repeat("a", 80<<10) + "\r\n\r\n", 431, "bad_request"},
		"expectation": {"GET / HTTP/1.1\r\nHost: a\r\nExpect: more\r\n\r\n", 417, "bad_request"},
		"coding":      {"POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: gzip\r\n\r\n", 501, "bad_request"},
		"incomplete":  {"GET / HTTP/1.1\r\nHo", 408, "client_timeout"},
	} {
		for before := range 2 { // requests on the same connection
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				s := settings(HTTP)
				if c.status == 408 {
					s.HandshakeTimeout = 2 * time.Second
				}
				r := newWebRig(t, s, application(t, func(http.ResponseWriter, *http.Request) {}))
				client := r.dial(t)
				if before > 0 {
					exchangeRaw(t, client, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
					r.lines(t, 1)
				}
				client.Write([]byte(c.request)) // fails if the request is rejected early
				r.wantRejected(t, before+1, c.status, c.reason)
			})
		}
	}
}

func TestHTTP2RequestsThatNetHTTPRejectsAreReported(t *testing.T) {
	t.Parallel()
	large := strings.Repeat("a", 4000) // once in the table of HPACK, it takes one byte each time
	var many []string
	for range 20 {
		many = append(many, "x", large)
	}
	for name, c := range map[string]struct {
		path   string
		fields []string
		status int
	}{
		"field of HTTP/1": {"/", []string{"connection", "close"}, 400},
		"upper case":      {"/", []string{"Accept", "a"}, 400},
		"no path":         {"", nil, 400},
		"too large":       {"/", many, 431},
	} {
		t.Run(name, func(t *testing.T) {
			r := newWebRig(t, settingsForHTTP2(t), testport.Reserve(t))
			writeRequest(t, r.dialHTTP2(t), "GET", c.path, c.fields...)
			r.wantRejected(t, 1, c.status, "bad_request")
		})
	}
	t.Run("but not a status of the application", func(t *testing.T) {
		r := newWebRig(t, settingsForHTTP2(t), application(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(400) }))
		r.do(t, "GET", "/", "")
		if got := r.Refused(refused.Filter{}); len(got) != 0 {
			t.Errorf("refused: %+v", got)
		}
	})
}

// stallingEndpoint reads the beginning of a request, writes a response with write, and then neither reads nor writes.
func stallingEndpoint(t *testing.T, write func(net.Conn)) string {
	t.Helper()
	ended := make(chan struct{})
	addr := application(t, func(w http.ResponseWriter, _ *http.Request) {
		c, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer c.Close()
		write(c)
		<-ended
	})
	t.Cleanup(func() { close(ended) })
	return addr
}

// silence is a body of which nothing comes until a context ends.
type silence struct{ context.Context }

func (s silence) Read([]byte) (int, error) {
	<-s.Done()
	return 0, s.Err()
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { return len(p), nil }

func TestABodyThatStallsEndsAfterTheIdleTimeout(t *testing.T) {
	t.Parallel()
	const head = "HTTP/1.1 200 OK\r\nContent-Length: 1000000000000\r\n\r\n"
	for name, c := range map[string]struct {
		upload   io.Reader
		endpoint func(net.Conn)
		status   int
		reason   string
	}{
		"the client stops sending":   {silence{t.Context()}, func(net.Conn) {}, 408, "client_timeout"},
		"the endpoint stops reading": {zeros{}, func(net.Conn) {}, 504, "upstream_timeout"},
		"the endpoint stops sending": {nil, func(c net.Conn) { io.WriteString(c, head+"a") }, 200, "upstream_timeout"},
	} {
		for _, protocol := range []string{"http/1.1", "h2"} {
			t.Run(name+" "+protocol, func(t *testing.T) {
				t.Parallel()
				s := settingsForHTTP2(t)
				s.IdleTimeout, s.TLS.NextProtos = 2*time.Second, []string{protocol}
				r := newWebRig(t, s, stallingEndpoint(t, c.endpoint))
				request, err := http.NewRequestWithContext(t.Context(), "POST", r.url, c.upload)
				must.Succeed(t, err)
				go func() { // ends with the test; an HTTP/1 client may not read the response while it sends
					if response, err := r.client.Do(request); err == nil {
						io.Copy(io.Discard, response.Body)
						response.Body.Close()
					}
				}()
				if got := r.lines(t, 1)[0]; got.Status != c.status || got.Reason != c.reason {
					t.Errorf("access log: %+v", got)
				}
			})
		}
	}
	t.Run("the client grants no window", func(t *testing.T) {
		t.Parallel()
		s := settingsForHTTP2(t)
		s.IdleTimeout = 2 * time.Second
		r := newWebRig(t, s, stallingEndpoint(t, func(c net.Conn) { io.Copy(c, io.MultiReader(strings.NewReader(head), zeros{})) }))
		writeRequest(t, r.dialHTTP2(t), "GET", "/")
		if got := r.lines(t, 1)[0]; got.Reason != "client_timeout" {
			t.Errorf("access log: %+v", got)
		}
	})
}

func TestAConnectionIsHalfOpenUntilItsFirstRequest(t *testing.T) {
	t.Parallel()
	for p, first := range map[Protocol]string{HTTP: "GET / HTTP/1.1\r\nHost: a\r\n\r\n", GRPC: http2Preface} {
		s := settings(p)
		s.MaxHalfOpen, s.Route.Calls = 1, newCallers()
		r := newRig(t, s)
		slow := r.dial(t)
		send(t, slow, []byte(first[:10]))
		testwait.Until(t, "a half-open connection", func() bool { return r.Stats().HalfOpen == 1 })
		receiveEnd(t, r.dial(t))
		r.wantRefused(t, "max_half_open", 503)
		send(t, slow, []byte(first[10:]))
		testwait.Until(t, "a served connection", func() bool { return r.Stats().Protocols[string(p)] == 1 && r.Stats().HalfOpen == 0 })
	}
}
