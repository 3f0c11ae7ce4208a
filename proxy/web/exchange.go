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
)

// exchange is a request and its answer.
type exchange struct {
	http.ResponseWriter
	conn    *Conn
	request *http.Request
	serving *serving
	body    body
	began   time.Time

	charged                  int64 // to the budget
	parallel                 bool  // the connection had many requests in progress
	bodyAside, responseAside aside

	stall    stall
	client   access.Client // zero until the request is decided
	outgoing access.Outgoing

	status       int // sent to the client; 0 = none yet
	sent         uint64
	reason       string // "" if an endpoint answered
	err          error  // for operators
	attempts     []accesslog.Attempt
	endpoint     *endpointConn   // The connection that the last attempt used.
	lease        *balancer.Lease // Of the last attempt.
	response     io.ReadCloser   // Its body, which ends the lease; nil until there is one.
	answeredIn   time.Duration   // until the head of the endpoint's answer
	upgradedFrom [2]uint64       // the connection's bytes when it was upgraded
	upgraded     bool
	duplex       bool // the body is still read while the response is sent
	flushWrites  bool // ReverseProxy does not flush
	passedOn     bool // the connection continues without HTTP
}

type exchangeKey struct{}

// ServeHTTP answers a request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	conn := r.Context().Value(connKey{}).(*Conn)
	if !conn.enter() {
		panic(http.ErrAbortHandler)
	}
	defer func() { s.abortAfter(recover()) }()
	defer conn.leave()
	conn.begin()
	x := &exchange{ResponseWriter: w, conn: conn, request: r, serving: s.current.Load(), began: time.Now()}
	x.body = body{ReadCloser: r.Body, exchange: x}
	conn.streams.enter()
	defer x.release()
	defer func() { x.end(recover()) }()
	x.answer()
}

// abortAfter reports a panic that has happened while a request ended, which net/http would only mention at the debug level.
func (s *Server) abortAfter(problem any) {
	if problem == nil {
		return
	}
	if problem != http.ErrAbortHandler {
		s.guard.Report(inRequest, problem)
	}
	panic(http.ErrAbortHandler)
}

// end is called when the handler returns, or panics with problem.
func (x *exchange) end(problem any) {
	if x.passedOn {
		return
	}
	if problem != nil && problem != http.ErrAbortHandler {
		x.conn.server.guard.Report(inRequest, problem)
		x.reason, x.err = reason.InternalError, panics.ErrRecovered
		x.abandonEndpoint()
	}
	if problem != nil && x.reason == "" {
		x.cutOff()
	}
	if !x.upgraded {
		x.boundRest()
		x.conn.unread.Store(problem == nil && !x.conn.client.HTTP2 && x.body.unfinished() && x.reason != reason.ClientTimeout)
	}
	x.log()
	if problem != nil {
		panic(http.ErrAbortHandler) // so that the client does not take the response for complete
	}
	x.flushOwnResponse()
}

// boundRest limits what net/http does after the handler. With HTTP/1 it reads the rest of the request, which may never come. With
// HTTP/2 it sends a response of mqedge's own, for which the client may never grant a window.
func (x *exchange) boundRest() {
	control, until := http.NewResponseController(x.ResponseWriter), time.Now().Add(x.conn.idleTimeout)
	switch {
	case x.conn.client.HTTP2 && x.reason != "":
		control.SetWriteDeadline(until)
	case !x.conn.client.HTTP2 && x.body.unfinished() && x.body.failed.Load() == nil:
		control.SetReadDeadline(until)
		if x.duplex { // net/http clears that deadline if it has to interrupt a read for the endpoint. The connection ends in any case.
			x.conn.closeAfter(min(x.conn.idleTimeout, relay.MaxLinger))
		}
	}
}

// answer forwards the request, unless it has to be answered here.
func (x *exchange) answer() {
	r := x.request
	dropUpgradeOffers(r.Header)
	if x.serving.isHealthCheck(r) {
		x.answerHealthCheck()
		return
	}
	if x.answerChallenge() {
		return
	}
	v := x.conn.client.Owner.Decide(r)
	if x.client, x.outgoing = v.Client, v.Outgoing; v.Release != nil {
		defer v.Release()
	}
	switch target := Target(r); {
	case v.Take == nil && !x.charge():
		x.refuseForBudget()
	case v.Refusal != nil:
		x.refuse(*v.Refusal)
	case r.Method == http.MethodConnect:
		x.refuse(Failure{http.StatusMethodNotAllowed, reason.BadRequest, "the CONNECT method is not supported", nil})
	case !strings.HasPrefix(target, "/") && (target != "*" || r.Method != http.MethodOptions):
		x.refuse(Failure{http.StatusBadRequest, reason.BadRequest, errTarget.Error(), errTarget})
	case v.Take != nil:
		x.passOn(v.Take)
	case v.Redirect == ToSamePort:
		x.redirect(r.Host)
	case v.Redirect == ToTLSPort:
		x.redirect(withPort(r.Host, v.RedirectPort))
	case v.Outgoing.AddSlash != "" && r.Header.Get("Upgrade") == "": // WebSocket clients do not follow redirects
		x.addSlash()
	default:
		x.forward(v.Upstream)
	}
}

