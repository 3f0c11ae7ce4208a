package web

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/panics"
	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/ws"
)

// exchange is the state of one HTTP request and its response. It wraps the ResponseWriter of net/http, so that it sees the status, the size
// and the progress of the response, whether an endpoint or mqedge itself responds.
type exchange struct {
	http.ResponseWriter
	conn     *Conn
	request  *http.Request
	settings *activeSettings
	body     body
	began    time.Time

	charged                              int64       // The memory that the request has charged to the budget, in bytes.
	manyParallel                         bool        // The connection had many requests in progress, so this one gets less of the budget.
	bodyReservation, responseReservation reservation // For buffers that do not show in the measured memory until they are filled.

	stall    stall         // Times out a body or a response that makes no progress.
	client   access.Client // Zero until the access decision is made.
	outgoing access.Outgoing

	status         int // The status that was sent to the client, or 0 before that.
	bytesSent      uint64
	reason         string // The reason for the access log, or "" if an endpoint has responded.
	err            error  // The details of reason, for operators.
	attempts       []accesslog.Attempt
	endpoint       *endpointConn   // The connection that the last attempt used.
	lease          *balancer.Lease // The lease of the endpoint that the last attempt used.
	response       io.ReadCloser   // The body of the endpoint's response, or nil. Closing it ends the lease.
	answeredIn     time.Duration   // The time until the head of the endpoint's response arrived.
	bytesAtUpgrade [2]uint64       // Bytes received and sent when the connection became a WebSocket.
	upgraded       bool
	duplex         bool // The request body may still be read while the response is sent.
	flushWrites    bool // Write has to flush, because ReverseProxy does not.
	passedOn       bool // The connection has left the HTTP server, for example as MQTT over WebSocket.
}

type exchangeKey struct{}

// ServeHTTP implements [http.Handler]. It forwards the request to an endpoint or responds itself, and then logs the request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	conn := r.Context().Value(connKey{}).(*Conn)
	if !conn.beginRequest() {
		panic(http.ErrAbortHandler)
	}
	defer func() { s.abortAfter(recover()) }()
	defer conn.unref() // Undoes beginRequest.
	conn.endWaitForFirstRequest()
	x := &exchange{ResponseWriter: w, conn: conn, request: r, settings: s.current.Load(), began: time.Now()}
	x.body = body{ReadCloser: r.Body, exchange: x}
	conn.streamGate.handlerStarted()
	defer x.release()
	defer func() { x.end(recover()) }()
	x.handle()
}

// abortAfter reports a panic that has happened while a request was ending, for example in [exchange.end], and aborts the response. net/http
// would mention that panic only at the debug level. panicValue is the result of recover.
func (s *Server) abortAfter(panicValue any) {
	if panicValue == nil {
		return
	}
	if panicValue != http.ErrAbortHandler {
		s.guard.Report(requestPanicLabel, panicValue)
	}
	panic(http.ErrAbortHandler)
}

// end finishes and logs the request when the handler returns or panics. panicValue is the result of recover.
func (x *exchange) end(panicValue any) {
	if x.passedOn {
		return
	}
	if panicValue != nil && panicValue != http.ErrAbortHandler {
		x.conn.server.guard.Report(requestPanicLabel, panicValue)
		x.reason, x.err = reason.InternalError, panics.ErrRecovered
		x.abandonEndpoint()
	}
	if panicValue != nil && x.reason == "" {
		x.recordAbortReason()
	}
	if !x.upgraded {
		x.limitCleanup()
		// If the client may still be sending the body, the close must linger; see wire.Close.
		x.conn.mustLinger.Store(panicValue == nil && !x.conn.client.HTTP2 && x.body.unfinished() && x.reason != reason.ClientTimeout)
	}
	x.log()
	if panicValue != nil {
		panic(http.ErrAbortHandler) // Abort, so that the client does not take a partial response for a complete response.
	}
	x.flushOwnResponse()
}

// limitCleanup sets deadlines for the work that net/http does after the handler has returned, because a client could delay that work
// forever. With HTTP/1, net/http reads the rest of the request body, which may never come. With HTTP/2, net/http still has to send a
// response that mqedge has made itself, and the client may never grant the flow control window for it.
func (x *exchange) limitCleanup() {
	control, until := http.NewResponseController(x.ResponseWriter), time.Now().Add(x.conn.idleTimeout)
	switch {
	case x.conn.client.HTTP2 && x.reason != "":
		control.SetWriteDeadline(until)
	case !x.conn.client.HTTP2 && x.body.unfinished() && x.body.readErr.Load() == nil:
		control.SetReadDeadline(until)
		// The Transport may still be blocked in Body.Read. net/http interrupts that read, and clears the deadline as it does so. So a timer
		// closes the connection, which ends after this response in any case.
		if x.duplex {
			x.conn.closeAfter(min(x.conn.idleTimeout, relay.MaxLinger))
		}
	}
}

