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

// MaxHead is the size limit for the head of a request, in bytes. net/http allows a little more.
const MaxHead = 64 << 10

// Settings configure a [Server]. New timeouts apply only to later connections. The other settings apply to all later requests.
type Settings struct {
	HeaderTimeout time.Duration // until the head of a request is complete
	IdleTimeout   time.Duration // between requests, and for a body or a WebSocket without progress

	HealthPath string      // The path of load balancers' health checks, or "" for none.
	Ready      func() bool // Decides whether a health check passes.
	// Challenge returns the response to an ACME HTTP-01 challenge. It may be nil.
	Challenge func(token string) (answer string, ok bool)
}

// Server serves the HTTP requests of one listener with net/http. It gets each accepted connection through [Server.Serve].
type Server struct {
	budget   *budget.Budget
	guard    *panics.Guard
	errorLog *log.Logger // for net/http, which reports mistakes of clients
	current  atomic.Pointer[activeSettings]
	requests [6]atomic.Uint64 // by the first digit of the status
}

// activeSettings are the settings, with the net/http server for HTTP/1 that was made from them.
type activeSettings struct {
	Settings
	http1 *http.Server
}

// isHealthCheck reports whether r asks for HealthPath. A WebSocket handshake may have the same path, and does not count.
func (s *Settings) isHealthCheck(r *http.Request) bool {
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions:
		return s.HealthPath != "" && r.URL.Path == s.HealthPath && (r.Header.Get("Upgrade") == "" || r.Header.Get("Sec-WebSocket-Key") == "")
	}
	return false
}

// NewServer returns a server without settings. It must not get connections before [Server.Configure].
func NewServer(logger *slog.Logger, b *budget.Budget, guard *panics.Guard) *Server {
	return &Server{budget: b, guard: guard, errorLog: slog.NewLogLogger(logger.Handler(), slog.LevelDebug)}
}

// Configure replaces the settings.
func (s *Server) Configure(settings Settings) {
	current := &activeSettings{settings, s.newHTTP(&settings)}
	current.http1.Protocols.SetHTTP1(true)
	s.current.Store(current)
}

// newHTTP2 returns a server for a single connection, so that its Shutdown can end just that connection gracefully.
func (s *Server) newHTTP2(settings *Settings) *http.Server {
	server := s.newHTTP(settings)
	server.Protocols.SetUnencryptedHTTP2(true) // TLS is terminated before net/http gets the connection.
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
		ErrorLog:  s.errorLog,
		ConnState: func(c net.Conn, state http.ConnState) { c.(*wire).stateChanged(state) },
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, connKey{}, c.(*wire).parent)
		},
	}
}

// Serve starts to serve the requests on a connection, and returns at once.
func (s *Server) Serve(client Client) *Conn {
	current := s.current.Load()
	c := &Conn{client: client, server: s, idleTimeout: current.IdleTimeout}
	c.refs.Store(1) // Held until the connection closes.
	server := current.http1
	if client.HTTP2 {
		server = s.newHTTP2(&current.Settings)
		c.http2 = server
		// These watch the frames, to limit the connection's memory and to log rejected requests.
		c.uploads = newUploads(s.budget)
		c.frameWatcher = newFrameWatcher(c.rejected, c.uploads.releaseConsumed)
		c.streamGate = newStreamGate(c.uploads)
		c.firstRequestTimer.Store(time.AfterFunc(current.HeaderTimeout, c.noFirstRequest))
	}
	l := &singleListener{&wire{client.Conn, c}}
	go func() {
		server.Serve(l)
		if l.conn != nil { // The server was shut down before it accepted the connection.
			c.closeNow()
		}
	}()
	return c
}

// Count adds a response to [Server.Requests]. Package proxy calls it for requests that it refuses before Serve.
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

// singleListener accepts one connection, and then fails. That makes net/http's Serve return, while the connection is still served.
type singleListener struct{ conn *wire }

func (l *singleListener) Accept() (net.Conn, error) {
	if c := l.conn; c != nil {
		l.conn = nil
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l *singleListener) Close() error   { return nil }
func (l *singleListener) Addr() net.Addr { return nil }