// dropUpgradeOffers removes the offers of all protocols but WebSocket. After an upgrade to h2c or TLS, further requests would reach the
// endpoint without an access decision. ReverseProxy removes the tokens in Connection.
func dropUpgradeOffers(h http.Header) {
	delete(h, "Http2-Settings")
	if httpguts.HeaderValuesContainsToken(h["Upgrade"], "websocket") {
		h.Set("Upgrade", "websocket")
	} else {
		delete(h, "Upgrade")
	}
}

// withPort replaces the port of a host, or removes it if port is 0.
func withPort(host string, port int) string {
	if host == "" || port == 0 {
		return withoutPort(host)
	}
	return withoutPort(host) + ":" + strconv.Itoa(port)
}

// withoutPort removes the port of a host, but not the brackets of IPv6.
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

// addSlash redirects from /emqx to /emqx/. The status is 301 as with nginx, unless clients would then change the method.
func (x *exchange) addSlash() {
	status := http.StatusPermanentRedirect
	if x.request.Method == http.MethodGet || x.request.Method == http.MethodHead {
		status = http.StatusMovedPermanently
	}
	x.sendTo(x.outgoing.AddSlash, status)
}

func (x *exchange) sendTo(location string, status int) {
	x.reason = reason.Redirected
	x.Header().Set("Location", location)
	x.Header().Set("Content-Length", "0")
	x.WriteHeader(status)
}

// answerHealthCheck ends the connection, so that the next process gets the next check after an upgrade.
func (x *exchange) answerHealthCheck() {
	status := http.StatusOK
	if !x.serving.Ready() {
		status = http.StatusServiceUnavailable
	}
	x.reason = reason.HealthCheck
	x.Header().Set("Connection", "close")
	x.Header().Set("Cache-Control", "no-store")
	x.Header().Set("Content-Length", "0")
	x.WriteHeader(status)
}

// refuse answers instead of an endpoint.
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

// cutOff notes why a response that had begun was not completed.
func (x *exchange) cutOff() {
	switch x.reason = x.stall.reason(); {
	case x.reason != "":
	case x.request.Context().Err() != nil:
		x.reason = reason.ClientGone
	default:
		x.reason = reason.UpstreamReset
	}
}

// WriteHeader tells the client if the connection ends after this response.
func (x *exchange) WriteHeader(status int) {
	if status >= 200 && x.status == 0 {
		x.status = status
		if h := x.Header(); h["Content-Type"] == nil {
			h["Content-Type"] = nil // Without the key, net/http guesses a type from the body.
		}
		x.stall.responding()
		x.conn.frames.expect(status)
		if !x.conn.client.HTTP2 && x.duplex && x.body.unfinished() {
			// net/http would read the rest of the body, ignore an error in it, and take what follows for another request.
			x.conn.closeAfterResponse()
		}
		if x.conn.announceClose() {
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
	if len(p) >= bulkSize {
		x.responseAside.clear(x.conn.server.budget)
	}
	n, err := x.ResponseWriter.Write(p)
	x.sent += uint64(n)
	if err == nil && x.flushWrites {
		err = http.NewResponseController(x.ResponseWriter).Flush()
	}
	return n, err
}

// FlushError is for http.ResponseController.
func (x *exchange) FlushError() error {
	_, err := x.conn.guardedIO(func() (int, error) { return 0, x.flush() })
	return err
}

func (x *exchange) flush() error {
	x.stall.begin(writing)
	defer x.stall.end(writing)
	return http.NewResponseController(x.ResponseWriter).Flush()
}

// Unwrap is for http.ResponseController.
func (x *exchange) Unwrap() http.ResponseWriter { return x.ResponseWriter }

// Hijack is called when the endpoint has agreed to speak WebSocket.
func (x *exchange) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffered, err := http.NewResponseController(x.ResponseWriter).Hijack()
	if err == nil {
		x.stall.stop() // the connection has its own idle timeout
		x.status, x.upgraded = http.StatusSwitchingProtocols, true
		x.upgradedFrom[0], x.upgradedFrom[1] = x.conn.Bytes()
		x.upgradeBuffers()
		x.conn.upgrade(x.request)
	}
	return conn, buffered, err
}

// log counts the request, and writes its line in the access log.
func (x *exchange) log() {
	x.conn.server.Count(x.status)
	path, _, _ := strings.Cut(Target(x.request), "?")
	r := accesslog.Record{
		Status: x.status, Reason: x.reason, SessionTime: time.Since(x.began), BytesSent: x.sent, BytesReceived: x.body.size.Load(),
		ForwardedAddr: x.client.Named().Addr(), Attempts: x.attempts,
		Method: x.request.Method, Host: x.request.Host, Path: path, HTTPVersion: x.request.Proto, AnswerTime: x.answeredIn,
	}
	if x.upgraded {
		from, to := x.conn.Bytes()
		r.BytesReceived, r.BytesSent = from-x.upgradedFrom[0], to-x.upgradedFrom[1]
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
