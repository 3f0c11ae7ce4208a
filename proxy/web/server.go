package web

import (
	"context"
	"log"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/internal/panics"
	"github.com/mqedge/mqedge/proxy/budget"
)

// MaxHead is how many bytes the head of a request may have, less what net/http adds.
const MaxHead = 64 << 10

// Settings of a [Server]. They apply to all later requests, also on connections that exist already. The timeouts apply
// to later connections.
type Settings struct {
	HeaderTimeout time.Duration // until the head of a request is complete
	IdleTimeout   time.Duration // between requests, and for a body or an upgraded connection that stops

	HealthPath string      // where load balancers ask for the health; "" = nowhere
	Ready      func() bool // the answer to them
	// Challenge returns the answer to a CA that asks for a token; nil = none.
	Challenge func(token string) (answer string, ok bool)
}

// Server answers the requests of a listener.
type Server struct {
	budget   *budget.Budget
	guard    *panics.Guard
	errors   *log.Logger // for net/http, which reports mistakes of clients
	current  atomic.Pointer[serving]
	requests [6]atomic.Uint64 // by the first digit of the status
}

// serving is what depends on the settings.
type serving struct {
	Settings
	http1 *http.Server
}

// isHealthCheck is true for all requests for the path but the handshake of a WebSocket, which may have the same path.
func (s *Settings) isHealthCheck(r *http.Request) bool {
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions:
		return s.HealthPath != "" && r.URL.Path == s.HealthPath && (r.Header.Get("Upgrade") == "" || r.Header.Get("Sec-WebSocket-Key") == "")
	}
	return false
}

// NewServer returns a server without settings. It must not get connections before [Server.Configure].
func NewServer(logger *slog.Logger, b *budget.Budget, guard *panics.Guard) *Server {
	return &Server{budget: b, guard: guard, errors: slog.NewLogLogger(logger.Handler(), slog.LevelDebug)}
}

// Configure replaces the settings.
func (s *Server) Configure(settings Settings) {
	now := &serving{settings, s.newHTTP(&settings)}
	now.http1.Protocols.SetHTTP1(true)
	s.current.Store(now)
}

// newHTTP2 returns a server for one connection, which its Shutdown ends gracefully.
func (s *Server) newHTTP2(settings *Settings) *http.Server {
	server := s.newHTTP(settings)
	server.Protocols.SetUnencryptedHTTP2(true) // net/http does not see the TLS under the connections that it gets
	server.HTTP2 = &http.HTTP2Config{
		SendPingTimeout: settings.IdleTimeout, WriteByteTimeout: settings.IdleTimeout,
		MaxConcurrentStreams: maxStreams, MaxReadFrameSize: maxFrameSize, MaxReceiveBufferPerConnection: receiveWindow, MaxReceiveBufferPerStream: receiveWindow,
	}
	return server
}

func (s *Server) newHTTP(settings *Settings) *http.Server {
	return &http.Server{
		Handler: s, Protocols: new(http.Protocols), MaxHeaderBytes: MaxHead, DisableGeneralOptionsHandler: true,
		ReadHeaderTimeout: settings.HeaderTimeout, IdleTimeout: settings.IdleTimeout,
		ErrorLog:  s.errors,
		ConnState: func(c net.Conn, state http.ConnState) { c.(*wire).changed(state) },
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, connKey{}, c.(*wire).of)
		},
	}
}

// Serve answers the requests on a connection until it ends. It does not block.
func (s *Server) Serve(client Client) *Conn {
	now := s.current.Load()
	c := &Conn{client: client, server: s, idleTimeout: now.IdleTimeout}
	c.users.Store(1)
	server := now.http1
	if client.HTTP2 {
		server = s.newHTTP2(&now.Settings)
		c.http2, c.uploads = server, newUploads(s.budget)
		c.frames, c.streams = newFrameWatcher(c.rejected, c.uploads.granted), newStreamGate(c.uploads)
		c.firstRequest.Store(time.AfterFunc(now.HeaderTimeout, c.noFirstRequest))
	}
	l := &single{&wire{client.Conn, c}}
	go func() {
		server.Serve(l)
		if l.conn != nil { // it was closed before
			c.hangUp()
		}
	}()
	return c
}

// Count counts a request that was answered with a status.
func (s *Server) Count(status int) {
	if digit := status / 100; digit < len(s.requests) {
		s.requests[digit].Add(1)
	}
}

// Requests returns how many requests were answered with a status that begins with each digit.
func (s *Server) Requests() (byDigit [6]uint64) {
	for i := range s.requests {
		byDigit[i] = s.requests[i].Load()
	}
	return byDigit
}

type connKey struct{}

// single is a listener with one connection. net/http serves it, and stops accepting.
type single struct{ conn *wire }

func (l *single) Accept() (net.Conn, error) {
	if c := l.conn; c != nil {
		l.conn = nil
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l *single) Close() error   { return nil }
func (l *single) Addr() net.Addr { return nil }