// handle gets the access decision and forwards the request. mqedge responds itself to health checks, ACME challenges, and requests that it
// refuses or redirects.
func (x *exchange) handle() {
	r := x.request
	dropUpgradeOffers(r.Header)
	completeUpgrade(r.Header)
	if x.settings.isHealthCheck(r) {
		x.answerHealthCheck()
		return
	}
	if x.answerChallenge() {
		return
	}
	action := x.conn.client.Owner.Decide(r) // Asks the code that accepted the connection.
	if x.client, x.outgoing = action.Client, action.Outgoing; action.Release != nil {
		defer action.Release()
	}
	switch target := Target(r); {
	case action.Take == nil && !x.charge(): // With Take, another protocol takes the connection instead.
		x.refuseForBudget()
	case action.Refusal != nil:
		x.refuse(*action.Refusal)
	case r.Method == http.MethodConnect:
		x.refuse(Failure{http.StatusMethodNotAllowed, reason.BadRequest, "the CONNECT method is not supported", nil})
	case !strings.HasPrefix(target, "/") && (target != "*" || r.Method != http.MethodOptions):
		x.refuse(Failure{http.StatusBadRequest, reason.BadRequest, errTarget.Error(), errTarget})
	case action.Take != nil:
		x.passOn(action.Take)
	case action.Redirect == ToSamePort:
		x.redirect(r.Host)
	case action.Redirect == ToTLSPort:
		x.redirect(withPort(r.Host, action.RedirectPort))
	case action.Outgoing.AddSlash != "" && r.Header.Get("Upgrade") == "": // WebSocket clients do not follow redirects.
		x.redirectToTrailingSlash(action.Outgoing.AddSlash) // AddSlash is a URL.
	default:
		x.forward(action.Upstream)
	}
}

// dropUpgradeOffers removes every protocol except WebSocket from the Upgrade header. If the endpoint accepted an upgrade to h2c or TLS, the
// client could send further requests through that tunnel without an access decision. The Connection header needs no change here, because
// ReverseProxy removes its tokens.
func dropUpgradeOffers(h http.Header) {
	delete(h, "Http2-Settings")
	if httpguts.HeaderValuesContainsToken(h["Upgrade"], "websocket") {
		h.Set("Upgrade", "websocket")
	} else {
		delete(h, "Upgrade")
	}
}

// completeUpgrade adds Upgrade to the Connection header of a WebSocket handshake. ReverseProxy forwards an upgrade only with that token,
// and an nginx in front sends "Connection: close" by default.
func completeUpgrade(h http.Header) {
	isHandshake := h.Get("Upgrade") != "" && h.Get("Sec-WebSocket-Key") != ""
	if isHandshake && !httpguts.HeaderValuesContainsToken(h["Connection"], "Upgrade") {
		h.Add("Connection", "Upgrade")
	}
}

// withPort replaces the port of a host, or removes it if port is 0.
func withPort(host string, port int) string {
	if host == "" || port == 0 {
		return withoutPort(host)
	}
	return withoutPort(host) + ":" + strconv.Itoa(port)
}

// withoutPort removes the port of a host, and keeps the brackets of an IPv6 address: [::1]:80 becomes [::1].
func withoutPort(host string) string {
	name, _, err := net.SplitHostPort(host)
	if err != nil {
		return host
	}
	if ip := net.ParseIP(name); ip != nil && ip.To4() == nil {
		return "[" + name + "]"
	}
	return name
}

// redirect sends the client to the same URL with https and this host. Status 308 keeps the method and the body.
func (x *exchange) redirect(host string) {
	if host == "" {
		x.refuse(Failure{http.StatusBadRequest, reason.BadRequest, "the request has no Host header", nil})
		return
	}
	x.sendTo("https://"+host+strings.TrimPrefix(Target(x.request), "*"), http.StatusPermanentRedirect)
}

// redirectToTrailingSlash redirects from /emqx to /emqx/, for example. GET and HEAD get status 301, as with nginx. Other methods get 308,
// because clients may change the method to GET after a 301.
func (x *exchange) redirectToTrailingSlash(location string) {
	status := http.StatusPermanentRedirect
	if x.request.Method == http.MethodGet || x.request.Method == http.MethodHead {
		status = http.StatusMovedPermanently
	}
	x.sendTo(location, status)
}

func (x *exchange) sendTo(location string, status int) {
	x.reason = reason.Redirected
	x.Header().Set("Location", location)
	x.Header().Set("Content-Length", "0")
	x.WriteHeader(status)
}

// answerHealthCheck tells a load balancer whether mqedge is ready. It also closes the connection, because after an upgrade of mqedge a kept
// connection would go on checking the previous process.
func (x *exchange) answerHealthCheck() {
	status := http.StatusOK
	if !x.settings.Ready() {
		status = http.StatusServiceUnavailable
	}
	x.reason = reason.HealthCheck
	x.Header().Set("Connection", "close")
	x.Header().Set("Cache-Control", "no-store")
	x.Header().Set("Content-Length", "0")
	x.WriteHeader(status)
}

// refuse responds with an error of mqedge's own. If the client has gone, refuse aborts the handler instead.
func (x *exchange) refuse(f Failure) {
	x.reason, x.err = f.Reason, f.Err
	if f.Status == statusClientGone {
		x.status = f.Status
		panic(http.ErrAbortHandler)
	}
	text := fmt.Sprintf("%d %s: %s\n", f.Status, http.StatusText(f.Status), f.Text)
	x.Header().Set("Content-Type", "text/plain; charset=utf-8")
	x.Header().Set("Cache-Control", "no-store")
	x.Header().Set("X-Content-Type-Options", "nosniff")
	x.WriteHeader(f.Status)
	io.WriteString(x, text)
}

// recordAbortReason records why a response was not completed after it had begun: it stalled, the client left, or the endpoint broke off.
func (x *exchange) recordAbortReason() {
	switch x.reason = x.stall.reason(); {
	case x.reason != "":
	case x.request.Context().Err() != nil:
		x.reason = reason.ClientGone
	default:
		x.reason = reason.UpstreamReset
	}
}

// WriteHeader implements [http.ResponseWriter]. It records the status, and adds "Connection: close" if the connection ends after this
// response.
func (x *exchange) WriteHeader(status int) {
	if status >= 200 && x.status == 0 {
		x.status = status
		if h := x.Header(); h["Content-Type"] == nil {
			h["Content-Type"] = nil // Without the key, net/http guesses a type from the body.
		}
		x.stall.responding()
		x.conn.frameWatcher.expectHandlerStatus(status) // So that it is not logged as net/http's rejection.
		if !x.conn.client.HTTP2 && x.duplex && x.body.unfinished() {
			// The connection cannot be reused. net/http would read the rest of the body, ignore an error in it, and take the bytes after
			// the error for a new request.
			x.conn.closeAfterResponse()
		}
		if x.conn.mustAnnounceClose() {
			x.Header().Set("Connection", "close")
		}
	}
	x.ResponseWriter.WriteHeader(status)
}

func (x *exchange) Write(p []byte) (int, error) {
	if x.status == 0 {
		x.WriteHeader(http.StatusOK)
	}
	x.stall.begin(writing)
	defer x.stall.end(writing)
	if fillsBuffers := len(p) >= bulkSize; fillsBuffers {
		x.responseReservation.clear(x.conn.server.budget)
	}
	n, err := x.ResponseWriter.Write(p)
	x.bytesSent += uint64(n)
	if err == nil && x.flushWrites {
		err = http.NewResponseController(x.ResponseWriter).Flush()
	}
	return n, err
}

// FlushError sends what is buffered to the client. [http.ResponseController] calls it.
func (x *exchange) FlushError() error {
	_, err := x.conn.guardedIO(func() (int, error) { return 0, x.flush() })
	return err
}

func (x *exchange) flush() error {
	x.stall.begin(writing)
	defer x.stall.end(writing)
	return http.NewResponseController(x.ResponseWriter).Flush()
}

// Unwrap lets [http.ResponseController] reach the methods of the wrapped writer, such as SetWriteDeadline.
func (x *exchange) Unwrap() http.ResponseWriter { return x.ResponseWriter }

// Hijack implements [http.Hijacker]. ReverseProxy calls it when the endpoint has agreed to speak WebSocket.
func (x *exchange) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffered, err := http.NewResponseController(x.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	x.stall.stop() // An upgraded connection has its own idle timeout.
	x.status, x.upgraded = http.StatusSwitchingProtocols, true
	client := withEarlyBytes(conn.(*wire), buffered.Reader, ws.OfferOf(x.request) == ws.OffersMQTT)
	received, sent := x.conn.Bytes()
	x.bytesAtUpgrade = [2]uint64{received - uint64(len(client.early)), sent}
	x.adjustChargeForUpgrade()
	x.conn.upgrade(x.request)
	return client, buffered, nil
}

// log counts the request, and writes its line in the access log.
func (x *exchange) log() {
	x.conn.server.Count(x.status)
	path, _, _ := strings.Cut(Target(x.request), "?")
	namedByLoadBalancer := x.client.Named().Addr() // As in X-Forwarded-For.
	r := accesslog.Record{
		Status: x.status, Reason: x.reason, SessionTime: time.Since(x.began), BytesSent: x.bytesSent, BytesReceived: x.body.bytesRead.Load(),
		ForwardedAddr: namedByLoadBalancer, Attempts: x.attempts,
		Method: x.request.Method, Host: x.request.Host, Path: path, HTTPVersion: x.request.Proto, AnswerTime: x.answeredIn,
	}
	if x.upgraded {
		from, to := x.conn.Bytes()
		r.BytesReceived, r.BytesSent = from-x.bytesAtUpgrade[0], to-x.bytesAtUpgrade[1]
		x.conn.mu.Lock()
		if r.Reason = string(x.conn.reason); r.Reason == "" {
			r.Reason = string(relay.ClientClosed)
		}
		x.conn.mu.Unlock()
	}
	if n := len(x.attempts); n > 0 && !x.attempts[n-1].Failed {
		r.UpstreamBytesSent, r.UpstreamBytesReceived = r.BytesReceived, r.BytesSent
	}
	x.conn.client.Owner.Log(r, x.err)
}
